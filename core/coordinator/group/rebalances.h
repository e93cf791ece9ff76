/* rebalances.h - the last rebalances of all groups of this node, for reports.
 *
 * Kept in memory, in this run of the broker. Belongs to the control loop. Zero
 * is valid and empty. */
#ifndef COORD_REBALANCES_H
#define COORD_REBALANCES_H

#include "base/str.h"

enum {
    REBALANCES_MAX = 1000,
    REBALANCES_BYTES_MAX = 1 << 20, /* of their groups' names */
};

struct rebalance {
    int64_t at_ms; /* by the wall clock, as it began */
    struct str group_id;
    const char *reason;
    int32_t generation;  /* or epoch, that it led to; -1: it is under way */
    uint32_t members;    /* so far, or in the end */
    int64_t duration_ms; /* -1: it is under way */
    int64_t begun_ms;    /* private: monotonic */
};

struct rebalances {
    struct rebalance items[REBALANCES_MAX]; /* private; by number */
    uint64_t first;
    uint64_t end;
    size_t bytes;
};

/* The group has begun to rebalance. Gives the number of the entry; 0 is none.
 * reason: a static text. */
uint64_t rebalances_begin(struct rebalances *rebalances, struct str group_id,
                          const char *reason, uint32_t members, int64_t now_ms,
                          int64_t wall_ms);
/* The group is done with it, or begins another one. */
void rebalances_finish(struct rebalances *rebalances, uint64_t number,
                       int32_t generation, uint32_t members, int64_t now_ms);
/* The first entry from number *at on, and *at moves behind it: the oldest
 * first; NULL: there are no more. Borrowed for this turn. */
const struct rebalance *rebalances_next(const struct rebalances *rebalances,
                                        uint64_t *at);
void rebalances_fini(struct rebalances *rebalances);

#endif
