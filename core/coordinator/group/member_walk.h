/* member_walk.h - a walk over the members of all groups of this node, which is
 * left and taken up again in later turns of the control loop.
 *
 * Groups and members that are there all the time are met once; those that come
 * or go meanwhile may be. */
#ifndef COORD_MEMBER_WALK_H
#define COORD_MEMBER_WALK_H

#include "coordinator/consumer/consumer_group_core.h"
#include "coordinator/group/coordinator.h"
#include "coordinator/group/rebalances.h"

struct member_walk {
    struct coordinator *coordinator; /* the caller's; the rest begins as zero */
    uint32_t next_group;             /* private from here on */
    struct arena arena;
    struct str group_id;
    struct member_view *members; /* only their ids, as the walk found them */
    uint32_t count;
    uint32_t at;
};

/* A member of a group of either type. */
struct member_view {
    struct str group_id;
    const char *group_state;
    struct str id;
    struct str instance_id;
    struct str client_id;
    struct str client_host;
    int64_t joined_at_ms;
    /* In a classic group: bytes of the consumer protocol. Null if the group is
     * not stable, or has another protocol. */
    struct str assignment;
    const struct consumer_member *consumer; /* NULL: the group is classic */
    bool is_share;
};

/* Fills out with the group's first members, at most capacity. Returns how many
 * members it has. Borrowed for this turn. */
uint32_t member_walk_sample(const struct coordinator *coordinator,
                            struct str group_id, struct member_view *out,
                            uint32_t capacity);

/* The next member, borrowed for this turn; false: there are no more. */
MUST_USE bool member_walk_next(struct member_walk *walk,
                               struct member_view *out);
void member_walk_end(struct member_walk *walk);

/* Control loop, this turn. */
const struct rebalances *
coordinator_rebalances(const struct coordinator *coordinator);

#endif
