/* cluster_time.h - the cluster's time, for plugins, queues and child processes.
 *
 * The broker keeps the majority's time as a distance from the monotonic clock,
 * in memory that it shares with its children. So a jump of the machine's clock
 * does not reach them even for a moment, and a correction needs no message. */
#ifndef LOOP_CLUSTER_TIME_H
#define LOOP_CLUSTER_TIME_H

#include "base/base.h"

/* Returns wall_ms, a reading of this moment, or the majority's time if that
 * differs by a minute or more. Any thread. */
int64_t cluster_time_correct(int64_t wall_ms);
/* The same for the machine's clock: milliseconds since 1970. */
int64_t cluster_time_now_ms(void);
/* How far the machine's clock, which stamps files, is behind that; or 0. */
int64_t cluster_time_lag_ms(void);

/* Control loop, like the next three. The majority's time is wall_ms now; 0:
 * this broker is alone. */
void cluster_time_set(int64_t wall_ms);
/* The clocks have no majority. The last majority's time runs on. */
void cluster_time_dispute(void);
/* Whether the clocks disagree, and have had no majority since the start. */
bool cluster_time_is_unknown(void);
/* A borrowed descriptor for a child; -1: errno says why. */
int cluster_time_share(void);

/* In a child: reads the parent's time from now on. Closes the descriptor. */
void cluster_time_follow(int fd);

#endif
