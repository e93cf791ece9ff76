/* state_queues_core.c - leaders change their queues, and resets and deletions
 * fence them. A part of state_core.c. */
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/state_private.h"

static const struct topic *state_queue_source(const struct state *state,
                                              struct uuid topic_id)
{
    return topics_resolve(&state->topics,
                          topics_find_id(&state->topics, topic_id));
}

static struct stored_queue_edit
state_edit_queue(struct state_step *step, const struct offset_place *place,
                 struct offset *offset)
{
    struct state *state = step->state;
    int32_t partitions =
        offset->queue != NULL
            ? offset->queue->partitions
            : MIN(offsets_first_partitions(&state->offsets, place->group_id,
                                           place->topic_id),
                  state_queue_source(state, place->topic_id)->partitions_count);
    struct stored_queue_edit edit =
        stored_queue_begin(&state->offsets, place, offset, step->rows);

    edit.queue->partitions = partitions;
    return edit;
}

void state_fence_queues(struct state_step *step, struct str group_id)
{
    if (groups_is_share(&step->state->groups, group_id)) {
        step->state->queue_fence = (int64_t)step->result->index;
        step->result->queues_reset = true;
        rows_add(step->rows, ROW_QUEUE_FENCE_PUT);
        rows_i64(step->rows, step->state->queue_fence);
    }
}

static void state_reset_queue(struct state_step *step,
                              const struct offset_place *place,
                              struct offset *offset)
{
    const struct topic *source =
        state_queue_source(step->state, place->topic_id);
    struct stored_queue_edit edit = state_edit_queue(step, place, offset);

    step->result->queues_reset = true;
    stored_queue_clear(&edit);
    edit.queue->next = offset->offset;
    edit.queue->next_epoch = source->partitions[place->partition].leader_epoch;
    edit.queue->generation = (int64_t)step->result->index;
    stored_queue_end(&edit);
}

void state_put_offset(struct state_step *step, const struct offset_place *place,
                      const struct offset *value, struct str metadata)
{
    struct offset *offset =
        offsets_put(&step->state->offsets, place, value, metadata, step->rows);

    if (offset->queue != NULL ||
        groups_is_share(&step->state->groups, place->group_id)) {
        state_reset_queue(step, place, offset);
    }
}

void state_copy_queue(struct state_step *step, const struct offset_place *place,
                      const struct command_commit_offsets_partition *p)
{
    struct offset *offset = offsets_find_writable(&step->state->offsets, place);
    struct stored_queue_edit edit;

    if (offset == NULL || offset->queue == NULL || p->offset < 0) {
        return;
    }
    edit = state_edit_queue(step, place, offset);
    for (int32_t i = 0; i + 1 < p->finished_count; i += 2) {
        struct queue_range range = {.first = p->finished[i],
                                    .last = p->finished[i + 1],
                                    .is_finished = true};

        if (range.first > edit.queue->next && range.last >= range.first &&
            range.last < INT64_MAX - 1) {
            stored_queue_set_next(&edit, range.last + 1);
            stored_queue_update(&edit, range);
        }
    }
    stored_queue_end(&edit);
}

void state_start_queues(struct state_step *step, struct str group_id)
{
    const struct offsets_group *group =
        offsets_find_group(&step->state->offsets, group_id);

    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        const struct offsets_topic *topic = &group->topics[t];
        struct str name =
            topics_find_id(&step->state->topics, topic->topic_id)->name;

        for (int32_t i = 0; i < topic->count; i++) {
            struct offset_place place = {group_id, topic->topic_id, name,
                                         topic->items[i].partition};

            state_supersede(step, &place);
            state_reset_queue(step, &place, &topic->items[i]);
        }
    }
}

static void state_apply_queue(struct state_step *step,
                              const struct offset_place *place,
                              struct offset *offset, int64_t at_ms,
                              const struct command_change_queues_queue *c)
{
    struct stored_queue_edit edit = state_edit_queue(step, place, offset);
    struct stored_queue *queue = edit.queue;
    int64_t finished = queue->next - queue->open;
    struct offset value = {
        .leader_epoch = -1, .committed_at_ms = at_ms, .expire_at_ms = -1};

    stored_queue_set_next(&edit, c->next);
    for (int32_t i = 0; i < c->ranges_count; i++) {
        const struct command_change_queues_range *r = &c->ranges[i];
        int8_t excused = step->state->schema_version >= STATE_SCHEMA_OF_EXCUSES
                             ? r->excused
                             : (int8_t)0;

        stored_queue_update(
            &edit, (struct queue_range){r->first, r->last, r->failed_at_ms,
                                        r->deliveries, r->skips_backoff,
                                        r->is_finished,
                                        (enum queue_death)r->death, excused});
    }
    queue->next_epoch = c->next_epoch < 0 ? c->leader_epoch : c->next_epoch;
    queue->generation = c->generation;
    queue->number = c->number;
    stored_queue_end(&edit);

    value.offset = queue->open > 0 ? queue->ranges.first->key : queue->next;
    if (finished >= 0 && offset->committed_at_ms >= 0) {
        value.pace = offset->pace;
        pace_step(&value.pace, at_ms - offset->committed_at_ms,
                  queue->next - queue->open - finished);
    }
    value.progress = state_progress(step->state, place, &value);
    (void)offsets_put(edit.offsets, place, &value, STR_LIT(""), step->rows);
}

