/* trim_verb.c - topic trim: deletes the oldest records of a topic.
 *
 * Finds the offset before which records go in each partition, shows what that
 * deletes, asks, and sends a DeleteRecords request to each leader. A partition
 * that fails is reported, the others continue, and the exit code is 1. */
#include "base/jsonwrite.h"
#include "metadata/model/mirror_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "wire/delete_records.h"
#include "metadata/model/label_core.h"
#include "tools/plan/consequences.h"
#include "base/memtext.h"
#include "tools/topic/freed.h"
#include "base/units.h"
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

/* One --limit. */
struct trim_limit {
    int64_t partition;
    int64_t offset;
};

/* The arrays have an element for each partition of the topic. */
struct trim {
    struct cli cli;
    struct arena *arena;
    struct metadata_response_topic *topic;
    int64_t partition;   /* -1: all */
    struct place before; /* what --before says */
    int64_t *first;
    int64_t *end;
    int64_t *keep;  /* the first offset that stays */
    int64_t *start; /* that the leader has answered; -1: none */
    struct freed *freed;
    int64_t records;
    struct trim_limit *limits;
    size_t limits_count;
};

static void trim_read_limits(struct trim *trim)
{
    const char *const *texts =
        args_values(trim->cli.args, "limit", &trim->limits_count);

    trim->limits =
        arena_array(trim->arena, trim->limits_count, sizeof(*trim->limits));
    for (size_t i = 0; i < trim->limits_count; i++) {
        struct trim_limit *limit = &trim->limits[i];
        const char *sign = strchr(texts[i], '=');

        if (sign == NULL ||
            !str_to_i64(str_sub(texts[i], (size_t)(sign - texts[i])),
                        &limit->partition) ||
            !str_to_i64(str_of(sign + 1), &limit->offset) ||
            limit->partition < 0 || limit->offset < 0) {
            cli_misuse(&trim->cli,
                       "--limit: expected a partition and an offset, such "
                       "as 0=1500, got \"%s\"",
                       texts[i]);
        }
    }
}

/* The offset from which --limit keeps the records of a partition. */
static int64_t trim_limit_of(const struct trim *trim, int32_t partition)
{
    for (size_t i = 0; i < trim->limits_count; i++) {
        if (trim->limits[i].partition == partition) {
            return trim->limits[i].offset;
        }
    }
    return trim->limits_count == 0 ? INT64_MAX : 0;
}

static void trim_options(struct trim *trim)
{
    struct cli *cli = &trim->cli;
    const char *before = args_value(cli->args, "before");

    if (before == NULL) {
        cli_misuse(cli, "say with --before which records go, e.g. --before 7d");
    } else if (place_parse(before, (int64_t)time(NULL) * 1000, &trim->before,
                           &cli->why)) {
        cli_misuse(cli, "--before: %s", cli->why.text);
    }
    /* "-1" keeps a record and not a marker, and "end" splits no transaction. */
    trim->before.is_committed = true;
    trim->partition = cli_number(cli, "partition", 0, INT32_MAX, -1);
    trim_read_limits(trim);
}

/* Kafka refuses an offset beyond the end, and so does this verb: it is more
 * likely a slip than a wish to delete everything. */
static enum err trim_check(struct trim *trim, struct why *why)
{
    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        int64_t limit =
            trim_limit_of(trim, trim->topic->partitions[i].partition_index);

        if (trim->keep[i] > trim->end[i]) {
            return why_set(why, ERR_OFFSET_OUT_OF_RANGE,
                           "\"%.*s-%" PRId32 "\" ends at offset %" PRId64
                           ", before %" PRId64
                           "; use --before end to delete all its records, or "
                           "choose another partition with --partition",
                           STR_ARG(trim->topic->name),
                           trim->topic->partitions[i].partition_index,
                           trim->end[i], trim->keep[i]);
        }
        trim->keep[i] = MAX(MIN(trim->keep[i], limit), trim->first[i]);
        trim->start[i] = -1;
        trim->records += trim->keep[i] - trim->first[i];
    }
    return ERR_NONE;
}

static struct freed *trim_measure(struct trim *trim, const int64_t *keep)
{
    return freed_by_trim(&trim->cli, trim->topic->name,
                         (int32_t)MAX(trim->partition, INT64_C(0)), keep,
                         trim->topic->partitions_count);
}

static enum err trim_plan(struct trim *trim, struct why *why)
{
    struct str name = str_of(trim->cli.args->operands[0]);
    struct arena *arena = trim->arena;
    enum err err =
        client_topic_for(trim->cli.client, name, false,
                         (int32_t)trim->partition, arena, &trim->topic, why);
    size_t count;

