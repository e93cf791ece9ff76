/* consume_verb.c - consume: the records of a topic, alone or in a group.
 *
 * Alone: all partitions (or one) from --from to --to. In a group: the
 * partitions that the group assigns, from its committed offsets; --from is for
 * partitions without one. With --queue, consume_work() runs instead.
 *
 * The round of consume_run(), until --to, --count, Ctrl-C, a failure or a
 * reader that closed the output:
 * 1. receiver_poll() writes records to stdout. If they have an end and their
 * keys are printed, they pass a merge, so that a copy keeps each key's order.
 * 2. stdout is flushed.
 * 3. In a group: a heartbeat when it is due; every few seconds, and before a
 *    rebalance, the positions are committed.
 * At the end the last positions are committed, and the member leaves the group.
 *
 * Invariant: a position is committed only after its records were written out,
 * so a kill repeats some and loses none; after a failed write (a full disk,
 * head) nothing more is committed. */
#include "base/mem.h"
#include "base/streams.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/cli/record_json.h"
#include "tools/client/client_topic.h"
#include "tools/client/member.h"
#include "tools/client/interleave_core.h"
#include "tools/client/place.h"
#include "tools/client/receiver.h"
#include "tools/client/share_member.h"
#include "plugin/view/where_miss.h"
#include "plugin/view/where_text.h"
#include "tools/cli/cli_schemas.h"
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    CONSUME_WAIT_MS = 500,
    CONSUME_PENDING_MS = 100,
    CONSUME_COMMIT_MS = 5000,
    CONSUME_PATIENCE_MS = 60000,
    CONSUME_QUEUE_RECORDS = 500, /* of one fetch */
    /* How far a merge looks ahead: in all partitions, and in each. */
    CONSUME_LOOK_BYTES = 16 << 20,
    CONSUME_LOOK_BYTES_MIN = 64 << 10,
    CONSUME_LOOK_BYTES_MAX = 1 << 20,
};

struct consume_job {
    struct cli cli;
    struct str topic;
    struct place from;
    struct place to;
    bool has_to;
    struct where where; /* in the arena of args */
    int64_t left;       /* records still wanted; -1: no limit */
    int64_t partition;  /* -1: all */
    struct where_miss miss;
    struct schema_lookup schemas;
    bool prints_decoded;
    bool json;
    bool keys;
    bool headers;
    bool offsets;
    bool is_pipe;          /* stdout; set only with --queue */
    bool failed;           /* nothing more can be written */
    struct member *member; /* NULL: alone */
    struct receiver receiver;
    struct interleave merge; /* a queue for each partition ... */
    int64_t *ends;           /* ... and its end; NULL: there is no merge */
    bool joined;
    bool told_pending;
    bool told_from;        /* whether --from or the group's offsets apply */
    int64_t away_since_ms; /* the coordinator; 0: it is there */
    struct arena arena;    /* of the partitions */
    int64_t commit_ms;     /* when the next commit is due */
    bool uncommitted;
};

/* A reader that closed its end (head) is not a failure; a full disk is. */
static void consume_output_failed(struct consume_job *job)
{
    if (!job->failed && errno != EPIPE) {
        fprintf(stderr, "tidemark: could not write to standard output: %s\n",
                strerror(errno));
        cli_take_code(&job->cli, ARGS_FAILED);
    }
    job->failed = true;
    clearerr(stdout); /* it has been reported */
}

/* Notices a reader that went away while there is nothing to write. */
static void consume_check_reader(struct consume_job *job, int wait_ms)
{
    struct pollfd poller = {.fd = STDOUT_FILENO};

    if (poll(&poller, 1, wait_ms) > 0 && (poller.revents & POLLERR) != 0) {
        job->failed = true;
    }
}

/* A record as a line: the chosen fields, then the value, tabs between. */
static void consume_line(const struct consume_job *job,
                         const struct receiver_record *in,
                         const struct record *shown)
{
    struct record_header header;
    struct reader headers;

    if (job->offsets) {
        printf("%" PRId32 "\t%" PRId64 "\t", in->partition, in->offset);
    }
    if (job->headers) {
        reader_init(&headers, in->record->headers.ptr, in->record->headers.len);
        for (int32_t i = 0; i < in->record->headers_count; i++) {
            if (!record_header_next(&headers, &header)) {
                break;
            }
            fputs(i == 0 ? "" : ",", stdout);
            print_text(stdout, header.key);
            fputc('=', stdout);
            print_text(stdout, header.value);
        }
        fputc('\t', stdout);
    }
    if (job->keys) {
        print_text(stdout, shown->key);
        fputc('\t', stdout);
    }
    print_text(stdout, shown->value);
    fputc('\n', stdout);
}

