/* breaker_core.h - decides when a plugin is disabled, and for how long.
 *
 * Three batches with a runaway in a minute trip the breaker. A runaway is a
 * plugin that runs out of time or memory on one small input. Errors never trip
 * it, because any client can cause them. Half a minute later one batch tries
 * the plugin again: without a runaway, the plugin is back. For a live
 * partitioner only loading counts, because its batches take turns.
 *
 * A shadow also has a share of time, so that a slow shadow cannot hold up the
 * producers: it may use a second at once, and a fifth of the time in the long
 * run.
 *
 * Pure. One thread at a time. */
#ifndef ATTACH_BREAKER_CORE_H
#define ATTACH_BREAKER_CORE_H

#include "base/base.h"

enum {
    BREAKER_RUNAWAYS = 3,
    BREAKER_RUNAWAYS_MS = 60000,
    BREAKER_PAUSE_MS = 30000,
    BREAKER_BURST_MS = 1000,
    BREAKER_SHARE = 5, /* a shadow may use one of so many milliseconds */
    BREAKER_SLOWDOWN_MAX = 10,
};

/* Zero is a valid one that has seen nothing. */
struct breaker {
    int64_t runaways_ms[BREAKER_RUNAWAYS]; /* the last ones; 0: none */
    uint32_t runaways;
    int64_t tripped_ms;   /* 0: it works */
    bool is_trying;       /* a batch is out that decides */
    int64_t repaid_at_ns; /* when a shadow has earned the time that it used */
};

/* Whether the plugin is to be asked about this batch; then breaker_saw() must
 * follow. now_ms: any clock that only grows, above 0. */
bool breaker_lets_through(struct breaker *breaker, int64_t now_ms);
/* Notes how the batch went. Returns whether it tripped the breaker. */
bool breaker_saw(struct breaker *breaker, int64_t now_ms, bool ran_away);

struct breaker_time {
    int64_t cpu_ns;
    int64_t wall_ns;
};

/* How long a shadow has held up its thread, if it used cpu_ns of the whole
 * call. Producers also wait while the thread waits for a processor, so that
 * counts. BREAKER_SLOWDOWN_MAX keeps a pause of the broker from counting. */
int64_t breaker_delay_ns(int64_t cpu_ns, struct breaker_time whole);
/* Whether a shadow has not used up its share. */
bool breaker_has_time(const struct breaker *breaker, int64_t now_ms);
void breaker_spend_time(struct breaker *breaker, int64_t now_ms,
                        int64_t spent_ns);

#endif
