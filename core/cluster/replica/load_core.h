/* load_core.h - tells a broker that is overloaded from one whose disk hangs.
 *
 * The rules of the ISR count how long a sync takes. With thousands of
 * partitions, most of that time can pass in the queue of the disk threads. The
 * other brokers then have the same queue, and a new leader or a smaller ISR
 * would only add syncs to it. So that time does not count. A loop whose ticks
 * come late is overloaded too, and delays the records for its followers.
 *
 * Pure. Time passes only in load_core_tick(). Zero is a valid state. */
#ifndef REPLICA_LOAD_CORE_H
#define REPLICA_LOAD_CORE_H

#include "io/loop/env.h"

struct load_core {
    /* Syncs wait long in the queue, and no disk thread hangs. */
    bool has_backlog;
    /* For so long, other brokers may still be working off the same load. */
    int64_t grace_ms;

    struct work_load last; /* private from here on */
    int64_t oldest_ms;     /* so long last.oldest has been running */
};

/* Takes the state of the disk threads at a tick that was due after elapsed_ms,
 * and came late_ms later. Gives whether more ticks are needed.
 * lag_ms: cluster.replica_lag. */
bool load_core_tick(struct load_core *core, struct work_load now,
                    int64_t elapsed_ms, int64_t late_ms, int64_t lag_ms);

#endif