/* receiver_cb: writes a record that matches; false when no more are wanted. */
static bool consume_take(void *arg, const struct receiver_record *in)
{
    struct consume_job *job = arg;
    struct record decoded = schema_lookup_decode(&job->schemas, in->record);
    const struct where_record tested = {
        in->record, &decoded, &job->schemas.key_marks, &job->schemas.marks};

    if (job->schemas.err) {
        job->failed = true;
        return false;
    }
    job->uncommitted = true;
    if (!where_miss_test(&job->miss, &tested)) {
        return !client_stop;
    }
    if (job->json) {
        record_json_write(stdout, job->topic, in, &decoded, RECORD_JSON_WHOLE);
    } else {
        consume_line(job, in, job->prints_decoded ? &decoded : in->record);
    }
    if (ferror(stdout)) {
        consume_output_failed(job);
        return false;
    }
    if (job->left > 0) {
        job->left--;
    }
    return job->left != 0 && !client_stop;
}

/* receiver_cb */
static bool consume_queue(void *arg, const struct receiver_record *in)
{
    struct consume_job *job = arg;

    interleave_add(&job->merge, in->partition, in);
    return true;
}

/* A given offset may lie in the future, and would stop the other partitions. */
static void consume_begin_merge(struct consume_job *job)
{
    int32_t count = job->receiver.partition_count;

    /* Each partition's number must be its place. They are sorted. */
    if (count < 2 || job->receiver.partitions[0].index != 0 ||
        job->receiver.partitions[count - 1].index != count - 1 ||
        !job->has_to || job->to.kind == PLACE_OFFSET ||
        !(job->json || job->keys)) {
        return;
    }
    job->ends = arena_array(&job->arena, (size_t)count, sizeof(*job->ends));
    for (int32_t i = 0; i < count; i++) {
        job->ends[job->receiver.partitions[i].index] =
            job->receiver.partitions[i].end;
    }
    job->receiver.take = consume_queue;
    job->receiver.partition_bytes =
        MIN(MAX(CONSUME_LOOK_BYTES / count, (int32_t)CONSUME_LOOK_BYTES_MIN),
            (int32_t)CONSUME_LOOK_BYTES_MAX);
    interleave_init(&job->merge, count, (size_t)job->receiver.partition_bytes);
}

/* Fetches only the partitions that the merge waits for, and writes the records
 * that it gives. Those that have come before an error are written too. */
static enum err consume_poll_merged(struct consume_job *job, struct why *why)
{
    struct receiver_partition *parts = job->receiver.partitions;
    const struct receiver_record *record;
    enum err err;

    for (int32_t i = 0; i < job->receiver.partition_count; i++) {
        if (!interleave_needs(&job->merge, parts[i].index)) {
            parts[i].end = parts[i].position;
        }
    }
    err = receiver_poll(&job->receiver, CONSUME_WAIT_MS, why);
    for (int32_t i = 0; i < job->receiver.partition_count; i++) {
        parts[i].end = job->ends[parts[i].index];
        if (err || parts[i].position >= parts[i].end) {
            interleave_end(&job->merge, parts[i].index);
        }
    }
    while (!client_stop && (record = interleave_next(&job->merge)) != NULL &&
           consume_take(job, record)) {
    }
    return err;
}

/* Leaves only the given partitions in the topic. */
static void consume_select(struct metadata_response_topic *topic,
                           const int32_t *partitions, int32_t count)
{
    int32_t kept = 0;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        for (int32_t p = 0; p < count; p++) {
            if (topic->partitions[i].partition_index == partitions[p]) {
                topic->partitions[kept++] = topic->partitions[i];
                break;
            }
        }
    }
    topic->partitions_count = kept;
}

/* Says once whether --from or the group's offsets apply. from: how many
 * partitions have no committed offset. */
static void consume_tell_from(struct consume_job *job, int32_t from)
{
    const char *group = args_value(job->cli.args, "group");

    if (job->told_from || group == NULL || !args_has(job->cli.args, "from") ||
        job->receiver.partition_count == 0) {
        return;
    }
    job->told_from = true;
    if (from == 0) {
        fprintf(stderr,
                "tidemark: --from does not apply: group \"%s\" continues at "
                "its committed offsets; leave --group out, or name a new "
                "group, to start elsewhere\n",
                group);
    } else if (from == job->receiver.partition_count) {
        fprintf(stderr,
                "tidemark: --from applies: group \"%s\" has no committed "
                "offsets here yet\n",
                group);
    } else {
        fprintf(stderr,
                "tidemark: --from applies to %" PRId32 " of %" PRId32
                " partitions; for the others group \"%s\" continues at its "
                "committed offsets\n",
                from, job->receiver.partition_count, group);
    }
}

