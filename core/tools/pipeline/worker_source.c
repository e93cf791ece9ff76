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
    receiver->outlasts_store = true;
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

static enum err worker_read_committed(struct worker_source *source)
{
    struct worker *worker = source->worker;
    int32_t count = source->receiver->partition_count;
    struct member_offset *offsets =
        arena_array(&worker->arena, (size_t)count, sizeof(*offsets));
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        offsets[i].topic = source->receiver->topic;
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
        source->committed[i] = (struct history_offset){
            .mark = {offsets[i].offset, offsets[i].leader_epoch},
            .is_by_worker = attachment_matches(STR_LIT(PIPELINE_CHECKPOINT "*"),
                                               offsets[i].metadata)};
    }
    if (source == worker->sources) {
        worker->history.in_group =
            checkpoint_read(offsets[0].metadata, &worker->arena);
    }
    return ERR_NONE;
}

/* start = "end" holds only for the first start: a partition that is added later
 * is read from its first record. */
static enum err worker_seek_unread(struct worker_source *source)
{
    struct worker *worker = source->worker;
    struct checkpoint_mark *marks = source->positions.marks;
    int32_t count = source->positions.count;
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
    err = client_topic(worker->client, source->receiver->topic, false,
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

static void worker_note_cut(struct receiver_partition *part, struct str topic)
{
    struct why text;

    (void)why_set(&text, ERR_NONE,
                  "partition \"%.*s-%" PRId32 "\" has lost offsets %" PRId64
                  " to %" PRId64 ", which the pipeline had passed. Their "
                  "effects stay, and it reads the records that replace them",
                  STR_ARG(topic), part->index, part->cut_offset,
                  part->cut_offset + part->lost - 1);
    worker_report_log(NULL, TRACE_WARN, str_of(text.text));
    part->lost = 0;
}

static void worker_note_missed(struct receiver_partition *part,
                               struct str topic)
{
    struct why text;

    (void)why_set(&text, ERR_NONE,
                  "%" PRId64 " offsets of \"%.*s-%" PRId32
                  "\" were deleted before they were read; if retention did "
                  "that, raise the topic's retention.ms or retention.bytes",
                  part->missed, STR_ARG(topic), part->index);
    worker_report_log(NULL, TRACE_WARN, str_of(text.text));
    part->missed = 0;
}

void worker_source_note_losses(struct worker *worker,
                               const struct merger_input *input)
{
    struct receiver_partition *part = input->fetched;
    struct str topic = worker->source_names[input->source];

    if (worker_has_suspect(worker, input) && (part->is_cut || part->lost > 0)) {
        worker->suspect = WORKER_NOWHERE;
    }
    if (part->lost > 0) {
        worker_note_cut(part, topic);
    }
    if (part->missed > 0) {
        worker->report.counters[WORKER_MISSED] += part->missed;
        worker_note_missed(part, topic);
    }
}

/* Whether the mark is beyond the end that `promote --force` gave the copy.
 * Unlike after another cut, the missing records can never return. */
static bool worker_is_beyond_copy(const struct worker_source *source, int32_t i,
                                  struct checkpoint_mark end)
{
    struct checkpoint_mark mark = source->positions.marks[i];

    return source->worker->history.stored == NULL &&
           i < source->cut_epochs_count &&
           mark.epoch == source->cut_epochs[i] && mark.offset > end.offset;
}

/* An offset without an epoch gets the present one, so that a later cut shows.
 * An earlier cut shows only while the log is too short. */
static enum err worker_seek_marks(struct worker_source *source)
{
    struct worker *worker = source->worker;
    struct checkpoint_mark *ends;
    enum err err =
        worker_find_epoch_ends(worker, source->receiver->topic,
                               &source->positions, &worker->arena, &ends);

    for (int32_t i = 0; !err && i < source->positions.count; i++) {
        struct receiver_partition *part = &source->receiver->partitions[i];
        struct checkpoint_mark mark = source->positions.marks[i];

        part->position = mark.offset;
        part->epoch = mark.epoch;
        if (ends[i].offset >= 0 &&
            (mark.epoch < 0 || worker_is_beyond_copy(source, i, ends[i]))) {
            part->position = MIN(mark.offset, ends[i].offset);
            part->epoch = ends[i].epoch;
            part->cut_offset = part->position;
            part->lost = mark.offset - part->position;
        }
        /* A first commit must not withdraw earlier rows of `losses`. */
        part->gap_end =
            source->committed[i].mark.offset < 0 ? part->position : 0;
    }
    return err;
}

/* After `promote --force`, a copied checkpoint may be ahead of the copied
 * source. This epoch reveals where the copy has ended. */
static void worker_date_copied_marks(struct worker_source *source)
{
    for (int32_t i = 0;
         source->worker->history.stored == NULL &&
         i < MIN(source->cut_epochs_count, source->positions.count);
         i++) {
        struct checkpoint_mark *mark = &source->positions.marks[i];
        const struct history_offset *committed = &source->committed[i];

        if (mark->offset >= 0 && mark->epoch < 0 &&
            (committed->is_by_worker || committed->mark.offset < 0)) {
            mark->epoch = source->cut_epochs[i];
        }
    }
}

/* A mirror copies a view's offsets, but does not note the view's origin. */
static void worker_find_view_origin(struct worker_source *source)
{
    const struct worker *worker = source->worker;
    const struct checkpoint *copied = worker->history.in_group;

    if (copied != NULL && uuid_is_zero(source->positions.origin) &&
        copied->sources_count == worker->sources_count &&
        source->committed[0].is_by_worker &&
        (source == worker->sources || worker->history.stored == NULL)) {
        source->positions.origin = copied->sources[source - worker->sources].id;
    }
}

static enum err worker_seek(struct worker_source *source)
{
    struct worker *worker = source->worker;
    enum err err;

    worker_find_view_origin(source);
    if (!history_find_positions(&worker->history, source->committed,
                                &source->positions)) {
        worker->mismatch = MISMATCH_OFFSETS;
        return why_set(&worker->why, ERR_INVALID,
                       "offsets of its group \"%s\" were deleted, so it would "
                       "repeat or skip records",
                       worker->context.client_id.ptr);
    }
    if (source->committed[0].mark.offset < 0 &&
        source->positions.marks[0].offset >= 0) {
        worker_report_log(
            NULL, TRACE_WARN,
            STR_LIT("offsets of its group were deleted, so it continues at the "
                    "checkpoint in its state"));
    }
    worker_date_copied_marks(source);
    err = worker_seek_unread(source);
    return err ? err : worker_seek_marks(source);
}

/* Sets *is_at_start to false if the worker would skip a record of the source.
 */
static enum err worker_compare_starts(struct worker_source *source,
                                      bool *is_at_start)
{
    struct worker *worker = source->worker;
    int32_t count = source->positions.count;
    int64_t *starts =
        arena_array(&worker->arena, (size_t)count, sizeof(*starts));
    struct metadata_response_topic *topic;
    enum err err = client_topic(worker->client, source->receiver->topic, false,
                                &worker->arena, &topic, &worker->why);

    if (!err) {
        topic->partitions_count = MIN(topic->partitions_count, count);
        err = place_find(worker->client, topic, PLACE_FIRST, starts,
                         &worker->arena, &worker->why);
    }
    for (int32_t i = 0; !err && i < count; i++) {
        *is_at_start &= source->positions.marks[i].offset <= starts[i];
    }
    return err;
}

/* The first commit stores the deletions together with the offsets. */
static void worker_clear_state(struct worker *worker, const char *cause)
{
    store_clear(worker->state.store);
    worker_report_log(
        NULL, TRACE_INFO,
        arena_printf(&worker->arena, "it clears its state, because %s", cause));
}

/* The state must not have counted a record that the worker will read. */
static enum err worker_match_state(struct worker *worker)
{
    struct checkpoint_topic all[PIPELINE_SOURCES_MAX] = {0};
    bool is_rewound = false;
    bool is_at_start = true;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < worker->sources_count; i++) {
        all[i] = worker->sources[i].positions;
        is_rewound |= history_is_rewound(&worker->history,
                                         worker->sources[i].committed, &all[i]);
    }
    if (history_has_foreign_state(&worker->history, all,
                                  worker->sources_count)) {
        worker_clear_state(worker, "it was built from another topic");
        return ERR_NONE;
    }
    if (!is_rewound) {
        return ERR_NONE;
    }
    for (int32_t i = 0; !err && i < worker->sources_count; i++) {
        err = worker_compare_starts(&worker->sources[i], &is_at_start);
    }
    if (!err && is_at_start) {
        worker_clear_state(worker, "its offsets were reset to the start");
    } else if (!err && !worker_is_accepted(worker, MISMATCH_REWOUND)) {
        worker->mismatch = MISMATCH_REWOUND;
        err = why_set(&worker->why, ERR_INVALID,
                      "its offsets were moved back, but not to the start of "
                      "all sources, so its state would count records twice");
    }
    return err;
}

enum err worker_source_seek(struct worker *worker)
{
    enum err err = ERR_NONE;

