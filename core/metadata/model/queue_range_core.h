/* queue_range_core.h - a queue's records, as they are stored and changed.
 *
 * A queue is the state of one share group for one partition: the next new
 * offset, and the open (unfinished) records below it. */
#ifndef META_QUEUE_RANGE_CORE_H
#define META_QUEUE_RANGE_CORE_H

#include "base/base.h"

/* Why a record is dead. The numbers are stored. */
enum queue_death {
    QUEUE_ALIVE,
    QUEUE_DEATH_LIMIT,    /* it has used up its deliveries */
    QUEUE_DEATH_REJECTED, /* by a member */
    QUEUE_DEATH_VERDICT,  /* tm.dead_letter() */
    QUEUE_DEATH_FAILURE,  /* a router or a mask failed for it */
    QUEUE_DEATH_DELETED,  /* only of a finished range: the log lacks it */
};

/* Records with consecutive offsets and the same history. */
struct queue_range {
    int64_t first;
    int64_t last;
    int64_t failed_at_ms; /* wall clock, of the last failed delivery; 0: none */
    int16_t deliveries;   /* the failed ones */
    bool skips_backoff;   /* that delivery ended with its member's session */
    bool is_finished;     /* only in a change */
    enum queue_death death;
    /* Those of `deliveries` that do not count towards the limit, because the
     * member left and may never have worked on the record. */
    int8_t excused;
};

/* Whether the records have used up this limit of deliveries. */
static inline bool queue_range_is_spent(const struct queue_range *range,
                                        int32_t limit)
{
    return range->deliveries - range->excused >= limit ||
           range->deliveries == INT16_MAX;
}

/* They ascend and do not overlap. */
struct queue_ranges {
    struct queue_range *items;
    int32_t count;
};

/* The index of the first range that ends at or above the offset, or count. */
static inline int32_t queue_ranges_find(struct queue_ranges ranges,
                                        int64_t offset)
{
    int32_t low = 0;

    for (int32_t high = ranges.count; low < high;) {
        int32_t middle = low + (high - low) / 2;

        if (ranges.items[middle].last < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* First the offsets from the stored `next` up to this one become open; a new
 * queue just starts there, and a lower `next` drops the ranges above it. Then
 * each range finishes or updates the open records in it. */
struct queue_change {
    int64_t next;
    int32_t next_epoch; /* the leader epoch of the record before it; -1: none */
    struct queue_ranges ranges;
};

#endif
