/* pending.h - which offsets a transaction may still change, for RequireStable.
 *
 * An offset is pending from its member check on (committed_hold()), and then in
 * the state until its transaction is decided. Control loop, within one turn.
 *
 * Source: KIP-447. */
#ifndef COORD_PENDING_H
#define COORD_PENDING_H

#include "metadata/state/state_core.h"

struct pending {
    const struct state *state; /* private, all of it */
    struct map held;           /* a set of places */
};

void pending_init(struct pending *pending, const struct state *state);
/* Adds the offsets of a commit that committed_hold() holds. */
void pending_add(struct pending *pending,
                 const struct command_commit_offsets_commit *commit);
void pending_fini(struct pending *pending);
bool pending_has(const struct pending *pending, struct str group_id,
                 struct txn_partition partition);

/* Whether the group has stored or pending offsets. Such groups count towards
 * limits.groups, because a commit cannot refuse its offsets any more. */
bool pending_counts_group(const struct state *state, struct str group_id);
/* Whether so many more groups keep their number within the limit. Near the
 * limit, it walks the groups with pending offsets. */
bool pending_has_room(const struct state *state, size_t more, size_t limit);

#endif
