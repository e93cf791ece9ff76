/* pace.h - the speed of a position that is reported in steps, such as a
 * committed offset.
 *
 * A meter would show a sawtooth here, because steps may be many seconds apart.
 * A pace measures from one step to another, over about the last half minute. It
 * needs no clock and no timer. Zero is valid, and knows no step. */
#ifndef BASE_PACE_H
#define BASE_PACE_H

#include <stdint.h>

struct pace_span {
    uint32_t ms;
    uint32_t distance;
};

struct pace {
    struct pace_span older; /* private, all */
    struct pace_span newer;
    uint32_t interval_ms; /* the longest recent time between two steps */
};

struct pace_rate {
    double per_second; /* -1: unknown */
    /* How long ago the measurement began. INT64_MAX: nothing was measured. */
    int64_t span_ms;
};

/* The position moved by distance, elapsed_ms after the last step. If either is
 * negative or huge, the pace starts anew. */
void pace_step(struct pace *pace, int64_t elapsed_ms, int64_t distance);
/* idle_ms: since the last step. The rate falls while the next step is late, and
 * is 0 once it is long overdue. */
struct pace_rate pace_rate(const struct pace *pace, int64_t idle_ms);

#endif
