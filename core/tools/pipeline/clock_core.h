/* clock_core.h - the time of a pipeline, by which entries of its state are due.
 *
 * It is the minimum over the partitions of all sources. In a backlog it follows
 * the records, so windows are whole. On a quiet topic it follows the wall time,
 * so they still close.
 *
 * Old records that keep arriving count as a backlog too, although the worker
 * keeps up with them. They come from an import, or from the backlog of an
 * earlier pipeline.
 *
 * Earlier pipelines write out of order, so their timestamps prove little. The
 * safe time is the one that they have confirmed. Pure. */
#ifndef PIPELINE_CLOCK_CORE_H
#define PIPELINE_CLOCK_CORE_H

#include "base/base.h"

#define CLOCK_HELD INT64_MIN /* nothing is due */

/* The earlier pipelines have processed all input before a wall time. */
struct clock_progress {
    int64_t delivered_ms; /* that time; 0: none is known */
    int64_t pending_ms;   /* the lowest timestamp that their timers may still
                             write; 0: none */
    int64_t confirmed_ms; /* since when this is known; monotonic */
};

struct clock_partition {
    int64_t newest_ms; /* its highest trusted timestamp, or CLOCK_HELD */
    bool has_next;     /* a fetched record waits */
    int64_t next_ms;   /* that record's time in the merge */
    bool is_at_end;    /* its last fetch has reached the high watermark */
    int64_t asked_ms;  /* the wall time before that fetch */
    int64_t end;       /* its high watermark */
    /* Private. The values of newest_ms and end when both last rose. */
    int64_t seen_ms;
    int64_t seen_end;
    int64_t quiet_at_ms; /* from then on, the old records have ended */
    /* When old records begin to arrive, not all partitions get some at once.
     * So until this time, each counts as having got them. */
    int64_t grouped_until_ms;
    struct clock_progress writers; /* as known before its last fetch */
    int64_t safe_ms;               /* see clock_find_safe() */
    /* The next safe time, and the offset from which it holds. 0: none. */
    int64_t awaited_ms;
    int64_t awaited_end;
};

/* How far the writers of the sources have delivered their records. */
struct clock_writers {
    bool has_pipelines;
    /* The last two, because one may come during each long fetch. */
    struct clock_progress latest;
    struct clock_progress before;
    int64_t reconnected_ms; /* producers may be away until then; monotonic */
};

/* Judges the timestamp of the partition's next record by those that follow it.
 * times: `count` of them, from the next record on; -1 stands for none. */
void clock_judge_next(struct clock_partition *part, const int64_t *times,
                      size_t count, bool is_ordered, int64_t wall_ms);
/* After a fetch: keeps the partition from passing its writers.
 * sent_ms: the monotonic time before that fetch. offset: of its next record. */
void clock_hold(struct clock_partition *part,
                const struct clock_writers *writers, int64_t sent_ms,
                int64_t offset);

/* Returns the time. */
int64_t clock_advance(struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms);
/* The time before which the writers have delivered all, and all is handled.
 * INT64_MAX: no writer is awaited. Zero or less: nothing is safe. */
int64_t clock_find_safe(const struct clock_partition *partitions,
                        int32_t count);
/* The time of the slowest partition that has no record to read, but waits for a
 * transaction or for more old records. INT64_MAX: there is none. */
int64_t clock_find_stall(const struct clock_partition *partitions,
                         int32_t count);
/* Whether a record with this timestamp belongs to a backlog. */
bool clock_is_old(int64_t time_ms, int64_t wall_ms);

enum { CLOCK_WAIT_MS_MIN = 10, CLOCK_WAIT_MS_MAX = 500 };

/* How long a fetch may wait if the next entry is due then. Only a fetch that
 * begins after that time can move the clock there. */
int clock_wait_ms(int64_t due_ms, int64_t wall_ms);

#endif