/* Pauses while a transaction has pending offsets, and stays in the group. */
static enum err consume_await_offsets(struct consume_job *job, struct why *why)
{
    if (!job->told_pending) {
        job->told_pending = true;
        fprintf(stderr,
                "tidemark: waiting for an open transaction that has offsets of "
                "group \"%s\"; see `tidemark transaction list`\n",
                args_value(job->cli.args, "group"));
    }
    client_sleep(job->cli.client, CONSUME_PENDING_MS);
    return client_stop ? ERR_CANCELLED : member_heartbeat(job->member, why);
}

/* Sets the positions that the group has committed. */
static enum err consume_committed(struct consume_job *job, struct why *why)
{
    int32_t count = job->receiver.partition_count;
    struct arena arena = {0};
    struct arena metadata = {0};
    struct member_offset *offsets =
        arena_array(&arena, (size_t)count, sizeof(*offsets));
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        offsets[i].partition = job->receiver.partitions[i].index;
    }
    do {
        arena_reset(&metadata);
        err = member_committed(job->member, offsets, count, &metadata, why);
    } while (err == ERR_UNSTABLE_OFFSET_COMMIT &&
             (err = consume_await_offsets(job, why)) == ERR_NONE);
    arena_reset(&metadata);
    for (int32_t i = 0; !err && i < count; i++) {
        job->receiver.partitions[i].position = offsets[i].offset;
    }
    arena_reset(&arena);
    return err;
}

/* Sets the positions that are still negative by --from. */
static enum err consume_from(struct consume_job *job,
                             const struct metadata_response_topic *topic,
                             struct arena *arena, struct why *why)
{
    struct receiver_partition *parts = job->receiver.partitions;
    int32_t count = job->receiver.partition_count;
    struct metadata_response_topic rest = *topic;
    int64_t *from = arena_array(arena, (size_t)count, sizeof(*from));
    int32_t next = 0;
    enum err err = ERR_NONE;

    rest.partitions =
        arena_array(arena, (size_t)count, sizeof(*rest.partitions));
    rest.partitions_count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (parts[i].position < 0) {
            rest.partitions[rest.partitions_count++] = topic->partitions[i];
        }
    }
    if (rest.partitions_count > 0) {
        err = place_offsets(job->cli.client, &rest, &job->from, true, from,
                            arena, why);
    }
    for (int32_t i = 0; !err && i < count; i++) {
        if (parts[i].position < 0) {
            parts[i].position = from[next++];
        }
    }
    if (!err) {
        consume_tell_from(job, rest.partitions_count);
    }
    return err;
}

/* Lowers the ends to the oldest open transaction, so that --to does not wait
 * for its outcome. Says which records that leaves out. */
static enum err consume_stop_early(const struct consume_job *job,
                                   const struct metadata_response_topic *topic,
                                   int64_t *to, struct arena *arena,
                                   struct why *why)
{
    int64_t *stable =
        arena_array(arena, (size_t)topic->partitions_count, sizeof(*stable));
    enum err err = place_find(job->cli.client, topic, PLACE_STABLE_END, stable,
                              arena, why);

    for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
        if (stable[i] < to[i]) {
            fprintf(stderr,
                    "tidemark: \"%.*s-%" PRId32 "\" is read up to offset "
                    "%" PRId64 ", where an open transaction begins; "
                    "--uncommitted also prints the rest\n",
                    STR_ARG(topic->name), topic->partitions[i].partition_index,
                    stable[i]);
            to[i] = stable[i];
        }
    }
    return err;
}

/* Makes the receiver's partitions from the topic's. */
static enum err consume_begin(struct consume_job *job,
                              const struct metadata_response_topic *topic,
                              struct arena *arena, struct why *why)
{
    size_t count = (size_t)topic->partitions_count;
    int64_t *to = arena_array(arena, count, sizeof(*to));
    enum err err = ERR_NONE;

