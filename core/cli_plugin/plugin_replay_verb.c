/* plugin_replay_verb.c - plugin replay: what a plugin would do with the
 * latest records of a topic, or with a group. Only reads.
 *
 * 1. latest_place() chooses the records of each partition.
 * 2. The receiver hands on the records up to the ends as they were then.
 * 3. Moves are counted for each pair of partitions. */
#include "base/map.h"
#include "cli/cli_private.h"
#include "cli/print.h"
#include "cli_plugin/kit_assignor.h"
#include "cli_plugin/kit_chain.h"
#include "cli_plugin/latest.h"
#include "cli_plugin/plugin_verb.h"
#include "cli_plugin/verdicts.h"
#include "client/client_topic.h"
#include "client/receiver.h"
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
    const struct args *args;
    struct client *client;
    struct receiver receiver;
    struct kit_chain chain;
    struct decide decide;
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
    const struct replay_move *moves = replay_sorted(job);

    fputs("{\"topic\":", stdout);
    print_json_text(stdout, job->receiver.topic);
    if (job->decide.serializers_count > 0) {
        verdicts_print_json(&job->verdicts, job->first_error.text);
        return;
    }
    printf(",\"records\":%" PRId64 ",\"moved\":%" PRId64 ",\"failed\":%" PRId64
           ",\"error\":",
           job->decide.records, job->decide.moved, job->decide.failed);
    print_json_text(stdout, job->decide.failed == 0
                                ? STR_NULL
                                : str_of(job->first_error.text));
    verdicts_print_refused_json(&job->verdicts);
    fputs(",\"moves\":[", stdout);
    for (size_t i = 0; i < map_count(&job->moves); i++) {
        printf("%s{\"from\":%" PRId32 ",\"to\":%" PRId32 ",\"records\":%" PRId64
               "}",
               i == 0 ? "" : ",", moves[i].from, moves[i].to, moves[i].records);
    }
    fputs("]}\n", stdout);
}

static void replay_print(struct replay_job *job)
{
    const struct decide *decide = &job->decide;
    const struct replay_move *moves = replay_sorted(job);
    struct arena *arena = &job->arena;
    size_t count = map_count(&job->moves);
    struct print_table table = {
        .arena = arena, .titles = {"from", "to", "records"}, .columns = 3};

    if (decide->serializers_count > 0) {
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
static int replay_topic(struct replay_job *job, int64_t last)
{
    const struct args *args = job->args;
    struct metadata_response_topic *topic;
    struct why why = {{0}};
    enum err err = ERR_NONE;
    int code;

    if (client_topic(job->client, job->receiver.topic, false, &job->arena,
                     &topic, &why)) {
        return cli_failed(&why);
    }
    job->receiver.client = job->client;
    job->decide.partitions = topic->partitions_count;
    code = kit_chain_open(&job->chain, args, &job->decide);
    if (code != ARGS_DONE) {
        return code;
    }
    if (kit_is_assignor(job->chain.kits)) {
        return args_misused(args->command, "an assignor reads no records: pass "
                                           "--group GROUP in place of --topic");
    }
    if (job->decide.view != NULL) { /* its own records have passed it already */
        job->receiver.topic = job->decide.view->from;
        err = client_topic(job->client, job->receiver.topic, false, &job->arena,
                           &topic, &why);
    }
    err = err ? err
              : latest_place(&job->receiver, topic, last, false, &job->arena,
                             &why);
    err = err ? err : replay_read(job, &why);
    if (err && !client_stop) {
        return cli_failed(&why);
    }
    (args_has(args, "json") ? replay_print_json : replay_print)(job);
    return job->decide.failed == 0 ? ARGS_DONE : ARGS_FAILED;
}

/* With the client open. */
static int replay_group(struct replay_job *job)
{
    int code = kit_chain_open(&job->chain, job->args, &job->decide);

    if (code != ARGS_DONE) {
        return code;
    }
    if (!kit_is_assignor(job->chain.kits)) {
        return args_misused(job->args->command,
                            "%s is not an assignor: pass --topic TOPIC in "
                            "place of --group",
                            job->chain.kits->name.ptr);
    }
    return kit_assignor_replay(job->chain.kits, job->args, job->client);
}

int plugin_verb_replay(const struct args *args)
{
    struct replay_job job = {
        .args = args,
        .receiver.topic = str_of(args_value(args, "topic")),
        .chain = {.topic = str_of(args_value(args, "topic")),
                  .group = str_of(args_value(args, "group")),
                  .may_skip_config = true},
        .decide = {.records_max = DECIDE_RECORDS_MAX, .take = replay_count}};
    bool is_of_group = args_has(args, "group");
    int64_t last;
    int code = ARGS_MISUSED;

    job.decide.arg = &job;
    if (args_has(args, "topic") == is_of_group) {
        return args_misused(args->command,
                            is_of_group ? "pass --topic or --group, not both"
                                        : "--topic TOPIC is missing; for an "
                                          "assignor, --group GROUP");
    }
    if (!args_number(args, "last", 1, INT64_MAX, 10000, &last)) {
        return ARGS_MISUSED;
    }
    if (cli_connect(args, &job.client, &code)) {
        cli_catch_signals();
        code = is_of_group ? replay_group(&job) : replay_topic(&job, last);
        client_close(job.client);
    }
    decide_free(&job.decide);
    kit_chain_free(&job.chain);
    map_fini(&job.moves);
    arena_reset(&job.arena);
    return code;
}
