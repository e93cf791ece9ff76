/* dlq_jobs.c - see dlq_jobs.h. */
#include "tools/dlq/dlq_jobs.h"

#include "metadata/model/pipeline_core.h"
#include "tools/cli/cli_private.h"
#include "tools/client/ask.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/dlq/dlq_readers.h"
#include <inttypes.h>

enum { DLQ_JOBS_PAUSE_MS = 100, DLQ_JOBS_PATIENCE_MS = 5000 };

/* What the replay knows about one queue. */
struct dlq_queue {
    bool exists;
    bool is_busy; /* in the last answer */
    bool has_asked_readers;
    struct str other_reader; /* of its topic; null: there is none */
};

static enum err dlq_jobs_ask_topic(struct dlq_jobs *jobs, struct why *why)
{
    struct dlq_topic *dlq = &jobs->replay->dlq;
    struct str policy;
    enum err err;

    jobs->place = cli_place_of_client(dlq->cli, why);
    if (jobs->place == NULL) {
        return ERR_CLOSED;
    }
    err = client_topic(dlq->client, dlq->topic, false, &dlq->arena,
                       &jobs->topic, why);
    if (err) {
        jobs->topic = NULL;
        return err == ERR_UNKNOWN_TOPIC_OR_PARTITION ? ERR_NONE : err;
    }
    policy = configs_ask_one(dlq->client, dlq->topic, STR_LIT("cleanup.policy"),
                             &dlq->arena);
    jobs->is_compacted = !str_eq(policy, STR_LIT("delete"));
    jobs->first = arena_array(
        &dlq->arena, (size_t)jobs->topic->partitions_count, sizeof(int64_t));
    return place_find(dlq->client, jobs->topic, PLACE_FIRST, jobs->first,
                      &dlq->arena, why);
}

/* The row of queue.reopen. */
static void dlq_jobs_note_queue(void *arg, const struct jsontree *row,
                                struct str text)
{
    struct dlq_queue *queue = arg;

    (void)text;
    queue->exists = jsontree_member(row, "exists")->whole != 0;
    queue->is_busy = jsontree_member(row, "busy")->whole != 0;
}

/* offsets: a JSON array; an empty one only asks whether the queue exists. */
static enum err dlq_jobs_ask_queue(const struct dlq_jobs *jobs,
                                   struct dlq_job_place job, struct str offsets,
                                   struct dlq_queue *out, struct why *why)
{
    enum err err = ask_change(
        jobs->place,
        JSON_GROUP(JSON_WORD("verb", "queue.reopen"),
                   JSON_TEXT("group", job.group), JSON_TEXT("topic", job.topic),
                   JSON_NUMBER("partition", job.partition),
                   JSON_RAW("offsets", offsets)),
        dlq_jobs_note_queue, out, why);

    return err ? why_wrap(why, err, "could not reopen the jobs of \"%.*s\"",
                          STR_ARG(job.group))
               : ERR_NONE;
}

static enum err dlq_jobs_find_queue(struct dlq_jobs *jobs,
                                    struct dlq_job_place job,
                                    struct arena *arena, struct dlq_queue **out,
                                    struct why *why)
{
    struct str key = arena_printf(arena, "%" PRId32 " %.*s %.*s", job.partition,
                                  STR_ARG(job.topic), STR_ARG(job.group));
    enum err err = ERR_NONE;

    *out = map_find(&jobs->queues, key);
    if (*out == NULL) {
        *out = ARENA_NEW(&jobs->replay->dlq.arena, struct dlq_queue);
        err = dlq_jobs_ask_queue(jobs, job, STR_LIT("[]"), *out, why);
        (void)map_put(&jobs->queues, key, *out);
    }
    return err;
}

/* receiver_cb */
static bool dlq_jobs_note_record(void *arg, const struct receiver_record *in)
{
    (void)in;
    *(bool *)arg = true;
    return false;
}

/* Whether the topic still has the job's record. A queue would finish a missing
 * one without a delivery. */
static enum err dlq_jobs_find_record(const struct dlq_jobs *jobs,
                                     const struct dlq_item *item,
                                     struct dlq_job_place job, bool *out,
                                     struct why *why)
{
    struct dlq_topic *dlq = &jobs->replay->dlq;
    struct receiver_partition part = {
        .index = job.partition, .position = job.offset, .end = job.offset + 1};
    struct receiver receiver = {.client = dlq->client,
                                .topic = dlq->topic,
                                .partitions = &part,
                                .partition_count = 1,
                                .reads_uncommitted = true,
                                .partition_bytes = 1,
                                .take = dlq_jobs_note_record,
                                .arg = out};
    enum err err = ERR_NONE;

    *out = jobs->topic != NULL && job.partition >= 0 &&
           job.partition < jobs->topic->partitions_count &&
           job.offset >= jobs->first[job.partition] &&
           !dlq_letter_origin(&item->letter, item->partition, item->timestamp,
                              jobs->topic->topic_id)
                .is_of_deleted_topic;
    if (!*out || !jobs->is_compacted) {
        return ERR_NONE;
    }
    *out = false;
    part.leader = jobs->topic->partitions[job.partition].leader_id;
    while (!err && !receiver_is_done(&receiver)) {
        err = receiver_poll(&receiver, DLQ_JOBS_PAUSE_MS, why);
    }
    return err;
}

static bool dlq_jobs_is_changed(const struct dlq_item *item,
                                struct arena *arena)
{
    const struct batch_record *fixed = &item->fixed.record;
    struct batch_record job =
        dlq_letter_strip(&item->letter, item->timestamp, arena);

