/* round_core.h - the way from the members of one generation to the plan that
 * replaces their leader's assignment.
 *
 *   round_begin()    copies the members, so the group is free to change
 *   round_read()     decodes their subscriptions, which name the topics
 *     the caller     sets the topics' counts and calls seating_lay_out()
 *   round_resume()   finds the owners; may take over the last round's plan
 *     the caller     otherwise lets the assignor plan
 *   round_finish()   encodes each member's partitions
 *
 * Cooperative members keep reading during a rebalance (KIP-429). So a partition
 * that another member still claims is withheld; that member gives it up and
 * joins again. The next round takes over the plan if members and partitions are
 * the same. Otherwise a script that looks at lag could move partitions forever.
 *
 * Pure. One thread at a time. */
#ifndef COORD_ROUND_CORE_H
#define COORD_ROUND_CORE_H

#include "coordinator/group/group_core.h"
#include "plugin/tm/seating_core.h"
#include "wire/describe_groups.h"

/* Zero is valid; reset the arena in the end. */
struct round {
    struct arena arena;
    struct seating seating;
    struct group_plan plan; /* after round_finish() */

    struct round_member *members; /* private from here on */
    bool is_cooperative;
    int32_t *claims; /* by partition: the member that still reads it */
    int32_t *target; /* by partition: the plan, with withheld partitions */
    uint64_t shape;  /* a hash of the members and partitions of target */
};

/* Whether an assignor may replace the assignments of this group's protocol.
 * Others, such as those of Streams and Connect, say more than partitions.
 * Errors: ERR_INVALID. */
MUST_USE enum err round_check_protocol(const struct group *group,
                                       struct why *why);
/* Whether all members may describe their topics. Otherwise a plan would tell
 * them which of those topics exist. Errors: ERR_INVALID. */
MUST_USE enum err round_check_rights(const struct group *group,
                                     struct why *why);

/* before: an earlier round whose rebalance was interrupted, or NULL. Another
 * thread may still work on it. */
void round_begin(struct round *round, const struct group *group,
                 const struct round *before);
/* The same for a stable group as DescribeGroups tells of it, which is borrowed.
 * Its generation and the times at which members joined are unknown. */
void round_begin_described(
    struct round *round,
    const struct describe_groups_response_described_group *group);
/* Offers the plan of a finished round, if it withheld partitions. */
void round_inherit(struct round *round, const struct round *before);
/* Errors: ERR_MALFORMED, ERR_TOO_LARGE. */
MUST_USE enum err round_read(struct round *round, struct why *why);
/* True: the seating has the inherited plan. */
MUST_USE bool round_resume(struct round *round);
void round_finish(struct round *round);

#endif