    if (job->has_to) {
        err = place_offsets(job->cli.client, topic, &job->to, false, to, arena,
                            why);
    }
    if (!err && job->has_to && job->to.kind == PLACE_TIME &&
        !job->receiver.reads_uncommitted) {
        err = consume_stop_early(job, topic, to, arena, why);
    }
    if (err || count == 0) {
        return err;
    }
    job->receiver.partitions =
        arena_array(&job->arena, count, sizeof(*job->receiver.partitions));
    job->receiver.partition_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        job->receiver.partitions[i] = (struct receiver_partition){
            .index = topic->partitions[i].partition_index,
            .leader = topic->partitions[i].leader_id,
            .position = -1,
            .end = job->has_to ? to[i] : RECEIVER_NO_END,
        };
    }
    if (job->member != NULL) {
        err = consume_committed(job, why);
    }
    return err ? err : consume_from(job, topic, arena, why);
}

/* All partitions of the topic, or the one of --partition. */
static enum err consume_begin_alone(struct consume_job *job, struct why *why)
{
    struct arena arena = {0};
    struct metadata_response_topic *topic;
    enum err err =
        client_topic_for(job->cli.client, job->topic, false,
                         (int32_t)job->partition, &arena, &topic, why);

    if (!err && job->partition >= 0) {
        err = client_choose_partition(topic, (int32_t)job->partition, why);
    }
    if (!err) {
        err = consume_begin(job, topic, &arena, why);
    }
    if (!err) {
        consume_begin_merge(job);
    }
    arena_reset(&arena);
    return err;
}

/* Joins the group and begins with the partitions that it assigns. */
static enum err consume_begin_member(struct consume_job *job, struct why *why)
{
    struct arena arena = {0};
    struct metadata_response_topic *topic;
    const int32_t *partitions;
    int32_t count;
    enum err err;

    arena_reset(&job->arena);
    job->receiver.partition_count = 0;
    err = client_topic(job->cli.client, job->topic, false, &arena, &topic, why);
    if (!err) {
        err = member_join(job->member, &partitions, &count, why);
    }
    if (!err) {
        consume_select(topic, partitions, count);
        err = consume_begin(job, topic, &arena, why);
    }
    if (err) {
        job->receiver.partition_count = 0; /* they have no positions */
    }
    job->commit_ms = client_now_ms() + CONSUME_COMMIT_MS;
    job->uncommitted = false;
    arena_reset(&arena);
    return err;
}

/* Writes the output, then commits the positions behind it. */
static enum err consume_commit(struct consume_job *job, struct why *why)
{
    int32_t count = job->receiver.partition_count;
    struct arena arena = {0};
    struct member_offset *offsets;
    enum err err = ERR_NONE;

    if (fflush(stdout) != 0) {
        consume_output_failed(job);
    }
    if (job->member != NULL && job->uncommitted && !job->failed && count > 0) {
        offsets = arena_array(&arena, (size_t)count, sizeof(*offsets));
        for (int32_t i = 0; i < count; i++) {
            offsets[i].partition = job->receiver.partitions[i].index;
            offsets[i].offset = job->receiver.partitions[i].position;
        }
        err = member_commit(job->member, offsets, count, why);
        job->uncommitted = err != ERR_NONE;
    }
    job->commit_ms = client_now_ms() + CONSUME_COMMIT_MS;
    arena_reset(&arena);
    return err;
}

/* Joins. Waits up to a minute for a broker that is away. */
static enum err consume_join(struct consume_job *job, struct why *why)
{
    enum err err = consume_begin_member(job, why);

    job->joined = err == ERR_NONE;
    if (job->joined) {
        job->away_since_ms = 0;
    } else if (member_must_join(err)) {
        err = ERR_NONE; /* a rebalance began while it waited for offsets */
    } else if (member_is_passing(err)) {
        if (job->away_since_ms == 0) {
            job->away_since_ms = client_now_ms();
        }
        if (client_now_ms() - job->away_since_ms < CONSUME_PATIENCE_MS) {
            err = ERR_NONE;
        }
    }
    return err;
}

/* Between two polls: sends a heartbeat, commits, or joins again. */
static enum err consume_attend(struct consume_job *job, struct why *why)
{
    enum err err = ERR_NONE;

    if (!job->joined) {
        return consume_join(job, why);
    }
    err = member_heartbeat(job->member, why);
    if (!err && client_now_ms() >= job->commit_ms) {
        err = consume_commit(job, why);
    }
    if (err == ERR_REBALANCE_IN_PROGRESS) {
        err = consume_commit(job, why);
        if (!err || member_is_passing(err)) {
            err = ERR_REBALANCE_IN_PROGRESS;
        }
    }
    if (member_must_join(err)) {
        return consume_join(job, why);
    }
    return member_is_passing(err) ? ERR_NONE : err;
}

