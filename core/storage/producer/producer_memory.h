/* producer_memory.h - limits.producer_memory: the memory in which one broker
 * remembers the producers of topics with plugins.
 *
 * Logs and lanes charge what they hold, and act on the pressure that results.
 * A producer is *recent* for PRODUCER_RECENT_MS after its last batch, because
 * it may still repeat that batch. Pure; any thread. */
#ifndef LOG_PRODUCER_MEMORY_H
#define LOG_PRODUCER_MEMORY_H

#include "base/budget.h"

enum {
    PRODUCER_RECENT_MS = 15 * 60 * 1000,
    /* Producers are kept so much longer, as the clocks of brokers differ. */
    PRODUCER_SKEW_MS = 60 * 1000,
    /* A log or a lane with no more entries needs no timer to free memory. */
    PRODUCER_ENTRIES_FEW = 100,
    PRODUCER_SHED_MS = 30000, /* the period of those timers */
};

struct producer_memory {
    struct budget budget;
    _Atomic uint64_t forgotten_early; /* recent producers, of any topic */
};

/* Each level includes the ones before it. */
enum producer_pressure {
    PRODUCER_PRESSURE_NONE,
    PRODUCER_PRESSURE_SHED,    /* from 50%: only recent producers are kept */
    PRODUCER_PRESSURE_CLIENTS, /* from 75%: lanes take no new clients */
    PRODUCER_PRESSURE_PAIRS,   /* from 100%: nor send to further homes */
    PRODUCER_PRESSURE_ALL,     /* from 150%: small lanes act in that way too */
    /* From 200%, which only the lanes of other brokers, a mirror or a follower
     * that catches up can cause: large logs forget recent producers. */
    PRODUCER_PRESSURE_OVERFLOW,
};

static inline uint64_t producer_memory_used(struct producer_memory *memory)
{
    return atomic_load_explicit(&memory->budget.used_bytes,
                                memory_order_relaxed);
}

/* memory: NULL stands for no limit, here and below. */
static inline enum producer_pressure
producer_memory_pressure(struct producer_memory *memory)
{
    uint64_t used = memory == NULL ? 0 : producer_memory_used(memory);
    uint64_t limit = memory == NULL ? UINT64_MAX : memory->budget.limit_bytes;

    if (used / 2 >= limit) {
        return PRODUCER_PRESSURE_OVERFLOW;
    }
    if (used >= limit) {
        return used - limit >= limit / 2 ? PRODUCER_PRESSURE_ALL
                                         : PRODUCER_PRESSURE_PAIRS;
    }
    if (used >= limit - limit / 4) {
        return PRODUCER_PRESSURE_CLIENTS;
    }
    return used >= limit / 2 ? PRODUCER_PRESSURE_SHED : PRODUCER_PRESSURE_NONE;
}

/* Negative bytes are given back. */
static inline void producer_memory_charge(struct producer_memory *memory,
                                          int64_t bytes)
{
    if (memory != NULL && bytes > 0) {
        budget_charge(&memory->budget, (uint64_t)bytes);
    } else if (memory != NULL && bytes < 0) {
        budget_give(&memory->budget, (uint64_t)-bytes);
    }
}

static inline void producer_memory_count_early(struct producer_memory *memory)
{
    if (memory != NULL) {
        atomic_fetch_add_explicit(&memory->forgotten_early, 1,
                                  memory_order_relaxed);
    }
}

static inline bool producer_is_recent(int64_t seen_ms, int64_t wall_ms)
{
    return seen_ms > wall_ms - PRODUCER_RECENT_MS - PRODUCER_SKEW_MS;
}

#endif
