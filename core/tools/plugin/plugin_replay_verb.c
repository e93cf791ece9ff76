/* plugin_replay_verb.c - plugin replay: what a plugin would do with the
 * latest records of a topic, or with a group. Only reads.
 *
 * 1. latest_place() chooses the records of each partition.
 * 2. The receiver hands on the records up to the ends as they were then.
 * 3. Moves are counted for each pair of partitions. */
#include "base/map.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/decide_processor.h"
#include "tools/plugin/emits.h"
#include "tools/plugin/kit_assignor.h"
#include "tools/plugin/kit_chain.h"
#include "tools/client/latest.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/plugin/replay_lookups.h"
#include "tools/plugin/verdicts.h"
#include "tools/client/client_topic.h"
#include "tools/client/receiver.h"
#include "tools/cli/cli_schemas.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { REPLAY_ROWS_MAX = 20, REPLAY_WAIT_MS = 500 };

/* Records that would go from one partition to another one. */
struct replay_move {
    int32_t from;
    int32_t to;
    int64_t records;
};

struct replay_job {
    struct cli cli;
    struct receiver receiver;
    struct kit_chain chain;
    struct decide decide;
    struct schema_lookup schemas;
    struct schema_lookup lookup_schemas[DRY_RUN_LOOKUPS_MAX];
    struct emits emits;
    struct verdicts verdicts;
    struct map moves; /* by the bytes of from and to */
    struct arena arena;
    struct why why; /* of decide_add() */
    enum err err;
    struct why first_error; /* of the plugin */
};

/* decide.take */
static void replay_count(void *arg, const struct decision *decision)
{
    struct replay_job *job = arg;
    int32_t pair[2] = {decision->from, decision->to};
    struct str key = str_sub(pair, sizeof(pair));
    struct replay_move *move;

    if (job->decide.processor != NULL) {
        emits_take(&job->emits, decision);
        return;
    }
    verdicts_add(&job->verdicts, decision);
    if (decision->why != NULL && job->first_error.text[0] == '\0') {
        why_set(&job->first_error, ERR_INVALID,
                "partition %" PRId32 ", offset %" PRId64 ": %s", decision->from,
                decision->line, decision->why);
    }
    if (decision->from == decision->to) {
        return;
    }
    move = map_find(&job->moves, key);
    if (move == NULL) {
        move = ARENA_NEW(&job->arena, struct replay_move);
        move->from = decision->from;
        move->to = decision->to;
        (void)map_put(&job->moves, key, move);
    }
    move->records++;
}

/* receiver_cb */
static bool replay_take(void *arg, const struct receiver_record *in)
{
    struct replay_job *job = arg;
    struct batch_record record = {.timestamp = in->timestamp_ms,
                                  .key = in->record->key,
                                  .value = in->record->value,
                                  .headers_count = in->record->headers_count,
                                  .headers_encoded = in->record->headers};

    job->err =
        decide_add(&job->decide, &record, in->partition, in->offset, &job->why);
    return !job->err && !client_stop;
}

static enum err replay_read(struct replay_job *job, struct why *why)
{
    enum err err = ERR_NONE;

    job->receiver.take = replay_take;
    job->receiver.arg = job;
    while (!err && !receiver_is_done(&job->receiver) && !client_stop) {
        err = receiver_poll(&job->receiver, REPLAY_WAIT_MS, why);
    }
    if (job->err) {
        *why = job->why;
        return job->err;
    }
    return err ? err : decide_flush(&job->decide, why);
}

/* The most records first. */
static int replay_compare(const void *a, const void *b)
{
    const struct replay_move *left = a;
    const struct replay_move *right = b;

    return left->records != right->records
               ? (left->records < right->records ? 1 : -1)
           : left->from != right->from ? (left->from < right->from ? -1 : 1)
                                       : (left->to < right->to ? -1 : 1);
}

