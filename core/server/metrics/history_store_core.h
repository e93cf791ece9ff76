/* history_store_core.h - the samples of the last day, in bounded memory.
 *
 * A series has the values of one key: every step of the last hour, and one
 * point for each five minutes of the last day. A key gets a series with its
 * first value that is not zero. When the memory is used up, busy series replace
 * quiet ones, and groups in use replace unused ones. Topics and groups can each
 * claim half of it.
 *
 * A step is a time since 1970, divided by HISTORY_STEP_MS. */
#ifndef HISTORY_HISTORY_STORE_CORE_H
#define HISTORY_HISTORY_STORE_CORE_H

#include "server/metrics/history_sample_core.h"

enum {
    HISTORY_FINE_POINTS = 360,
    HISTORY_COARSE_POINTS = 288,
    HISTORY_COARSE_STEPS = 30, /* in one coarse point */
};

struct history_store;
struct history_series;

/* Consecutive points. A coarse point has the mean rates and the largest lag of
 * the five minutes that begin at its time. */
struct history_span {
    int64_t first_at_ms;
    int64_t step_ms;
    int32_t count; /* at most HISTORY_FINE_POINTS */
};

struct history_store *history_store_open(size_t bytes_max);
/* store: NULL is accepted. */
void history_store_close(struct history_store *store);
/* The memory of the series, with their names. */
size_t history_store_bytes(const struct history_store *store);

/* Steps that were skipped are unknown. A step that it has already is ignored,
 * and an earlier one empties the store first: the clock was set back. */
void history_store_add(struct history_store *store, int64_t step,
                       const struct history_sample *sample);
/* Nothing has changed since the last sample, up to this step: the values stay,
 * and unread records grow older. */
void history_store_repeat(struct history_store *store, int64_t step);

/* The points of the last span_ms that it has: fine ones if they cover that. */
struct history_span history_store_span(const struct history_store *store,
                                       int64_t span_ms);
/* The coarse points that begin before the oldest fine one. */
struct history_span history_store_older_span(const struct history_store *store);

/* Series are borrowed until the next sample. NULL: the key has none. */
const struct history_series *
history_store_find(const struct history_store *store,
                   const struct history_key *key);
/* Walks in no order: start with *at = 0. NULL at the end. */
const struct history_series *
history_store_next(const struct history_store *store, size_t *at);
/* The sum of all keys of a kind, also of those without a series. */
const struct history_series *
history_store_total(const struct history_store *store, enum history_kind kind);
/* The values of any key without a series: zero, or unknown where such a key may
 * have had another value. */
const struct history_series *
history_store_blank(const struct history_store *store, enum history_kind kind);
/* Whether the last sample had values of this kind that found no room. */
bool history_store_is_full(const struct history_store *store,
                           enum history_kind kind);

const struct history_key *history_series_key(const struct history_series *it);
/* index: below span->count. */
const struct history_values *history_series_at(const struct history_series *it,
                                               const struct history_span *span,
                                               int32_t index);

#endif