    if (!err && trim->partition >= 0) {
        err =
            client_choose_partition(trim->topic, (int32_t)trim->partition, why);
    }
    if (err) {
        return err;
    }
    count = (size_t)trim->topic->partitions_count;
    trim->first = arena_array(arena, count, sizeof(*trim->first));
    trim->end = arena_array(arena, count, sizeof(*trim->end));
    trim->keep = arena_array(arena, count, sizeof(*trim->keep));
    trim->start = arena_array(arena, count, sizeof(*trim->start));
    err = place_find(trim->cli.client, trim->topic, PLACE_FIRST, trim->first,
                     arena, why);
    /* The end last: records that are written meanwhile lie below it. */
    if (!err) {
        err = place_offsets(trim->cli.client, trim->topic, &trim->before, false,
                            trim->keep, arena, why);
    }
    if (!err) {
        err = place_find(trim->cli.client, trim->topic, PLACE_END, trim->end,
                         arena, why);
    }
    err = err ? err : trim_check(trim, why);
    if (!err) {
        trim->freed = trim_measure(trim, trim->keep);
    }
    return err;
}

/* Records are counted by offsets, as `topic describe` does. */
static void trim_show(struct trim *trim, FILE *out)
{
    struct arena *arena = trim->arena;
    struct print_table table = {.arena = arena,
                                .titles = {"PARTITION", "FIRST", "NEW FIRST",
                                           "END", "DELETES", "FREES"},
                                .columns = trim->freed[0].is_known ? 6 : 5};

    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        struct str cells[] = {
            print_number(arena, trim->topic->partitions[i].partition_index),
            print_number(arena, trim->first[i]),
            print_number(arena, trim->keep[i]),
            print_number(arena, trim->end[i]),
            print_number(arena, trim->keep[i] - trim->first[i]),
            str_of(trim->freed[i].is_known
                       ? units_size_about(arena, trim->freed[i].bytes)
                       : "-")};

        print_table_add(&table, cells);
    }
    print_table_out(&table, out);
}

/* A trim never deletes uncommitted records. Followers that get room copy them,
 * and can be full again; followers without room never commit them. */
static void trim_explain_uncommitted(struct trim *trim, FILE *out)
{
    int64_t bytes = 0;
    bool lacks_followers = false;

    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        const struct metadata_response_partition *p =
            &trim->topic->partitions[i];
        const struct freed *freed = &trim->freed[i];
        bool is_short = p->isr_nodes_count < p->replica_nodes_count;

        if (freed->uncommitted_bytes > 0 &&
            (is_short || (freed->held_bytes > 0 && freed->held_end == 0))) {
            bytes += freed->uncommitted_bytes;
            lacks_followers |= is_short;
        }
    }
    if (bytes == 0) {
        return;
    }
    fprintf(out,
            "%s stay on the leaders' disks, in files with records that are "
            "not committed yet. Trim again when they are",
            units_size_about(trim->arena, bytes));
    if (lacks_followers) {
        fprintf(out,
                ". If the followers have no room to copy them, let the leaders "
                "commit alone with `tidemark topic alter %s --config "
                "min.insync.replicas=1`, trim again, and restore that setting",
                trim->cli.args->operands[0]);
    }
    fputc('\n', out);
}

/* Only whole files free space, so this names the trim that would free them. */
static void trim_advise(struct trim *trim, FILE *out)
{
    const struct freed *freed = trim->freed;
    struct arena *arena = trim->arena;
    int64_t held_bytes = 0;
    int32_t count = 0;
    int32_t most = 0;

    if (args_has(trim->cli.args, "json")) {
        return;
    }
    trim_explain_uncommitted(trim, out);
    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        if (freed[i].held_end > 0) {
            held_bytes += freed[i].held_bytes;
            if (count++ == 0 || freed[i].held_bytes > freed[most].held_bytes) {
                most = i;
            }
        }
    }
    if (count == 0) {
        return;
    }
    fprintf(out,
            "%s stay on disk, in files that also have newer records. "
            "`tidemark topic trim %s --partition %" PRId32 " --before %" PRId64
            "` would delete %s more record%s, and free %s%s\n",
            units_size_about(arena, held_bytes), trim->cli.args->operands[0],
            trim->topic->partitions[most].partition_index, freed[most].held_end,
            print_number(arena, freed[most].held_end - trim->keep[most]).ptr,
            freed[most].held_end - trim->keep[most] == 1 ? "" : "s",
            units_size_about(arena, freed[most].held_bytes),
            count > 1 ? "; --json has this offset for each partition" : "");
}

static struct str trim_ask_config(struct trim *trim, struct str name)
{
    return configs_ask_one(trim->cli.client, trim->topic->name, name,
                           trim->arena);
}

/* DeleteRecords has no message for POLICY_VIOLATION. NULL: no reason is known.
 */