static struct replay_move *replay_sorted(struct replay_job *job)
{
    struct replay_move *moves =
        arena_array(&job->arena, map_count(&job->moves), sizeof(*moves));
    struct str key;
    void *value;
    size_t at = 0;
    size_t count = 0;

    while (map_next(&job->moves, &at, &key, &value)) {
        moves[count++] = *(struct replay_move *)value;
    }
    qsort(moves, count, sizeof(*moves), replay_compare);
    return moves;
}

static void replay_print_json(struct replay_job *job)
{
    const struct decide *decide = &job->decide;
    const struct replay_move *moves = replay_sorted(job);
    struct json row =
        JSON_BEGIN(stdout, JSON_TEXT("topic", job->receiver.topic));
    struct json list;

    if (decide->serializers_count > 0 || decide->router != NULL) {
        verdicts_write_json(&row, &job->verdicts, job->first_error.text);
        jsonwrite_end_row(&row);
        return;
    }
    JSON_ADD(
        &row, JSON_NUMBER("records", decide->records),
        JSON_NUMBER("moved", decide->moved),
        JSON_NUMBER("failed", decide->failed),
        JSON_WORD("error", decide->failed == 0 ? NULL : job->first_error.text));
    verdicts_write_refused_json(&row, &job->verdicts);
    list = jsonwrite_array(&row, "moves");
    for (size_t i = 0; i < map_count(&job->moves); i++) {
        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_NUMBER("from", moves[i].from),
                                    JSON_NUMBER("to", moves[i].to),
                                    JSON_NUMBER("records", moves[i].records)));
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

static void replay_print(struct replay_job *job)
{
    const struct decide *decide = &job->decide;
    const struct replay_move *moves = replay_sorted(job);
    struct arena *arena = &job->arena;
    size_t count = map_count(&job->moves);
    struct print_table table = {
        .arena = arena, .titles = {"from", "to", "records"}, .columns = 3};

    if (decide->serializers_count > 0 || decide->router != NULL) {
        verdicts_print(&job->verdicts, job->first_error.text, arena);
        return;
    }
    printf("%s of the latest %s records (%.1f %%) would go to another "
           "partition\n",
           print_number(arena, decide->moved).ptr,
           print_number(arena, decide->records).ptr,
           decide->records == 0
               ? 0.0
               : 100.0 * (double)decide->moved / (double)decide->records);
    verdicts_print_refused(&job->verdicts, arena);
    if (decide->failed > 0) {
        printf("%s failed, the first one in ",
               print_number(arena, decide->failed).ptr);
        print_field(stdout, str_of(job->first_error.text));
        fputc('\n', stdout);
    }
    for (size_t i = 0; i < MIN(count, (size_t)REPLAY_ROWS_MAX); i++) {
        print_table_add(
            &table,
            (struct str[]){arena_printf(arena, "%" PRId32, moves[i].from),
                           arena_printf(arena, "%" PRId32, moves[i].to),
                           print_number(arena, moves[i].records)});
    }
    if (count > 0) {
        fputc('\n', stdout);
        print_table_out(&table, stdout);
    }
    if (count > REPLAY_ROWS_MAX) {
        printf("and %zu other ways; --json lists all\n",
               count - REPLAY_ROWS_MAX);
    }
}

