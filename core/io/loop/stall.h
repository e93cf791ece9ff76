/* stall.h - notices that a loop has served nobody for a while, and logs why.
 *
 * A loop notices its own stall when it continues: a part of its turn took long,
 * or it slept far beyond a timer. So nothing wakes up for this.
 *
 * Call these functions on the control loop. */
#ifndef RUN_STALL_H
#define RUN_STALL_H

#include "io/loop/stall_core.h"

enum {
    STALL_SHORT_MS = 1000,
    STALL_LONG_MS = 3000, /* it is logged; other brokers give up by then */
};

/* Begins to watch all loops, and handles SIGCONT. Call it after the start,
 * which may block a loop. */
void stall_watch(void);
/* The last stall, if it ended within so many ms. */
struct stall stall_of_control_loop(int64_t within_ms);
/* The same for the last long stall of any loop. */
struct stall stall_of_any_loop(int64_t within_ms);
/* The time in which at least one loop was stalled. */
int64_t stall_total_ms(void);

#endif
