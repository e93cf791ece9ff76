/* clock.h - the machine's monotonic clock, for durations within a turn or on a
 * thread without a loop. Deadlines on a loop use env_now_ms() instead. */
#ifndef LOOP_CLOCK_H
#define LOOP_CLOCK_H

#include <stdint.h>
#include <time.h>

enum { CLOCK_SECOND_US = 1000000 };

static inline int64_t clock_now_us(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * CLOCK_SECOND_US + now.tv_nsec / 1000;
}

#endif
