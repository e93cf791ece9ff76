/* state_barriers_core.c - the phases of a change of a topic with keep_order. A
 * part of state_core.c. */
#include "metadata/model/topics_private.h"
#include "metadata/state/state_private.h"

static void barriers_add_readers(struct rows *rows, const struct topic *topic,
                                 struct barrier_groups groups, bool is_ignored)
{
    int32_t first = is_ignored ? topic->barrier->awaited.count : 0;

    for (int32_t i = 0; i < groups.count; i++) {
        rows_add(rows, ROW_BARRIER_READER_PUT);
        rows_text(rows, topic->name);
        rows_i64(rows, first + i);
        rows_text(rows, groups.items[i]);
        rows_i64(rows, is_ignored);
    }
}

static void barriers_add_rows(struct state_step *step,
                              const struct topic *topic)
{
    const struct order_barrier *barrier = topic->barrier;
    struct rows *rows = step->rows;

    rows_add(rows, ROW_BARRIER_PUT);
    rows_text(rows, topic->name);
    rows_text(rows, str_of(barrier_phase_name(barrier->phase)));
    rows_i64(rows, barrier->since_ms);
    rows_text(rows, barrier->problem);
    rows_text(rows, barrier_ends_text(barrier->ends, &step->state->arena));
    rows_text(rows,
              barrier_ends_text(barrier->first_ends, &step->state->arena));
    rows_i64(rows, barrier->tries);
    rows_i64(rows, barrier->wait_ms);
    rows_i64(rows, barrier->change);
    rows_i64(rows, barrier->index);
    rows_i64(rows, barrier->epochs);
    rows_add(rows, ROW_BARRIER_READERS_DELETE);
    rows_text(rows, topic->name);
    barriers_add_readers(rows, topic, barrier->awaited, false);
    barriers_add_readers(rows, topic, barrier->ignored, true);
}

/* Sets result->topic_after. Gives a reference of the replaced topic. */
static struct topic *barriers_store(struct state_step *step,
                                    const struct topic *topic,
                                    const struct order_barrier *barrier)
{
    struct topic *after;
    struct topic *before =
        topics_set_barrier(&step->state->topics, topic, barrier, &after);

    topic_unref(step->result->topic_after);
    step->result->topic_after = topic_ref(after);
    barriers_add_rows(step, after);
    return before;
}

static enum err barriers_begin(struct state_step *step,
                               const struct topic *topic,
                               const struct command_change_barrier *c)
{
    struct state_result *result = step->result;

    if (!barrier_is_over(topic->barrier)) {
        return why_set(&result->why, ERR_POLICY_VIOLATION,
                       "another change of its partitioning is under way: try "
                       "again when `tidemark topic describe %.*s` shows none",
                       STR_ARG(topic->name));
    }
    if (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) {
        return why_set(&result->why, ERR_POLICY_VIOLATION,
                       PARTITIONING_COMPACTED);
    }
    result->topic_before = barriers_store(
        step, topic,
        &(struct order_barrier){.change = (int64_t)result->index,
                                .index = (int64_t)result->index,
                                .since_ms = c->at_ms,
                                .wait_ms = c->wait_ms,
                                .ends = topic->barrier == NULL
                                            ? (struct barrier_ends){0}
                                            : topic->barrier->ends,
                                .ignored = {c->ignored, c->ignored_count}});
    return ERR_NONE;
}

enum err state_change_barrier(struct state_step *step,
                              const struct command_change_barrier *c)
{
    struct state_result *result = step->result;
    const struct topic *topic =
        topics_find_id(&step->state->topics, c->topic_id);
    enum barrier_phase phase = (enum barrier_phase)c->phase;
    const struct order_barrier *now;
    struct order_barrier next;

    if (topic == NULL || !topic_has_lanes(topic)) {
        return why_set(&result->why, ERR_UNKNOWN_TOPIC_ID,
                       "the topic was deleted, or has no partitioner");
    }
    if (c->change == 0) {
        return barriers_begin(step, topic, c);
    }
    now = topic->barrier;
    if (now == NULL || now->change != c->change ||
        (phase == BARRIER_DRAIN && now->phase != BARRIER_DRAIN) ||
        !barrier_may_enter(now, phase, topic_sum_epochs(topic))) {
        return why_set(&result->why, ERR_INVALID_REQUEST,
                       "the change has moved on meanwhile");
    }
    next = barrier_enter(now, phase, topic_sum_epochs(topic),
                         (int64_t)result->index);
    next.since_ms = phase == now->phase ? now->since_ms : c->at_ms;
    next.awaited = (struct barrier_groups){c->awaited, c->awaited_count};
    next.problem = c->problem;
    if (phase == BARRIER_SWITCH && now->phase != BARRIER_SWITCH) {
        next.first_ends =
            (struct barrier_ends){c->first_ends, c->first_ends_count};
        next.ends = (struct barrier_ends){c->ends, c->ends_count};
    }
    result->topic_before = barriers_store(step, topic, &next);
    return ERR_NONE;
}

enum err state_check_order(struct state_step *step, const struct topic *topic,
                           const struct partitioning *after, int64_t switch_of)
{
    step->is_switch = topic->barrier != NULL &&
                      topic->barrier->change == switch_of &&
                      topic->barrier->phase == BARRIER_SWITCH &&
                      barrier_may_enter(topic->barrier, BARRIER_DRAIN,
                                        topic_sum_epochs(topic)) &&
                      partitioning_needs_barrier(topic, after);
    return step->is_switch
               ? ERR_NONE
               : partitioning_check(topic, after, &step->result->why);
}

void state_raise_barrier(struct state_step *step)
{
    const struct topic *topic =
        topics_find_id(&step->state->topics, step->result->topic_after->id);
    struct order_barrier next = barrier_enter(topic->barrier, BARRIER_DRAIN, 0,
                                              (int64_t)step->result->index);

    topics_note(&step->state->topics, step->rows,
                &(struct topics_history){.index = step->result->index,
                                         .at_ms = next.since_ms,
                                         .topic = topic->name,
                                         .name = STR_LIT("barrier"),
                                         .new_value = barrier_ends_text(
                                             next.ends, &step->state->arena),
                                         .source = STR_LIT("keep_order")});
    topic_unref(barriers_store(step, topic, &next));
}

void state_forget_barrier(struct state_step *step, const struct topic *topic)
{
    if (topic->barrier != NULL) {
        rows_add(step->rows, ROW_BARRIER_DELETE);
        rows_text(step->rows, topic->name);
        rows_add(step->rows, ROW_BARRIER_READERS_DELETE);
        rows_text(step->rows, topic->name);
    }
}
