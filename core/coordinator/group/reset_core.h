/* reset_core.h - whether a commit is that of a reader, or resets a group.
 *
 * Kafka has no request for a reset: tools such as kafka-consumer-groups commit
 * other offsets, from outside of the membership, while the group is empty. So
 * do readers that choose their partitions themselves: those come again and
 * again, and go forward. A commit without a member id counts as a reset where
 *
 *  - the client calls itself adminclient..., as Kafka's admin client does, or
 *  - an offset goes back, or
 *  - it is the first one since the last member left the group.
 *
 * Pure; belongs to the control loop. */
#ifndef COORD_RESET_CORE_H
#define COORD_RESET_CORE_H

#include "metadata/state/state_core.h"

/* commit: of a client that is not a member. */
bool reset_is_one(const struct state *state, struct str client_id,
                  const struct command_commit_offsets_commit *commit);

#endif
