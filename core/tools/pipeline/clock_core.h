/* clock_core.h - the time of a pipeline, by which entries of its state are due.
 *
 * It is the minimum over the source's partitions. In a backlog it follows the
 * records, so windows are whole. On a quiet topic it follows the wall time, so
 * they still close.
 *
 * Old records that keep arriving count as a backlog too, although the worker
 * keeps up with them. They come from an import, or from the backlog of an
 * earlier pipeline. Pure. */
#ifndef PIPELINE_CLOCK_CORE_H
#define PIPELINE_CLOCK_CORE_H

#include "base/base.h"

#define CLOCK_HELD INT64_MIN /* nothing is due */

struct clock_partition {
    int64_t newest_ms; /* its highest timestamp so far, or CLOCK_HELD */
    bool is_at_end;    /* its last fetch has reached the high watermark */
    int64_t asked_ms;  /* the wall time before that fetch */
    int64_t end;       /* its high watermark */
    /* Private. The values of newest_ms and end when both last rose. */
    int64_t seen_ms;
    int64_t seen_end;
    int64_t quiet_at_ms; /* from then on, the old records have ended */
};

/* Returns the time. */
int64_t clock_advance(struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms);
/* The partition that holds the clock back. */
int32_t clock_find_slowest(const struct clock_partition *partitions,
                           int32_t count);

enum { CLOCK_WAIT_MS_MIN = 10, CLOCK_WAIT_MS_MAX = 500 };

/* How long a fetch may wait if the next entry is due then. Only a fetch that
 * begins after that time can move the clock there. */
int clock_wait_ms(int64_t due_ms, int64_t wall_ms);

#endif
