/* worker_source.c - the worker's group, and the offsets at which it begins. */
#include "tools/pipeline/worker_private.h"

#include "tools/client/client_topic.h"
#include "tools/client/place.h"

#include <inttypes.h>

enum { WORKER_RETRY_MS = 50, WORKER_ALIVE_MS = 3000 };

enum err worker_open_receiver(struct worker *worker, struct receiver *receiver)
{
    struct metadata_response_topic *topic;
    enum err err = client_topic(worker->client, receiver->topic, false,
                                &worker->arena, &topic, &worker->why);

    if (err) {
        return err;
    }
    receiver->client = worker->client;
    receiver->partition_count = topic->partitions_count;
    receiver->partitions =
        arena_array(&worker->arena, (size_t)receiver->partition_count,
                    sizeof(*receiver->partitions));
    for (int32_t i = 0; i < receiver->partition_count; i++) {
        receiver->partitions[i] = (struct receiver_partition){
            .index = i,
            .leader = topic->partitions[i].leader_id,
            .end = RECEIVER_NO_END};
    }
    return ERR_NONE;
}

/* The worker reads all partitions, whatever an assignor has given it. */
static enum err worker_join(struct worker *worker)
{
    const int32_t *assigned;
    int32_t count;
    enum err err = member_join(worker->member, &assigned, &count, &worker->why);

    return err == ERR_INCONSISTENT_GROUP_PROTOCOL
               ? why_set(&worker->why, err,
                         "another consumer uses the group \"%s\": stop it",
                         worker->context.client_id.ptr)
               : err;
}

enum err worker_heartbeat(struct worker *worker)
{
    enum err err = member_heartbeat(worker->member, &worker->why);

    if (client_now_ms() - worker->report.alive_ms >= WORKER_ALIVE_MS) {
        worker->report.alive_ms = client_now_ms();
        worker_report_event("alive");
    }
    return member_must_join(err) ? worker_join(worker) : err;
}

static enum err worker_read_committed(struct worker *worker)
{
    int32_t count = worker->source.partition_count;
    struct member_offset *offsets =
        arena_array(&worker->arena, (size_t)count, sizeof(*offsets));
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        offsets[i].partition = i;
    }
    while ((err = member_committed(worker->member, offsets, count,
                                   &worker->arena, &worker->why)) != ERR_NONE) {
        if (!(err_is_retriable(err) || member_is_passing(err)) ||
            client_now_ms() > deadline_ms) {
            return err;
        }
        client_sleep(worker->client, WORKER_RETRY_MS);
    }
    for (int32_t i = 0; i < count; i++) {
        worker->committed[i] = (struct history_offset){
            .mark = {offsets[i].offset, offsets[i].leader_epoch},
            .is_by_worker = attachment_matches(STR_LIT(PIPELINE_CHECKPOINT "*"),
                                               offsets[i].metadata)};
    }
    worker->history.in_group =
        checkpoint_read(offsets[0].metadata, &worker->arena);
    return ERR_NONE;
}

/* start = "end" holds only for the first start: a partition that is added later
 * is read from its first record. */
static enum err worker_seek_unread(struct worker *worker)
{
    struct checkpoint_mark *marks = worker->positions.marks;
    int32_t count = worker->positions.count;
    struct metadata_response_topic *topic;
    int64_t *starts =
        arena_array(&worker->arena, (size_t)count, sizeof(*starts));
    int32_t missing = 0;
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        missing += marks[i].offset < 0;
    }
    if (missing == 0) {
        return ERR_NONE;
    }
    err = client_topic(worker->client, worker->source.topic, false,
                       &worker->arena, &topic, &worker->why);
    if (!err) {
        bool at_end =
            missing == count &&
            jsontree_member(worker->input, "starts_at_end")->whole != 0;

        topic->partitions_count = MIN(topic->partitions_count, count);
        err = place_find(worker->client, topic,
                         at_end ? PLACE_STABLE_END : PLACE_FIRST, starts,
                         &worker->arena, &worker->why);
    }
    for (int32_t i = 0; !err && i < count; i++) {
        if (marks[i].offset < 0) {
            marks[i].offset = starts[i];
        }
    }
    return err;
}

void worker_source_note_cut(struct worker *worker,
                            struct receiver_partition *part)
{
    struct why text;

    if (part->index == worker->suspect.partition &&
        (part->is_cut || part->lost > 0)) {
        worker->suspect = WORKER_NOWHERE;
    }
    if (part->lost == 0) {
        return;
    }
    (void)why_set(&text, ERR_NONE,
                  "partition \"%.*s-%" PRId32 "\" has lost offsets %" PRId64
                  " to %" PRId64 ", which the pipeline had passed. Their "
                  "effects stay, and it reads the records that replace them",
                  STR_ARG(worker->source.topic), part->index, part->cut_offset,
                  part->cut_offset + part->lost - 1);
    worker_report_log(NULL, TRACE_WARN, str_of(text.text));
    part->lost = 0;
}