static const char *trim_explain_policy(struct trim *trim)
{
    struct mirror_config mirror =
        mirror_config_parse(trim_ask_config(trim, STR_LIT(TOPIC_MIRROR)));

    if (mirror_is_read_only(mirror.state)) {
        return arena_printf(trim->arena, MIRROR_READ_ONLY, STR_ARG(mirror.name))
            .ptr;
    }
    if (!str_is_null(trim_ask_config(trim, CONFIGS_VIEW))) {
        return "it is a view, which is read-only: trim its source topic "
               "instead";
    }
    if (trim_ask_config(trim, STR_LIT(LABEL_PROTECT)).len > 0) {
        return LABEL_PROTECTED;
    }
    return str_eq(trim_ask_config(trim, STR_LIT("cleanup.policy")),
                  STR_LIT("compact"))
               ? "records of a topic with cleanup.policy=compact can only be "
                 "replaced; set compact,delete to trim it"
               : NULL;
}

/* Foresees that refusal, so that no preview counts records that must stay. */
static enum err trim_check_policy(struct trim *trim, struct why *why)
{
    const char *reason = trim_explain_policy(trim);

    return reason == NULL
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION, "topic \"%.*s\": %s",
                         STR_ARG(trim->topic->name), reason);
}

static void trim_warn(struct trim *trim)
{
    const struct metadata_response_topic *topic = trim->topic;
    struct consequences found;
    struct memtext text;
    struct json keep = jsonwrite_bare(memtext_open(&text));

    for (int64_t i = 0; i < trim->partition; i++) {
        JSON_ADD(&keep, JSON_NUMBER(NULL, 0));
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        JSON_ADD(&keep, JSON_NUMBER(NULL, trim->keep[i]));
    }
    found = consequences_find(
        &trim->cli,
        JSON_GROUP(JSON_TEXTS("topics", &topic->name, 1),
                   JSON_BOOL("delete", true),
                   JSON_ARRAY("keep", JSON_SPLICE(memtext_get(&text)))),
        "groups may not have read these records");
    memtext_free(&text);
    consequences_print(&found);
}

/* Whether the records may go. */
static bool trim_agree(struct trim *trim)
{
    struct str question = arena_printf(
        trim->arena, "delete %.*s record%s of topic \"%s\" for good?",
        STR_ARG(print_number(trim->arena, trim->records)),
        trim->records == 1 ? "" : "s", trim->cli.args->operands[0]);

    if (cli_must_ask(&trim->cli)) {
        trim_show(trim, stderr);
        trim_advise(trim, stderr);
        trim_warn(trim);
    }
    return cli_agree(&trim->cli, "nothing was deleted", question.ptr);
}

#define TRIM_SPACE(freed)                                                      \
    JSON_IF(                                                                   \
        (freed).is_known, JSON_NUMBER("freed_bytes", (freed).bytes),           \
        JSON_NUMBER("held_bytes", (freed).held_bytes),                         \
        JSON_IF((freed).uncommitted_bytes > 0,                                 \
                JSON_NUMBER("uncommitted_bytes", (freed).uncommitted_bytes)),  \
        JSON_NUMBER_OR_NULL("held_until",                                      \
                            (freed).held_end > 0 ? (freed).held_end : -1))

static void trim_tell(struct trim *trim, int32_t i, int64_t first)
{
    int64_t deleted = MAX(first - trim->first[i], INT64_C(0));
    int32_t partition = trim->topic->partitions[i].partition_index;

    if (args_has(trim->cli.args, "json")) {
        JSON_ROW(stdout, JSON_TEXT("topic", trim->topic->name),
                 JSON_NUMBER("partition", partition),
                 JSON_NUMBER("first_offset", first),
                 JSON_NUMBER("deleted", deleted), TRIM_SPACE(trim->freed[i]));
        return;
    }
    printf("partition %" PRId32 ": deleted %.*s record%s, the first offset is "
           "%" PRId64 " now%s\n",
           partition, STR_ARG(print_number(trim->arena, deleted)),
           deleted == 1 ? "" : "s", first,
           freed_text(&trim->freed[i], trim->arena));
}

/* Records that arrived after the plan can keep a file that it counted. */
static void trim_report(struct trim *trim)
{
    struct freed *planned = trim->freed;
    bool has_deleted = false;

    trim->freed = trim_measure(trim, trim->start);
    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        struct freed *now = &trim->freed[i];
        int64_t gone = planned[i].stored_bytes - now->stored_bytes + now->bytes;

        now->bytes = now->held_bytes > 0 && planned[i].held_bytes == 0
                         ? MAX(gone, INT64_C(0))
                         : planned[i].bytes;
        if (trim->start[i] >= 0) {
            trim_tell(trim, i, trim->start[i]);
            has_deleted = true;
        }
    }
    if (has_deleted && !cli_must_ask(&trim->cli)) { /* the prompt has said it */
        trim_advise(trim, stdout);
    }
}

