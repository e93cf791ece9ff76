/* history_core.c - see history_core.h. */
#include "tools/pipeline/history_core.h"

static bool history_names(struct uuid named, struct uuid id, struct uuid origin)
{
    return !uuid_is_zero(named) &&
           (uuid_eq(named, id) || uuid_eq(named, origin));
}

/* False for a state that was deleted since, and for a checkpoint that a rename
 * has copied from another pipeline. */
static bool history_is_about_state(const struct history *history,
                                   const struct checkpoint *checkpoint)
{
    return checkpoint != NULL &&
           history_names(checkpoint->state.id, history->state.id,
                         history->state_origin);
}

/* The checkpoint that was committed with the group's offsets. */
static const struct checkpoint *history_known(const struct history *history)
{
    return history->stored != NULL ? history->stored : history->in_group;
}

/* The state is ahead of the offsets on a standby, and after a recovery. */
const struct checkpoint *history_last(const struct history *history)
{
    const struct checkpoint *known = history_known(history);

    if (!history_is_about_state(history, history->in_state) ||
        (history->stored != NULL &&
         !history_is_about_state(history, history->stored))) {
        return known;
    }
    /* Copied offsets can be ahead of the state, which is sound by itself. */
    if (history->is_forced && history->stored == NULL) {
        return history->in_state;
    }
    return known != NULL && known->number > history->in_state->number
               ? known
               : history->in_state;
}

bool history_state_fits(const struct history *history)
{
    const struct checkpoint *last = history_last(history);
    /* By a rename, or by an older release after a move. */
    bool was_rewritten = history->stored == NULL && history->has_empty_key &&
                         !history_is_about_state(history, history->in_state);

    return was_rewritten || !history_is_about_state(history, last) ||
           (last->state.keys == history->state.keys &&
            last->state.checksum == history->state.checksum);
}

/* Sets the topic's marks from its entry in the list. Returns that, or NULL. */
static const struct checkpoint_topic *
history_copy_marks(const struct checkpoint_topic *list, int32_t count,
                   struct checkpoint_topic *topic)
{
    const struct checkpoint_topic *old = NULL;

    for (int32_t i = 0; i < count; i++) {
        if (history_names(list[i].id, topic->id, topic->origin)) {
            old = &list[i];
        }
    }
    for (int32_t i = 0; i < topic->count; i++) {
        topic->marks[i] = CHECKPOINT_NO_MARK;
        if (old != NULL && old->marks != NULL && i < old->count) {
            topic->marks[i] = (struct checkpoint_mark){
                old->marks[i].offset,
                uuid_eq(old->id, topic->id) ? old->marks[i].epoch : -1};
        }
    }
    return old;
}

static bool history_has_new_state(const struct history *history,
                                  const struct checkpoint *last)
{
    return !uuid_is_zero(history->state.id) && !uuid_is_zero(last->state.id) &&
           !history_is_about_state(history, last);
}

bool history_find_positions(const struct history *history,
                            const struct history_offset *offsets,
                            struct checkpoint_topic *source)
{
    const struct checkpoint *known = history_known(history);
    const struct checkpoint *last = history_last(history);
    const struct checkpoint_topic *old =
        history_copy_marks(last == NULL ? NULL : last->sources,
                           last == NULL ? 0 : last->sources_count, source);
    /* A mirror copies the offsets one by one, so any of them may be older. */
    bool may_be_stale =
        old != NULL && known != NULL &&
        (last->number > known->number || !uuid_eq(old->id, source->id));
    int32_t deleted = 0;

    for (int32_t i = 0; i < source->count; i++) {
        const struct history_offset *in = &offsets[i];
        struct checkpoint_mark *mark = &source->marks[i];

        if (in->mark.offset < 0) {
            deleted += mark->offset < 0 && old != NULL && i < old->count;
        } else if (!in->is_by_worker) {
            *mark = (struct checkpoint_mark){in->mark.offset, -1};
        } else if (!may_be_stale || mark->offset < 0) {
            *mark = in->mark;
        }
    }
    /* An operator who deletes both the group and the state starts anew. */
    return deleted == 0 ||
           (deleted == old->count && history_has_new_state(history, last));
}

/* The checkpoint in the state, which has the offsets of the sources. NULL: it
 * is missing, or the state knows nothing of any record. */
static const struct checkpoint *
history_of_entries(const struct history *history)
{
    return history_is_about_state(history, history->in_state) &&
                   (history->state.keys > 0 || history->state.time_ms > 0)
               ? history->in_state
               : NULL;
}

bool history_is_rewound(const struct history *history,
                        const struct history_offset *offsets,
                        const struct checkpoint_topic *source)
{
    const struct checkpoint *built = history_of_entries(history);

    for (int32_t i = 0; built != NULL && i < built->sources_count; i++) {
        const struct checkpoint_topic *old = &built->sources[i];

        if (old->marks == NULL ||
            !history_names(old->id, source->id, source->origin)) {
            continue;
        }
        for (int32_t p = 0; p < MIN(old->count, source->count); p++) {
            if (!offsets[p].is_by_worker && offsets[p].mark.offset >= 0 &&
                offsets[p].mark.offset < old->marks[p].offset) {
                return true;
            }
        }
    }
    return false;
}

bool history_has_foreign_state(const struct history *history,
                               const struct checkpoint_topic *sources,
                               int32_t count)
{
    const struct checkpoint *built = history_of_entries(history);
    int32_t kept = 0;

    /* A pipeline on a standby is new too, but its copied state is its own. */
    if (built == NULL || history->stored != NULL ||
        !uuid_is_zero(history->state_origin)) {
        return false;
    }
    for (int32_t i = 0; i < built->sources_count; i++) {
        for (int32_t j = 0; j < count; j++) {
            kept += history_names(built->sources[i].id, sources[j].id,
                                  sources[j].origin);
        }
    }
    return kept < built->sources_count;
}

void history_find_ends(const struct history *history,
                       struct checkpoint_topic *output)
{
    const struct checkpoint *last = history_last(history);
    const struct checkpoint_topic *old =
        history_copy_marks(last == NULL ? NULL : last->outputs,
                           last == NULL ? 0 : last->outputs_count, output);

    output->pending_ms = old == NULL ? 0 : old->pending_ms;
}