/* Whether the mark is beyond the end that `promote --force` gave the copy.
 * Unlike after another cut, the missing records can never return. */
static bool worker_is_beyond_copy(const struct worker *worker, int32_t i,
                                  struct checkpoint_mark end)
{
    struct checkpoint_mark mark = worker->positions.marks[i];

    return worker->history.stored == NULL && i < worker->cut_epochs_count &&
           mark.epoch == worker->cut_epochs[i] && mark.offset > end.offset;
}

/* An offset without an epoch gets the present one, so that a later cut shows.
 * An earlier cut shows only while the log is too short. */
static enum err worker_seek_marks(struct worker *worker)
{
    struct checkpoint_mark *ends;
    enum err err =
        worker_find_epoch_ends(worker, worker->source.topic, &worker->positions,
                               &worker->arena, &ends);

    for (int32_t i = 0; !err && i < worker->positions.count; i++) {
        struct receiver_partition *part = &worker->source.partitions[i];
        struct checkpoint_mark mark = worker->positions.marks[i];

        part->position = mark.offset;
        part->epoch = mark.epoch;
        if (ends[i].offset >= 0 &&
            (mark.epoch < 0 || worker_is_beyond_copy(worker, i, ends[i]))) {
            part->position = MIN(mark.offset, ends[i].offset);
            part->epoch = ends[i].epoch;
            part->cut_offset = part->position;
            part->lost = mark.offset - part->position;
        }
        /* A first commit must not withdraw earlier rows of `losses`. */
        part->gap_end =
            worker->committed[i].mark.offset < 0 ? part->position : 0;
        worker->clock[i].newest_ms = CLOCK_HELD;
    }
    return err;
}

/* After `promote --force`, a copied checkpoint may be ahead of the copied
 * source. This epoch reveals where the copy has ended. */
static void worker_date_copied_marks(struct worker *worker)
{
    for (int32_t i = 0;
         worker->history.stored == NULL &&
         i < MIN(worker->cut_epochs_count, worker->positions.count);
         i++) {
        struct checkpoint_mark *mark = &worker->positions.marks[i];
        const struct history_offset *committed = &worker->committed[i];

        if (mark->offset >= 0 && mark->epoch < 0 &&
            (committed->is_by_worker || committed->mark.offset < 0)) {
            mark->epoch = worker->cut_epochs[i];
        }
    }
}

enum err worker_source_seek(struct worker *worker)
{
    struct history *history = &worker->history;
    enum err err;

    if (!worker->has_checkpoints) {
        *history = (struct history){0};
    }
    /* A mirror copies a view's offsets, but does not note the view's origin. */
    if (history->in_group != NULL && uuid_is_zero(worker->positions.origin)) {
        worker->positions.origin = history->in_group->sources[0].id;
    }
    if (!history_find_positions(history, worker->committed,
                                &worker->positions)) {
        worker->mismatch = MISMATCH_OFFSETS;
        return why_set(&worker->why, ERR_INVALID,
                       "offsets of its group \"%s\" were deleted, so it would "
                       "repeat or skip records",
                       worker->context.client_id.ptr);
    }
    if (worker->committed[0].mark.offset < 0 &&
        worker->positions.marks[0].offset >= 0) {
        worker_report_log(
            NULL, TRACE_WARN,
            STR_LIT("offsets of its group were deleted, so it continues at the "
                    "checkpoint in its state"));
    }
    worker_date_copied_marks(worker);
    err = worker_seek_unread(worker);
    return err ? err : worker_seek_marks(worker);
}

/* Joins the group before it reads the offsets. A group with a member cannot be
 * reset, so no reset can make these offsets stale. */
enum err worker_source_open(struct worker *worker)
{
    enum err err = worker_open_receiver(worker, &worker->source);
    size_t count = (size_t)worker->source.partition_count;

    if (err) {
        return err;
    }
    worker->source.checks_epochs = true;
    worker->positions.count = (int32_t)count;
    worker->positions.marks =
        arena_array(&worker->arena, count, sizeof(*worker->positions.marks));
    worker->committed =
        arena_array(&worker->arena, count, sizeof(*worker->committed));
    worker->clock = arena_array(&worker->arena, count, sizeof(*worker->clock));
    worker->member = member_open(worker->client, worker->context.client_id,
                                 worker->source.topic);
    member_make_sole(worker->member,
                     (int32_t)jsontree_number(worker->input, "session_ms"));
    err = worker_join(worker);
    return err ? err : worker_read_committed(worker);
}
