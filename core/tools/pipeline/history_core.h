/* history_core.h - decides whether a worker continues its own history, and at
 * which offsets.
 *
 * Only facts about the same topic are compared, by its id. So a topic that was
 * created again, or another `from` or `to`, still matches. A mirror's copy has
 * the offsets of its origin, but other leader epochs. Pure. */
#ifndef PIPELINE_HISTORY_CORE_H
#define PIPELINE_HISTORY_CORE_H

#include "metadata/model/checkpoint_core.h"

/* The facts that a worker finds at its start. Each checkpoint may be NULL. */
struct history {
    const struct checkpoint *stored;   /* in the table pipeline_checkpoints */
    const struct checkpoint *in_group; /* counts only without `stored` */
    const struct checkpoint *in_state;
    bool has_empty_key; /* the state has such a record, checkpoint or not */
    struct checkpoint_state state; /* as it was read */
    struct uuid state_origin;
    bool is_forced; /* `promote --force` has cut off the copying of the state */
};

/* The group's offset in one partition. */
struct history_offset {
    struct checkpoint_mark mark;
    bool is_by_worker; /* otherwise it is a reset, or from an older release */
};

/* The checkpoint to continue from. NULL: the pipeline never had one. */
const struct checkpoint *history_last(const struct history *history);
bool history_state_fits(const struct history *history);
/* Sets the source's marks to the offsets at which the worker continues; a
 * partition that was never read gets none. False: offsets were deleted, and no
 * checkpoint has them. */
MUST_USE bool history_find_positions(const struct history *history,
                                     const struct history_offset *offsets,
                                     struct checkpoint_topic *source);
/* Whether a reset has moved an offset of the source to a record that the state
 * has counted. */
bool history_is_rewound(const struct history *history,
                        const struct history_offset *offsets,
                        const struct checkpoint_topic *source);
/* Whether a deleted pipeline has left the state, and built it from a topic that
 * is not among these sources. */
bool history_has_foreign_state(const struct history *history,
                               const struct checkpoint_topic *sources,
                               int32_t count);
/* Sets the output's marks to those that its logs must still reach, and takes
 * over its pending time. */
void history_find_ends(const struct history *history,
                       struct checkpoint_topic *output);

#endif
