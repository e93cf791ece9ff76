/* breaker_core.h - decides when a plugin is disabled, and for how long.
 *
 * Three batches with a runaway in a minute trip the breaker. A runaway is a
 * plugin that runs out of time or memory on one small input. Errors never trip
 * it, because any client can cause them. Half a minute later one batch tries
 * the plugin again: without a runaway, the plugin is back.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_BREAKER_CORE_H
#define ATTACH_BREAKER_CORE_H

#include "base/base.h"

enum {
    BREAKER_RUNAWAYS = 3,
    BREAKER_RUNAWAYS_MS = 60000,
    BREAKER_PAUSE_MS = 30000,
};

/* Zero is a valid one that has seen nothing. */
struct breaker {
    int64_t runaways_ms[BREAKER_RUNAWAYS]; /* the last ones; 0: none */
    uint32_t runaways;
    int64_t tripped_ms; /* 0: it works */
    bool is_trying;     /* a batch is out that decides */
};

/* Whether the plugin is to be asked about this batch; then breaker_saw() must
 * follow. now_ms: any clock that only grows, above 0. */
bool breaker_lets_through(struct breaker *breaker, int64_t now_ms);
/* Notes how the batch went. Returns whether it tripped the breaker. */
bool breaker_saw(struct breaker *breaker, int64_t now_ms, bool ran_away);

#endif