/* --dry-run */
static void trim_preview(struct trim *trim)
{
    if (!args_has(trim->cli.args, "json")) {
        trim_show(trim, stdout);
        trim_advise(trim, stdout);
        return;
    }
    for (int32_t i = 0; i < trim->topic->partitions_count; i++) {
        JSON_ROW(stdout, JSON_TEXT("topic", trim->topic->name),
                 JSON_NUMBER("partition",
                             trim->topic->partitions[i].partition_index),
                 JSON_NUMBER("first_offset", trim->keep[i]),
                 JSON_NUMBER("end_offset", trim->end[i]),
                 JSON_NUMBER("would_delete", trim->keep[i] - trim->first[i]),
                 TRIM_SPACE(trim->freed[i]));
    }
}

/* What one leader has answered for partition i. */
static void trim_answer(struct trim *trim, int32_t i,
                        const struct delete_records_response_partition *part)
{
    enum err err = client_error(part->error_code);
    const char *reason;

    if (!err) {
        trim->start[i] = part->low_watermark;
        return;
    }
    reason = err == ERR_POLICY_VIOLATION ? trim_explain_policy(trim) : NULL;
    (void)why_set(&trim->cli.why, err, "partition \"%.*s-%" PRId32 "\": %s%s",
                  STR_ARG(trim->topic->name), part->partition_index,
                  reason != NULL ? reason : err_text(err),
                  err == ERR_NOT_LEADER_OR_FOLLOWER ||
                          err == ERR_REQUEST_TIMED_OUT
                      ? "; the records may still be deleted later"
                      : client_remedy(err));
    cli_check(&trim->cli, err);
}

/* Asks one leader for its partitions that have something to delete. */
static enum err trim_ask(struct trim *trim, int32_t node, struct why *why)
{
    const struct metadata_response_topic *topic = trim->topic;
    size_t count = (size_t)topic->partitions_count;
    struct delete_records_request_topic asked = {.name = topic->name};
    struct delete_records_request request = {
        .topics = &asked, .topics_count = 1, .timeout_ms = EXCHANGE_TIMEOUT_MS};
    struct delete_records_response response;
    struct exchange x = {.arena = trim->arena};
    enum err err =
        client_exchange(trim->cli.client, node, &x, API_DELETE_RECORDS, 2, why);

    if (err) {
        return err;
    }
    asked.partitions =
        arena_array(trim->arena, count, sizeof(*asked.partitions));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].leader_id == node &&
            trim->keep[i] > trim->first[i]) {
            asked.partitions[asked.partitions_count++] =
                (struct delete_records_request_partition){
                    .partition_index = topic->partitions[i].partition_index,
                    .offset = trim->keep[i]};
        }
    }
    if (asked.partitions_count == 0) {
        return ERR_NONE;
    }
    x.timeout_ms += EXCHANGE_TIMEOUT_MS;
    err = EXCHANGE_ASK(delete_records, &x, &request, &response, why);
    for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
        for (int32_t p = 0; response.topics_count == 1 &&
                            p < response.topics[0].partitions_count;
             p++) {
            if (response.topics[0].partitions[p].partition_index ==
                topic->partitions[i].partition_index) {
                trim_answer(trim, i, &response.topics[0].partitions[p]);
            }
        }
    }
    return err;
}

static enum err trim_run(struct trim *trim, struct why *why)
{
    enum err err = trim_plan(trim, why);
    bool is_dry = args_has(trim->cli.args, "dry-run");

    if (!err && trim->records > 0 && (is_dry || cli_must_ask(&trim->cli))) {
        err = trim_check_policy(trim, why);
    }
    if (!err && is_dry) {
        trim_preview(trim);
        if (trim->records > 0) {
            trim_warn(trim);
        }
        return ERR_NONE;
    }
    if (!err && trim->records == 0) {
        fputs("there is nothing to delete\n", stderr);
        trim_advise(trim, stderr);
        return ERR_NONE;
    }
    if (err || !trim_agree(trim)) {
        return err;
    }
    for (int32_t i = 0; !err && i < trim->topic->partitions_count; i++) {
        if (client_is_first_of_leader(trim->topic, i)) {
            err = trim_ask(trim, trim->topic->partitions[i].leader_id, why);
        }
    }
    trim_report(trim);
    return err;
}

int topic_verb_trim(const struct args *args)
{
    struct trim trim = {.cli.args = args, .arena = args->arena};

    trim_options(&trim);
    if (cli_open_client(&trim.cli)) {
        cli_check(&trim.cli, trim_run(&trim, &trim.cli.why));
    }
    return cli_end(&trim.cli);
}
