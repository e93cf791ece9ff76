/* breaker_core.h - when a plugin that keeps failing is left alone for a while.
 *
 * It is tripped by three batches in a minute that ran out of time or memory, or
 * by errors for more than half of at least a hundred records. Half a minute
 * later one batch tries it again: if that goes well, the plugin is back.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_BREAKER_CORE_H
#define ATTACH_BREAKER_CORE_H

#include "base/base.h"

enum {
    BREAKER_TIMEOUTS = 3,
    BREAKER_TIMEOUTS_MS = 60000,
    BREAKER_RECORDS = 100,
    BREAKER_PAUSE_MS = 30000,
};

/* Zero is a valid one that has seen nothing. */
struct breaker {
    int64_t timeouts_ms[BREAKER_TIMEOUTS]; /* the last ones; 0: none */
    uint32_t timeouts;
    uint64_t records; /* since the last look at the share of errors */
    uint64_t errors;
    int64_t tripped_ms; /* 0: it works */
    bool is_trying;     /* a batch is out that decides */
};

/* Whether the plugin is to be asked about this batch; then breaker_saw() must
 * follow. now_ms: any clock that only grows, above 0. */
bool breaker_lets_through(struct breaker *breaker, int64_t now_ms);
/* How it went. Gives whether this tripped the plugin. */
bool breaker_saw(struct breaker *breaker, int64_t now_ms, uint32_t records,
                 uint32_t errors, bool timed_out);

#endif
