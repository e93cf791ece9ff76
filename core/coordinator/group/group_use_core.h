/* group_use_core.h - when a group was last used, and what else needs it.
 *
 * All of it comes from the state, so each broker gets the same result. Pure. */
#ifndef COORD_GROUP_USE_CORE_H
#define COORD_GROUP_USE_CORE_H

#include "metadata/state/state_core.h"

struct group_use {
    bool has_members; /* as of its last complete rebalance */
    /* Its last commit, reset or change of members; -1: there is no such group.
     */
    int64_t at_ms;
    int64_t offsets;
};

struct group_use group_use_of(const struct state *state, struct str group_id);

/* Why a group must stay although it is unused; NULL: it may be deleted.
 *
 *   "pipeline"     it is a pipeline's group, with its checkpoint
 *   "mirror"       it is a mirror's group, or has offsets that a mirror copies
 *   "transaction"  an open transaction has offsets for it
 *   "queue"        a queue has jobs that were delivered and are not finished
 *   "keep_order"   a change of a topic's partitioning may wait for it */
const char *group_use_find_need(const struct state *state, struct str group_id);

/* The pairs of a group and a topic that have a lag. */
struct group_pairs {
    int64_t all;
    int64_t with_members;
};

/* Visits all groups, but none of their offsets. */
struct group_pairs group_use_count_pairs(const struct state *state);

#endif