static enum err state_change_queue(struct state_step *step, int64_t at_ms,
                                   const struct command_change_queues_queue *c)
{
    struct state *state = step->state;
    const struct topic *source = state_queue_source(state, c->topic_id);
    struct offset_place place = {c->group_id, c->topic_id, {0}, c->partition};
    struct offset *offset = offsets_find_writable(&state->offsets, &place);
    const struct stored_queue none = {.generation = state->queue_fence};
    const struct stored_queue *queue =
        offset != NULL && offset->queue != NULL ? offset->queue : &none;

    if (c->next < 0 || c->number < 1 || c->partition < 0 || at_ms < 0) {
        return ERR_INVALID_REQUEST;
    }
    if (source == NULL || c->partition >= source->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (c->leader_epoch != source->partitions[c->partition].leader_epoch) {
        return ERR_FENCED_LEADER_EPOCH;
    }
    if (!groups_is_share(&state->groups, c->group_id)) {
        return ERR_GROUP_ID_NOT_FOUND;
    }
    if (c->generation == queue->generation && c->number <= queue->number) {
        return ERR_NONE; /* a repeat */
    }
    if (c->generation < queue->generation || c->number - 1 != queue->number) {
        return ERR_FENCED_STATE_EPOCH;
    }
    place.topic_name = topics_find_id(&state->topics, c->topic_id)->name;
    if (offset == NULL) {
        state_supersede(step, &place); /* a consumer's offset may be pending */
        offset = offsets_put(&state->offsets, &place,
                             &(struct offset){.offset = -1}, STR_LIT(""), NULL);
    }
    step->result->queues_leader = source->partitions[c->partition].leader;
    state_losses_follow_queue(step, &place, at_ms, c);
    state_apply_queue(step, &place, offset, at_ms, c);
    return ERR_NONE;
}

/* Queues fail one by one: the command as a whole is never refused. */
enum err state_change_queues(struct state_step *step,
                             const struct command_change_queues *c)
{
    step->result->queues = *c;
    step->result->queues_leader = -1;
    for (int32_t i = 0; i < c->queues_count; i++) {
        enum err err = state_change_queue(step, c->at_ms, &c->queues[i]);

        if (err) {
            state_refuse(step->result, (uint32_t)i, err);
        }
    }
    return ERR_NONE;
}

/* Whether a record waits for its leader to finish it. Its letter may exist
 * already, and that change would undo the reopening. */
static bool state_reopens_dead(const struct offset *offset,
                               const struct command_reopen_jobs *c)
{
    for (int32_t i = 0; i < c->offsets_count; i++) {
        struct queue_range open =
            stored_queue_unfinished(offset, c->offsets[i]);

        if (open.first == c->offsets[i] &&
            (open.death != QUEUE_ALIVE ||
             queue_range_is_spent(&open, c->deliveries))) {
            return true;
        }
    }
    return false;
}

/* It does not fence the leader, whose members would lose their locks. */
enum err state_reopen_jobs(struct state_step *step,
                           const struct command_reopen_jobs *c)
{
    struct state *state = step->state;
    struct command_reopen_jobs *done = &step->result->reopened;
    struct offset_place place = {c->group_id, c->topic_id, {0}, c->partition};
    struct offset *offset = offsets_find_writable(&state->offsets, &place);
    struct offset value = {.leader_epoch = -1, .expire_at_ms = -1};
    struct stored_queue_edit edit;

    if (offset == NULL || offset->queue == NULL) {
        return why_set(&step->result->why, ERR_GROUP_ID_NOT_FOUND,
                       "the group has no queue in this partition");
    }
    if (state_reopens_dead(offset, c)) {
        return why_set(&step->result->why, ERR_INVALID_RECORD_STATE,
                       "the queue has not finished a dead job yet");
    }
    *done = *c;
    done->offsets_count = 0;
    done->offsets = arena_array(&step->result->arena, (size_t)c->offsets_count,
                                sizeof(*done->offsets));
    place.topic_name = topics_find_id(&state->topics, c->topic_id)->name;
    edit = state_edit_queue(step, &place, offset);
    for (int32_t i = 0; i < c->offsets_count; i++) {
        int64_t at = c->offsets[i];

        if (at >= 0 && at < edit.queue->next &&
            stored_queue_unfinished(offset, at).first > at) {
            stored_queue_add(&edit,
                             (struct queue_range){.first = at, .last = at});
            done->offsets[done->offsets_count++] = at;
        }
    }
    stored_queue_end(&edit);
    if (done->offsets_count > 0) {
        value.offset = edit.queue->ranges.first->key;
        value.committed_at_ms = offset->committed_at_ms;
        value.progress = state_progress_of_reset(state, &place);
        (void)offsets_put(edit.offsets, &place, &value, STR_LIT(""),
                          step->rows);
    }
    return ERR_NONE;
}
