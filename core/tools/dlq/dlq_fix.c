/* dlq_fix.c - turns a dead letter into the record to replay. */
#include "tools/dlq/dlq_fix.h"

#include "tools/cli/print.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/plugin/kit_sent.h"
#include "tools/plugin/option_json.h"
#include "plugin/host/chain.h"
#include "plugin/host/trial.h"

enum { DLQ_FIX_BYTES_MAX = 256 << 20 }; /* the broker checks the real limit */

const char *dlq_fate_name(enum dlq_fate fate)
{
    static const char *const names[DLQ_FATES] = {
        [DLQ_SEND] = "send", [DLQ_REOPEN] = "reopen",
        [DLQ_DROP] = "drop", [DLQ_FAIL] = "fail",
        [DLQ_HOLD] = "hold", [DLQ_DISCARD] = "discard"};

    return names[fate];
}

static bool dlq_fix_has_hook(const struct dlq_fix *fix)
{
    return (plugin_program_manifest(fix->kit.program)->hooks &
            PLUGIN_BIT(PLUGIN_ON_PRODUCE)) != 0;
}

bool dlq_fix_open(struct dlq_fix *fix, struct cli *cli, struct str topic,
                  int32_t partitions)
{
    const char *name = args_value(cli->args, "fix");
    size_t count;
    const char *const *given = args_values(cli->args, "option", &count);
    struct kit *kit = &fix->kit;
    struct why *why = &cli->why;
    struct str options = STR_NULL;

    fix->topic = topic;
    if (name == NULL && count > 0) {
        cli_misuse(cli, "--option needs --fix");
    } else if (option_json(given, count, cli->args->arena, &options, why)) {
        cli_misuse(cli, "--option: %s", why->text);
    }
    if (name == NULL || !cli_is_ok(cli)) {
        return cli_is_ok(cli);
    }
    (void)option_json_check_repeats(given, count, false);
    if (!cli_check(cli, kit_find(kit, name, why))) {
        return false;
    }
    if (kit_load(kit, options, partitions, why) ||
        plugin_open(kit->program, &kit->plugin, why)) {
        print_text(stderr, kit_report(kit, why));
        cli_take_code(cli, ARGS_FAILED);
    } else if (!dlq_fix_has_hook(fix)) {
        cli_fail(cli,
                 "--fix: plugin \"%s\" has no on_produce(); start one with "
                 "`tidemark plugin new NAME --kind serializer`",
                 name);
    }
    return cli_is_ok(cli);
}

bool dlq_fix_open_sent(struct dlq_fix *fix, struct cli *cli,
                       const struct jsontree *request, struct str topic,
                       int32_t partitions)
{
    fix->topic = topic;
    if (jsontree_member(request, "source")->kind != JSONTREE_NULL &&
        cli_check(cli,
                  kit_sent_open(&fix->kit, request, partitions, &cli->why)) &&
        !dlq_fix_has_hook(fix)) {
        cli_fail(cli, "a fix needs the function on_produce(record), which "
                      "returns the repaired value");
    }
    return cli_is_ok(cli);
}

void dlq_fix_close(struct dlq_fix *fix)
{
    plugin_close(fix->predictor);
    kit_free(&fix->kit);
}

/* Runs the plugin over a batch of this one record. */
static enum err dlq_fix_run(struct chain_member *member, struct dlq_fix *fix,
                            const struct receiver_record *in,
                            struct arena *arena, struct chain_result *out,
                            struct why *why)
{
    const struct record *record = in->record;
    struct plugin_context context = {
        .topic = fix->topic,
        .decoder = schema_lookup_decoder(&fix->schemas),
        .client_id = dlq_letter_note(record, "client_id"),
        .principal = dlq_letter_note(record, "principal")};
    struct chain_input input = {.members = member,
                                .members_count = 1,
                                .context = &context,
                                .partition = in->partition,
                                .record_bytes_max = DLQ_FIX_BYTES_MAX,
                                .bytes_max = DLQ_FIX_BYTES_MAX};
    struct batch_record one = {.timestamp = in->timestamp_ms,
                               .key = record->key,
                               .value = record->value,
                               .headers_count = record->headers_count,
                               .headers_encoded = record->headers};
    struct plugin_batch batch = {0};

    if (trial_batch(arena, &one, 1, &batch)) {
        why_set(why, ERR_TOO_LARGE, "the record is too large");
        return ERR_TOO_LARGE;
    }
    input.header = batch.header;
    input.payload = batch.payload;
    return chain_produce(&input, arena, out, why);
}

/* plugin: NULL changes no record. */
static struct dlq_fixed dlq_fix_with(struct plugin *plugin, struct dlq_fix *fix,
                                     const struct receiver_record *in,
                                     struct arena *arena)
{
    struct chain_member member = {.plugin = plugin,
                                  .hooks = PLUGIN_BIT(PLUGIN_ON_PRODUCE),
                                  .allows_key_change = true};
    struct dlq_fixed out = {.fate = DLQ_SEND};
    struct record record = *in->record;
    int64_t timestamp = in->timestamp_ms;
    struct chain_result result;
    struct record_iter iter;
    struct why why;

    if (plugin == NULL) {
        out.record = dlq_letter_strip(&record, timestamp, arena);
        return out;
    }
    /* A login at the broker must not take the plugin's time. */
    (void)schema_lookup_decode(&fix->schemas, &record);
    if (dlq_fix_run(&member, fix, in, arena, &result, &why)) {
        out.fate = DLQ_FAIL;
        out.reason = arena_str(arena, str_of(why.text));
    } else if (result.verdicts[0].fate > CHAIN_MARKED) {
        out.fate = result.verdicts[0].fate == CHAIN_DROP ? DLQ_DROP : DLQ_FAIL;
        out.reason = result.verdicts[0].reason;
    } else {
        record_iter_init(&iter, &result.header, result.payload);
        if (record_iter_next(&iter, &record)) {
            timestamp = record_timestamp(&result.header, &record);
        }
    }
    out.record = dlq_letter_strip(&record, timestamp, arena);
    out.is_overrun = member.tally.overruns.count > 0;
    return out;
}

struct dlq_fixed dlq_fix_apply(struct dlq_fix *fix,
                               const struct receiver_record *in,
                               struct arena *arena)
{
    return dlq_fix_with(fix->kit.plugin, fix, in, arena);
}

struct dlq_fixed dlq_fix_predict(struct dlq_fix *fix,
                                 const struct receiver_record *in,
                                 struct arena *arena)
{
    struct why why;

    if (fix->predictor == NULL && fix->kit.program != NULL &&
        plugin_open(fix->kit.program, &fix->predictor, &why)) {
        return dlq_fix_with(NULL, fix, in, arena);
    }
    return dlq_fix_with(fix->predictor, fix, in, arena);
}