/* A member without partitions waits for a rebalance. */
static bool consume_is_done(const struct consume_job *job)
{
    if (job->failed || job->left == 0 || client_stop) {
        return true;
    }
    if (job->receiver.partition_count == 0) {
        return job->member == NULL;
    }
    return receiver_is_done(&job->receiver);
}

/* Rounds until it is done; then the last commit. Ctrl-C is not a failure. */
static enum err consume_run(struct consume_job *job, struct why *why)
{
    enum err err = job->member == NULL ? consume_begin_alone(job, why)
                                       : consume_begin_member(job, why);

    job->joined = !err;
    err = member_must_join(err) ? ERR_NONE : err;
    while (!err && !consume_is_done(job)) {
        if (job->receiver.partition_count == 0) {
            client_sleep(job->cli.client, CONSUME_WAIT_MS);
        } else if (job->ends != NULL) {
            err = consume_poll_merged(job, why);
        } else {
            err = receiver_poll(&job->receiver, CONSUME_WAIT_MS, why);
        }
        if (!err && fflush(stdout) != 0) {
            consume_output_failed(job);
        }
        if (!err) {
            consume_check_reader(job, 0);
        }
        if (!err && job->member != NULL && !consume_is_done(job)) {
            err = consume_attend(job, why);
        }
    }
    if (err == ERR_CANCELLED || (err && client_stop)) {
        err = ERR_NONE; /* Ctrl-C is the usual end */
    }
    if (!err) {
        int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;

        /* Ctrl-C interrupts neither the last commit nor the LeaveGroup. */
        client_set_stop(job->cli.client, NULL);
        do {
            err = consume_commit(job, why);
        } while (client_retry(job->cli.client, err, deadline_ms));
        if (member_must_join(err)) {
            err = ERR_NONE; /* others have these partitions by now */
        }
    }
    return err;
}

/* share_member.handle. A pipe's buffer is lost with its reader, so a record
 * counts as written only when the reader has taken it. */
static bool consume_hand_over(void *arg, const struct receiver_record *in)
{
    struct consume_job *job = arg;
    int unread = 0;

    if (job->failed || job->left == 0) {
        return false;
    }
    (void)consume_take(job, in);
    if (fflush(stdout) != 0) {
        consume_output_failed(job);
    }
    if (job->failed) {
        return false;
    }
    for (int wait_ms = 0;
         job->is_pipe && ioctl(STDOUT_FILENO, FIONREAD, &unread) == 0 &&
         unread > 0 && !job->failed && !client_stop;
         wait_ms++) {
        consume_check_reader(job, MIN(wait_ms, CONSUME_PENDING_MS));
    }
    return unread == 0;
}

/* Works for a share group. Each record that it fetches and does not print uses
 * up a delivery. So Ctrl-C interrupts no fetch, and a pipe gets one record at a
 * time. */
static enum err consume_work(struct consume_job *job, struct why *why)
{
    const struct args *args = job->cli.args;
    struct share_member member = {.client = job->cli.client,
                                  .group = str_of(args_value(args, "queue")),
                                  .topic = job->topic,
                                  .verdict =
                                      args_has(args, "release")  ? SHARE_RELEASE
                                      : args_has(args, "reject") ? SHARE_REJECT
                                                                 : SHARE_ACCEPT,
                                  .handle = consume_hand_over,
                                  .arg = job};
    struct stat out;
    enum err err = ERR_NONE;

    job->is_pipe = fstat(STDOUT_FILENO, &out) == 0 && S_ISFIFO(out.st_mode);
    client_set_stop(member.client, NULL);
    client_set_impatient(member.client);
    while (!err && !job->failed && job->left != 0 && !client_stop) {
        int64_t most = job->is_pipe ? 1 : CONSUME_QUEUE_RECORDS;

        job->receiver.answers++; /* for job->schemas */
        err = share_member_poll(
            &member, (int32_t)(job->left < 0 ? most : MIN(most, job->left)),
            why);
        consume_check_reader(job, 0);
    }
    share_member_fini(&member);
    return err;
}

