/* worker_writers.c - finds the time up to which the writers of the sources have
 * delivered their records.
 *
 * A quiet source follows the wall time. But it is also quiet while an earlier
 * pipeline is paused or behind, or while that pipeline's sources are held up.
 * Its records would then be late. So would those that the timers of an earlier
 * pipeline write with old timestamps.
 *
 * A round visits the stages from upstream to downstream. It notes the ends of
 * one stage's sources, and waits until they are read. Only then is the input of
 * the next stage complete. */
#include "tools/pipeline/worker_private.h"

#include "base/members.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"

enum { WRITERS_POLL_MS = 500 };

/* A source of an earlier pipeline. */
struct writers_source {
    struct str pipeline;
    struct str name;
    struct member *member; /* of its group, which it never joins */
    int64_t stage;
    int64_t *ends; /* of the present round */
    int32_t count;
};

void worker_writers_open(struct worker *worker)
{
    struct writers *writers = &worker->writers;
    const struct jsontree *list = jsontree_member(worker->input, "earlier");

    writers->sources = arena_array(&worker->arena, members_count(list),
                                   sizeof(*writers->sources));
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        struct str name = jsontree_member(at, "source")->text;
        struct str pipeline = jsontree_member(at, "name")->text;
        struct str group = arena_printf(
            &worker->arena, PIPELINE_ID_PREFIX "%.*s", STR_ARG(pipeline));

        writers->sources[writers->count++] = (struct writers_source){
            .pipeline = pipeline,
            .name = name,
            .member = member_open(worker->client, group, name),
            .stage = jsontree_number(at, "stage")};
    }
    worker->merger.writers.has_pipelines = writers->count > 0;
    worker->merger.writers.are_awaited =
        jsontree_member(worker->input, "asks_late")->whole != 0;
    /* A new pipeline need not wait. */
    if (worker_next_due_ms(worker) != STORE_NEVER ||
        store_time_ms(worker->state.store) != STORE_NO_TIME) {
        worker->merger.writers.reconnected_ms =
            client_now_ms() + jsontree_number(worker->input, "reconnect_ms");
    }
}

void worker_writers_close(struct worker *worker)
{
    for (int32_t i = 0; i < worker->writers.count; i++) {
        member_close(worker->writers.sources[i].member);
    }
    arena_reset(&worker->writers.arena);
}

/* Limits the round to the time up to which the partition's end is complete. */
static enum err writers_note_holdup(struct worker *worker,
                                    const struct writers_source *source,
                                    int32_t partition,
                                    const struct holdup *holdup)
{
    struct writers *writers = &worker->writers;
    int64_t complete_ms = clock_complete_ms(holdup, worker->merger.wall_ms);

    if (complete_ms <= worker->merger.wall_ms - HOLDUP_STALL_MS) {
        writers->held = (struct writers_blame){.pipeline = source->pipeline,
                                               .cause = holdup->cause,
                                               .source = source->name,
                                               .partition = partition};
    }
    if (complete_ms == 0) {
        return ERR_BUSY;
    }
    writers->round.delivered_ms = MIN(writers->round.delivered_ms, complete_ms);
    return ERR_NONE;
}

static enum err writers_find_ends(struct worker *worker,
                                  struct writers_source *source)
{
    struct arena *arena = &worker->writers.arena;
    struct metadata_response_topic *topic;
    struct holdup *holdups;
    struct why why;
    enum err err = client_topic_for(worker->client, source->name, false,
                                    CLIENT_NO_LEADERS, arena, &topic, &why);

    if (err) {
        return err;
    }
    source->count = topic->partitions_count;
    source->ends =
        arena_array(arena, (size_t)source->count, sizeof(*source->ends));
    holdups = arena_array(arena, (size_t)source->count, sizeof(*holdups));
    /* The stable end may lack a commit whose markers are on their way. A
     * partition with an error keeps the end -1. */
    (void)place_find_once(worker->client,
                          &(struct place_topic){.topic = topic,
                                                .offsets = source->ends,
                                                .holdups = holdups},
                          1, PLACE_END, arena, &why);
    for (int32_t i = 0; !err && i < source->count; i++) {
        if (source->ends[i] < 0) {
            holdups[i].cause = HOLDUP_NO_LEADER;
        }
        err = writers_note_holdup(worker, source, i, &holdups[i]);
    }
    return err;
}