    return !str_eq(job.value, fixed->value) ||
           str_is_null(job.value) != str_is_null(fixed->value) ||
           job.timestamp != fixed->timestamp ||
           !dlq_letter_has_same_key_and_headers(&job, fixed);
}

/* cause: why the job cannot be reopened. */
static enum err dlq_jobs_check_readers(struct dlq_jobs *jobs,
                                       struct dlq_job_place job,
                                       struct dlq_queue *queue,
                                       const char *cause, struct why *why)
{
    struct dlq_replay *replay = jobs->replay;
    struct str pipeline;
    enum err err = ERR_NONE;

    if (!replay->is_forced && !queue->has_asked_readers) {
        queue->has_asked_readers = true;
        err = dlq_readers_find(&replay->dlq, job.group, &queue->other_reader,
                               why);
    }
    if (err || str_is_null(queue->other_reader)) {
        return err;
    }
    pipeline = pipeline_of_group(queue->other_reader);
    replay->needs_force = true;
    return why_set(
        why, ERR_INVALID,
        "the job at partition %" PRId32 ", offset %" PRId64 " cannot be "
        "reopened, because %s, and %s \"%.*s\" would get an appended copy too: "
        "drop it with --fix, or append it for all readers with --force",
        job.partition, job.offset, cause,
        pipeline.len > 0 ? "pipeline" : "group",
        STR_ARG(pipeline.len > 0 ? pipeline : queue->other_reader));
}

enum err dlq_jobs_check(struct dlq_jobs *jobs, struct dlq_item *item,
                        struct arena *arena, struct why *why)
{
    struct dlq_job_place job = dlq_letter_job(&item->letter);
    struct dlq_queue *queue = NULL;
    bool has_record = false;
    const char *cause;
    enum err err;

    if (job.group.len == 0 || item->fixed.fate != DLQ_SEND) {
        return ERR_NONE;
    }
    err = jobs->place == NULL ? dlq_jobs_ask_topic(jobs, why) : ERR_NONE;
    err = err ? err : dlq_jobs_find_queue(jobs, job, arena, &queue, why);
    err = err ? err : dlq_jobs_find_record(jobs, item, job, &has_record, why);
    if (err) {
        return err;
    }
    cause = dlq_jobs_is_changed(item, arena) ? "the fix changes it"
            : !has_record                    ? "its record is gone"
            : !queue->exists                 ? "its queue is gone"
                                             : NULL;
    if (cause != NULL) {
        return dlq_jobs_check_readers(jobs, job, queue, cause, why);
    }
    item->fixed.fate = DLQ_REOPEN;
    return ERR_NONE;
}

static bool dlq_jobs_is_of(const struct dlq_item *item,
                           struct dlq_job_place queue)
{
    struct dlq_job_place job = dlq_letter_job(&item->letter);

    return item->fixed.fate == DLQ_REOPEN && job.partition == queue.partition &&
           str_eq(job.group, queue.group) && str_eq(job.topic, queue.topic);
}

/* A leader finishes a dead job a moment after it has written its letter. */
static enum err dlq_jobs_insist(const struct dlq_jobs *jobs,
                                struct dlq_job_place job, struct str offsets,
                                struct why *why)
{
    int64_t until_ms = client_now_ms() + DLQ_JOBS_PATIENCE_MS;
    struct dlq_queue queue = {0};
    enum err err = dlq_jobs_ask_queue(jobs, job, offsets, &queue, why);

    while (!err && queue.is_busy && client_now_ms() < until_ms) {
        client_sleep(jobs->replay->dlq.client, DLQ_JOBS_PAUSE_MS);
        err = dlq_jobs_ask_queue(jobs, job, offsets, &queue, why);
    }
    if (!err && (queue.is_busy || !queue.exists)) {
        return why_set(why, ERR_BUSY, "the queue \"%.*s\" %s, and replay again",
                       STR_ARG(job.group),
                       queue.exists
                           ? "has not finished a dead job yet: start a worker"
                           : "was deleted meanwhile: check that");
    }
    return err;
}

/* Reopens the items of the first item's queue. */
static enum err dlq_jobs_reopen_queue(const struct dlq_jobs *jobs,
                                      struct dlq_item *items, int32_t count,
                                      struct why *why)
{
    struct dlq_job_place queue = dlq_letter_job(&items[0].letter);
    struct arena arena = {0};
    struct writer offsets;
    enum err err;

    writer_init(&offsets, &arena, (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        if (dlq_jobs_is_of(&items[i], queue)) {
            struct str one =
                arena_printf(&arena, "%c%" PRId64, i == 0 ? '[' : ',',
                             dlq_letter_job(&items[i].letter).offset);

            writer_raw(&offsets, one.ptr, one.len);
        }
    }
    writer_raw(&offsets, "]", 1);
    err = dlq_jobs_insist(jobs, queue, writer_output(&offsets), why);
    for (int32_t i = 0; !err && i < count; i++) {
        items[i].is_finished |= dlq_jobs_is_of(&items[i], queue);
    }
    arena_reset(&arena);
    return err;
}

enum err dlq_jobs_reopen(struct dlq_jobs *jobs, struct dlq_item *items,
                         int32_t count, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < count; i++) {
        if (items[i].fixed.fate == DLQ_REOPEN && !items[i].is_finished) {
            err = dlq_jobs_reopen_queue(jobs, items + i, count - i, why);
        }
    }
    return err;
}

void dlq_jobs_fini(struct dlq_jobs *jobs)
{
    map_fini(&jobs->queues);
}
