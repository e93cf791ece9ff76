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
 * safe time is the one that they have confirmed.
 *
 * A partition may also look quiet because its records are held up. Only
 * clock_note_fetch() decides how current a partition is. Pure. */
#ifndef PIPELINE_CLOCK_CORE_H
#define PIPELINE_CLOCK_CORE_H

#include "cluster/replica/holdup_core.h"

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
    int64_t next_ms;   /* the next record's time in the merge */
    int64_t end;       /* its high watermark */
    int64_t asked_ms;  /* the wall time up to which that end is complete */
    bool has_next;     /* a fetched record waits */
    bool is_at_end;    /* it is fetched to its end, and refuses no records */
    bool is_held_up;   /* by a refusal, the store or a lagging mirror */
    enum holdup_cause cause; /* why it is not current */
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
    int64_t sent_ms;    /* of the last fetch that was answered */
    int64_t silent_ms;  /* how long the worker has waited for the next answer */
    int64_t returns_ms; /* producers may be away until then; monotonic */
};

/* How far the writers of the sources have delivered their records. */
struct clock_writers {
    bool are_awaited; /* see pipeline_asks_late() */
    bool has_pipelines;
    /* The last two, because one may come during each long fetch. */
    struct clock_progress latest;
    struct clock_progress before;
    /* Older leaders report no holdups. So after a start of the worker's broker,
     * producers count as away until then; monotonic. */
    int64_t reconnected_ms;
};

/* The last answer for a partition, after a round of fetches. */
struct clock_fetch {
    int64_t sent_ms;   /* of its request; monotonic. 0: there is none */
    int64_t asked_ms;  /* the same as a wall time */
    int64_t now_ms;    /* monotonic */
    int64_t waited_ms; /* for this partition, in that round */
    int64_t offset;    /* of the next record to handle */
    int64_t position;  /* of the next record to fetch */
    int64_t stable_end;
    int64_t high_watermark;
    struct holdup holdup;
};

/* Judges the timestamp of the partition's next record by those that follow it.
 * times: `count` of them, from the next record on; -1 stands for none. */
void clock_judge_next(struct clock_partition *part, const int64_t *times,
                      size_t count, bool is_ordered, int64_t wall_ms);
/* Decides up to which time the partition is current, and what holds it up. */
void clock_note_fetch(struct clock_partition *part,
                      const struct clock_writers *writers,
                      const struct clock_fetch *fetch);
/* The wall time up to which an end is complete, if its leader has named it with
 * this holdup at asked_ms. 0: no such time is known. */
int64_t clock_complete_ms(const struct holdup *holdup, int64_t asked_ms);

/* Returns the time. */
int64_t clock_advance(struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms);
/* The time before which the writers have delivered all, and all is handled.
 * INT64_MAX: no writer is awaited. Zero or less: nothing is safe. */
int64_t clock_find_safe(const struct clock_partition *partitions,
                        int32_t count);
/* The time of the slowest partition that has no record to read, but waits for a
 * transaction, a holdup or more old records. INT64_MAX: there is none. */
int64_t clock_find_stall(const struct clock_partition *partitions,
                         int32_t count);
/* The place of a partition that refuses records, or else of one whose `cause`
 * keeps the clock before due_ms. -1: there is none. */
int32_t clock_find_holdup(const struct clock_partition *partitions,
                          int32_t count, int64_t due_ms);
/* Whether a record with this timestamp belongs to a backlog. */
bool clock_is_old(int64_t time_ms, int64_t wall_ms);

enum { CLOCK_WAIT_MS_MIN = 10, CLOCK_WAIT_MS_MAX = 500 };

/* How long a fetch may wait if the next entry is due then. Only a fetch that
 * begins after that time can move the clock there. */
int clock_wait_ms(int64_t due_ms, int64_t wall_ms);

#endif
