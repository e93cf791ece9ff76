/* lag_timeline_core.h - joins the periods of all brokers into one history.
 *
 * Each time belongs to one period, so no sample counts twice. One missing
 * sample is not a gap, because a quick restart or an election can cost one. */
#ifndef SQL_LAG_TIMELINE_CORE_H
#define SQL_LAG_TIMELINE_CORE_H

#include "base/arena.h"

/* Samples at each multiple of every_ms from first_ms to last_ms, inclusive. */
struct lag_span {
    int64_t first_ms;
    int64_t last_ms;
    int64_t every_ms;
    size_t period; /* the caller's number */
};

/* Zero is a timeline without samples. */
struct lag_timeline {
    struct lag_span *spans; /* ascending; each has a sample */
    size_t count;
    size_t capacity;
};

/* The samples that are missing, from the first to the last. INT64_MIN and
 * INT64_MAX stand for the time before and after all samples. */
struct lag_gap {
    int64_t first_ms;
    int64_t last_ms;
};

/* Adds the samples of the span whose times the timeline does not cover yet.
 * Its bounds need not be multiples of its step; an invalid span is ignored. */
void lag_timeline_add(struct lag_timeline *timeline, struct lag_span span,
                      struct arena *arena);
/* The span of the first sample from *at_ms on, or of the last one up to it.
 * Sets *at_ms to that sample. NULL: there is none. */
const struct lag_span *lag_timeline_find(const struct lag_timeline *timeline,
                                         int64_t *at_ms, bool is_backward);
/* Finds the first run of at least `missing` samples that overlaps the period.
 * The time before all samples counts unless from_ms is INT64_MIN, and the time
 * after them counts up to now_ms. */
bool lag_timeline_find_gap(const struct lag_timeline *timeline, int64_t from_ms,
                           int64_t to_ms, int64_t now_ms, int missing,
                           struct lag_gap *out);

#endif
