/* clocks_core.h - finds the time of the majority among the brokers' wall
 * clocks.
 *
 * It is the median. An even number of clocks has two in the middle. If these
 * disagree, there is no majority, so deletions go by the earlier one, and new
 * records get the later one. Pure. */
#ifndef CLUSTER_CLOCKS_CORE_H
#define CLUSTER_CLOCKS_CORE_H

#include "io/loop/env.h"

struct clock_reading {
    int32_t node;
    int64_t wall_ms;
};

struct clocks_verdict {
    int64_t median_ms;      /* the earlier one of two */
    int64_t late_median_ms; /* the later one */
    bool has_majority;
    /* This broker's clock minus that of `reference`, a broker in the middle. 0:
     * the difference is too small to report. */
    int64_t skew_ms;
    int32_t reference;
};

/* readings: all of the same moment, this broker's first; it sorts them. Clocks
 * agree if they differ by at most tolerance_ms. */
struct clocks_verdict clocks_judge(struct clock_reading *readings, size_t count,
                                   int64_t tolerance_ms);

#endif