/* With the client open. */
static void replay_topic(struct replay_job *job, int64_t last)
{
    struct cli *cli = &job->cli;
    struct metadata_response_topic *topic;
    enum err err = client_topic(cli->client, job->receiver.topic, false,
                                &job->arena, &topic, &cli->why);

    if (!cli_check(cli, err)) {
        return;
    }
    job->receiver.client = cli->client;
    job->decide.partitions = topic->partitions_count;
    if (!cli_take_code(cli,
                       kit_chain_open(&job->chain, cli->args, &job->decide))) {
        return;
    }
    job->verdicts.is_of_router = job->decide.router != NULL;
    if (job->decide.router == NULL && args_has(cli->args, "group")) {
        cli_misuse(cli,
                   "pass --topic or --group, not both, except for a router");
        return;
    }
    if (kit_is_assignor(job->chain.kits)) {
        cli_misuse(cli, "an assignor reads no records: pass --group GROUP in "
                        "place of --topic");
        return;
    }
    if (job->decide.view != NULL) { /* its own records have passed it already */
        job->receiver.topic = job->decide.view->from;
        err = client_topic(cli->client, job->receiver.topic, false, &job->arena,
                           &topic, &cli->why);
    }
    err = err ? err
              : latest_place(&job->receiver, topic, last, false, &job->arena,
                             &cli->why);
    job->schemas = cli_schemas_begin(cli, job->receiver.topic);
    job->decide.context.decoder = schema_lookup_decoder(&job->schemas);
    if (!err && job->decide.processor != NULL) {
        err = replay_lookups_load(cli, &job->chain, &job->decide,
                                  job->lookup_schemas, &job->arena);
    }
    err = err ? err : replay_read(job, &cli->why);
    err = err ? err : schema_lookup_check(&job->schemas, &cli->why);
    emits_flush(&job->emits);
    if (!client_stop && !cli_check(cli, err)) {
        return;
    }
    if (job->decide.processor != NULL) {
        decide_processor_finish(&job->decide);
        emits_end(&job->emits, &job->decide, stdout);
    } else {
        (args_has(cli->args, "json") ? replay_print_json : replay_print)(job);
    }
    cli_take_code(cli, job->decide.failed == 0 ? ARGS_DONE : ARGS_FAILED);
}

/* With the client open. */
static void replay_group(struct replay_job *job)
{
    struct cli *cli = &job->cli;

    if (!cli_take_code(cli,
                       kit_chain_open(&job->chain, cli->args, &job->decide))) {
        return;
    }
    if (kit_is_assignor(job->chain.kits)) {
        kit_assignor_replay(cli, job->chain.kits);
    } else {
        cli_misuse(cli,
                   "%s is not an assignor: pass --topic TOPIC in place of "
                   "--group",
                   job->chain.kits->name.ptr);
    }
}

int plugin_verb_replay(const struct args *args)
{
    struct replay_job job = {
        .cli.args = args,
        .receiver.topic = str_of(args_value(args, "topic")),
        .chain = {.topic = str_of(args_value(args, "topic")),
                  .group = str_of(args_value(args, "group")),
                  .may_skip_config = true},
        .emits = {.is_json = args_has(args, "json"), .is_of_topic = true},
        .decide = {.records_max = DECIDE_RECORDS_MAX, .take = replay_count}};
    bool is_of_group = !args_has(args, "topic");
    size_t topics_count;
    int64_t last;

    job.decide.arg = &job;
    (void)args_values(args, "topic", &topics_count);
    if (topics_count > 1) {
        cli_misuse(&job.cli, "--topic: a replay reads only one topic; to try a "
                             "processor with several sources, declare its "
                             "pipeline and run `tidemark plan`");
    }
    if (is_of_group && !args_has(args, "group")) {
        cli_misuse(&job.cli, "--topic TOPIC is missing; for an "
                             "assignor, --group GROUP");
    }
    last = cli_number(&job.cli, "last", 1, INT64_MAX, 10000);
    if (cli_open_client(&job.cli)) {
        cli_catch_signals();
        if (is_of_group) {
            replay_group(&job);
        } else {
            replay_topic(&job, last);
        }
    }
    cli_schemas_end(&job.cli, &job.schemas);
    for (int i = 0; i < DRY_RUN_LOOKUPS_MAX; i++) {
        cli_schemas_end(&job.cli, &job.lookup_schemas[i]);
    }
    decide_free(&job.decide);
    kit_chain_free(&job.chain);
    map_fini(&job.moves);
    arena_reset(&job.arena);
    return cli_end(&job.cli);
}
