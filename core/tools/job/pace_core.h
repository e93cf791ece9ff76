/* pace_core.h - how much a tail sends, and when it looks again. Pure. */
#ifndef BROWSE_PACE_CORE_H
#define BROWSE_PACE_CORE_H

#include "base/base.h"

enum {
    PACE_RECORDS_A_SECOND = 200,
    PACE_BYTES_A_SECOND = 4 << 20, /* that it fetches */
    PACE_ROUNDS_A_SECOND = 4,      /* at most */
};

/* Zero is a new tail. */
struct pace_window {
    int32_t sent[PACE_ROUNDS_A_SECOND - 1]; /* in the last rounds */
};

/* How many records this round may send. backlog: the offsets that wait. 0: a
 * later round may send more of them, so that fewer are left out. */
int32_t pace_allowance(const struct pace_window *pace, int64_t backlog);
/* Ends a round. Returns the pause before the next one. */
int pace_end_round(struct pace_window *pace, int32_t sent,
                   int64_t fetched_bytes, int32_t partitions);

#endif
