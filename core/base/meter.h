/* meter.h - events a second, over the last half minute or a part of it.
 *
 * One thread adds, and any thread may read. It needs no timer: each of the last
 * seconds has a slot, which a later second takes over. Times are monotonic.
 * Zero is valid. */
#ifndef BASE_METER_H
#define BASE_METER_H

#include "base/base.h"
#include <stdatomic.h>
#include <stdint.h>

enum {
    METER_WINDOW_MS = 30000,
    METER_SLOT_MS = 1000,
    METER_SLOTS = METER_WINDOW_MS / METER_SLOT_MS + 1,
    METER_COUNT_BITS = 32,
};

struct meter {
    _Atomic int64_t started_ms;          /* private, both */
    _Atomic uint64_t slots[METER_SLOTS]; /* a second's number and its count */
};

/* The events in the second with this number; 0 if it is not kept. */
static inline uint64_t meter_count(const struct meter *meter, int64_t second)
{
    uint64_t count = atomic_load_explicit(&meter->slots[second % METER_SLOTS],
                                          memory_order_relaxed) ^
                     (uint64_t)second << METER_COUNT_BITS;

    return count >> METER_COUNT_BITS == 0 ? count : 0;
}

/* From now on the meter sees all events. */
static inline void meter_start(struct meter *meter, int64_t now_ms)
{
    atomic_store_explicit(&meter->started_ms, now_ms, memory_order_relaxed);
}

/* Counts more events. */
static inline void meter_add(struct meter *meter, int64_t now_ms, uint64_t more)
{
    int64_t second = now_ms / METER_SLOT_MS;

    atomic_store_explicit(&meter->slots[second % METER_SLOTS],
                          ((uint64_t)second << METER_COUNT_BITS) +
                              meter_count(meter, second) + more,
                          memory_order_relaxed);
}

/* The average of the whole window, also just after the start. */
static inline double meter_rate(const struct meter *meter, int64_t now_ms)
{
    int64_t newest = now_ms / METER_SLOT_MS;
    double passed = (double)(now_ms % METER_SLOT_MS) / METER_SLOT_MS;
    double events = 0;

    for (int64_t age = 0; age < METER_SLOTS && age <= newest; age++) {
        events += (double)meter_count(meter, newest - age) *
                  (age == METER_SLOTS - 1 ? 1 - passed : 1);
    }
    return events * 1000 / METER_WINDOW_MS;
}

/* The rate in the last span_ms, as far as the window and the start reach. No
 * earlier event counts. -1: that leaves less than a second. */
static inline double meter_rate_within(const struct meter *meter,
                                       int64_t now_ms, int64_t span_ms)
{
    int64_t from_ms = now_ms - MIN(span_ms, (int64_t)METER_WINDOW_MS);
    int64_t started_ms =
        atomic_load_explicit(&meter->started_ms, memory_order_relaxed);
    uint64_t events = 0;

    from_ms = from_ms <= started_ms ? started_ms
                                    : (from_ms + METER_SLOT_MS - 1) /
                                          METER_SLOT_MS * METER_SLOT_MS;
    if (now_ms - from_ms < METER_SLOT_MS) {
        return -1;
    }
    for (int64_t second = from_ms / METER_SLOT_MS;
         second <= now_ms / METER_SLOT_MS; second++) {
        events += meter_count(meter, second);
    }
    return (double)events * 1000 / (double)(now_ms - from_ms);
}

#endif