    if (!worker->has_checkpoints) {
        worker->history = (struct history){0};
    }
    for (int32_t i = 0; !err && i < worker->sources_count; i++) {
        err = worker_seek(&worker->sources[i]);
    }
    return err ? err : worker_match_state(worker);
}

static enum err worker_open_partitions(struct worker_source *source)
{
    struct arena *arena = &source->worker->arena;
    enum err err = worker_open_receiver(source->worker, source->receiver);
    size_t count = (size_t)source->receiver->partition_count;

    source->receiver->checks_epochs = true;
    source->positions.count = (int32_t)count;
    source->positions.marks =
        arena_array(arena, count, sizeof(*source->positions.marks));
    source->committed = arena_array(arena, count, sizeof(*source->committed));
    return err;
}

/* Joins the group before it reads the offsets. A group with a member cannot be
 * reset, so no reset can make these offsets stale. */
enum err worker_source_open(struct worker *worker)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < worker->sources_count; i++) {
        err = worker_open_partitions(&worker->sources[i]);
    }
    if (err) {
        return err;
    }
    worker_merge_open(worker);
    worker->member = member_open(worker->client, worker->context.client_id,
                                 worker->source_names[0]);
    member_make_sole(worker->member, worker->source_names,
                     worker->sources_count,
                     (int32_t)jsontree_number(worker->input, "session_ms"));
    err = worker_join(worker);
    for (int32_t i = 0; !err && i < worker->sources_count; i++) {
        err = worker_read_committed(&worker->sources[i]);
    }
    return err;
}