static bool writers_reads(const struct worker *worker, struct uuid topic)
{
    char id[UUID_TEXT_BYTES];

    uuid_text(topic, id);
    for (const struct jsontree *at =
             jsontree_member(worker->input, "read_ids")->first;
         at != NULL; at = at->next) {
        if (str_eq(at->text, str_of(id))) {
            return true;
        }
    }
    return false;
}

/* checkpoint: of that pipeline; may be NULL. */
static void writers_note_timers(struct worker *worker, struct str pipeline,
                                const struct checkpoint *checkpoint)
{
    struct clock_progress *round = &worker->writers.round;

    for (int32_t i = 0; checkpoint != NULL && i < checkpoint->outputs_count;
         i++) {
        const struct checkpoint_topic *output = &checkpoint->outputs[i];

        if (output->pending_ms > 0 && writers_reads(worker, output->id) &&
            (round->pending_ms == 0 ||
             output->pending_ms < round->pending_ms)) {
            round->pending_ms = output->pending_ms;
            worker->writers.holder = pipeline;
        }
    }
}

static bool writers_has_read(struct worker *worker,
                             const struct writers_source *source)
{
    struct arena arena = {0};
    struct member_offset *offsets =
        arena_array(&arena, (size_t)source->count, sizeof(*offsets));
    struct why why;
    bool has_read;

    for (int32_t i = 0; i < source->count; i++) {
        offsets[i].partition = i;
    }
    has_read = member_committed(source->member, offsets, source->count, &arena,
                                &why) == ERR_NONE;
    for (int32_t i = 0; has_read && i < source->count; i++) {
        has_read = MAX(offsets[i].offset, 0) >= source->ends[i];
    }
    if (has_read) {
        writers_note_timers(worker, source->pipeline,
                            checkpoint_read(offsets[0].metadata, &arena));
    }
    arena_reset(&arena);
    return has_read;
}

/* Notes the ends of the next stage's sources. After an error, the next poll
 * tries again. */
static bool writers_begin_stage(struct worker *worker)
{
    struct writers *writers = &worker->writers;
    int32_t at = writers->read_count;
    int64_t stage = writers->sources[at].stage;

    if (at == 0 || holdup_is_refusal(writers->held.cause)) {
        writers->held.cause = HOLDUP_NONE;
    }
    if (at == 0) {
        writers->round =
            (struct clock_progress){.delivered_ms = worker->merger.wall_ms};
    }
    arena_reset(&writers->arena);
    for (; at < writers->count && writers->sources[at].stage == stage; at++) {
        if (writers_find_ends(worker, &writers->sources[at])) {
            return false;
        }
    }
    writers->noted_count = at;
    return true;
}

bool worker_writers_blame(const struct worker *worker, int64_t due_ms,
                          struct writers_blame *out)
{
    const struct writers *writers = &worker->writers;
    const struct clock_progress *known = &worker->merger.writers.latest;

    if (writers->count > 0 && known->delivered_ms < due_ms) {
        *out = writers->held;
        if (out->cause == HOLDUP_NONE) {
            out->pipeline = writers->sources[writers->read_count].pipeline;
        }
        return true;
    }
    *out =
        (struct writers_blame){.pipeline = writers->holder, .has_timers = true};
    return known->pending_ms != 0 && known->pending_ms < due_ms;
}

void worker_writers_poll(struct worker *worker)
{
    struct writers *writers = &worker->writers;
    struct clock_writers *known = &worker->merger.writers;

    if (writers->count == 0 || worker_next_due_ms(worker) == STORE_NEVER ||
        client_now_ms() < writers->next_poll_ms) {
        return;
    }
    while (writers->read_count < writers->count &&
           (writers->read_count < writers->noted_count ||
            writers_begin_stage(worker)) &&
           writers_has_read(worker, &writers->sources[writers->read_count])) {
        writers->read_count++;
    }
    if (writers->read_count == writers->count) {
        known->before = known->latest;
        known->latest = writers->round;
        known->latest.confirmed_ms = client_now_ms();
        writers->read_count = writers->noted_count = 0;
    }
    writers->next_poll_ms = client_now_ms() + WRITERS_POLL_MS;
}