static void consume_check_queue(struct cli *cli)
{
    static const char *const remedies[][2] = {
        {"from", "set the queue's `start`, or run `tidemark group reset`"},
        {"to", "stop with --count or Ctrl-C"},
        {"where", "read a view, or give the queue a router"},
        {"partition", "leave it out, because the group assigns partitions"},
        {"group", "name the group once, with --queue"},
        {"uncommitted", "set the queue's `isolation`"},
    };
    bool is_worker = args_has(cli->args, "queue");
    int verdicts =
        args_has(cli->args, "release") + args_has(cli->args, "reject");

    for (size_t i = 0; is_worker && i < ARRAY_COUNT(remedies); i++) {
        if (args_has(cli->args, remedies[i][0])) {
            cli_misuse(cli, "--%s does not work with --queue; %s",
                       remedies[i][0], remedies[i][1]);
        }
    }
    if (verdicts > (is_worker ? 1 : 0)) {
        cli_misuse(cli, "use either --release or --reject, with --queue GROUP");
    }
}

static void consume_tell_miss(struct where_miss *miss)
{
    struct str cause = where_miss_explain(miss);

    if (!str_is_null(cause)) {
        fprintf(stderr,
                "tidemark: %" PRId64 " record%s read, none matched: %s\n",
                miss->count, miss->count == 1 ? "" : "s", cause.ptr);
    }
}

static void consume_options(struct consume_job *job)
{
    struct cli *cli = &job->cli;
    const struct args *args = cli->args;
    const char *from = args_value(args, "from");
    const char *to = args_value(args, "to");
    int64_t now_ms = (int64_t)time(NULL) * 1000;
    size_t conditions_count;
    const char *const *conditions =
        args_values(args, "where", &conditions_count);

    job->topic = str_of(args->operands[0]);
    job->json = args_has(args, "json");
    job->prints_decoded = args_has(args, "decode") || isatty(STDOUT_FILENO);
    job->keys = args_has(args, "keys");
    job->headers = args_has(args, "headers");
    job->offsets = args_has(args, "offsets");
    job->has_to = to != NULL;
    job->left = cli_number(cli, "count", 0, INT64_MAX, -1);
    job->partition = cli_number(cli, "partition", 0, INT32_MAX, -1);
    if (place_parse(from == NULL ? "first" : from, now_ms, &job->from,
                    &cli->why)) {
        cli_misuse(cli, "--from: %s", cli->why.text);
    }
    if (to != NULL && place_parse(to, now_ms, &job->to, &cli->why)) {
        cli_misuse(cli, "--to: %s", cli->why.text);
    }
    if (where_text_parse(conditions, conditions_count, args->arena, &job->where,
                         &cli->why)) {
        cli_misuse(cli, "--where: %s", cli->why.text);
    }
    job->receiver.reads_uncommitted = args_has(args, "uncommitted");
    job->from.is_committed = !job->receiver.reads_uncommitted;
    job->to.is_committed = job->from.is_committed && job->to.kind == PLACE_LAST;
    if (args_has(args, "group") && job->partition >= 0) {
        cli_misuse(cli, "a group assigns the partitions: use "
                        "--group or --partition, not both");
    }
}

int consume_verb(const struct args *args)
{
    struct consume_job job = {.cli.args = args};
    const char *group = args_value(args, "group");
    enum err err;

    consume_check_queue(&job.cli);
    consume_options(&job);
    if (!cli_open_client(&job.cli)) {
        return cli_end(&job.cli);
    }
    cli_catch_signals();
    streams_allow_exact();
    if (job.prints_decoded || job.json || job.where.count > 0) {
        job.schemas = cli_schemas_begin(&job.cli, job.topic);
        job.schemas.is_required = args_has(args, "decode");
        job.schemas.fetches = &job.receiver.answers;
    }
    job.miss.where = &job.where;
    job.receiver.client = job.cli.client;
    job.receiver.topic = job.topic;
    job.receiver.take = consume_take;
    job.receiver.arg = &job;
    if (group != NULL) {
        job.member = member_open(job.cli.client, str_of(group), job.topic);
    }
    err = args_has(args, "queue") ? consume_work(&job, &job.cli.why)
                                  : consume_run(&job, &job.cli.why);
    if (!err) {
        consume_tell_miss(&job.miss);
    }
    if (!err && job.schemas.has_given_up && job.miss.count > 0 &&
        !job.miss.has_match) {
        fprintf(stderr,
                "tidemark: values with a schema id were not decoded: %s\n",
                job.schemas.why.text);
    }
    where_miss_fini(&job.miss);
    interleave_fini(&job.merge);
    member_close(job.member);
    arena_reset(&job.arena);
    cli_check(&job.cli, err);
    cli_schemas_end(&job.cli, &job.schemas);
    return cli_end(&job.cli);
}
