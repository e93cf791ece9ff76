/* group_measure.h - adds up this broker's partitions for each group and topic,
 * for /metrics and the history.
 *
 * Pairs come in the order of lag_order.h. So if the reads of timestamps run
 * out, only the least recently used groups lack theirs. A read that needs the
 * disk goes to a reader thread. */
#ifndef METRICS_GROUP_MEASURE_H
#define METRICS_GROUP_MEASURE_H

#include "coordinator/group/lag_order.h"
#include "server/metrics/history_report_core.h"

struct group_pair {
    /* Its values are those of the settled partitions that this broker leads. */
    struct history_report_line line;
    /* Of all partitions that this broker leads. */
    int64_t records;
    int64_t most_records; /* the largest lag of one of them */
    int64_t lost;         /* the part of `records` that was deleted */
    bool has_unsettled;   /* a new leader may not know the high watermark yet */
    bool has_leaderless;  /* no broker leads some partition of the pair */
};

/* Caller's memory, in use until group_measure_end(). */
struct group_measure {
    /* Gets a pair, which is valid until it returns. False: no more are wanted.
     */
    bool (*take)(struct group_measure *measure, const struct group_pair *pair);
    /* The wait is over, and the next turn is due. */
    void (*resume)(struct group_measure *measure);

    struct arena *arena; /* private from here on */
    struct lag_walk walk;
    struct lag_order order;
    struct group_pair pair; /* being added up */
    int32_t reads_left;     /* of batches, for their timestamps */
    int64_t read_bytes_left;
    struct measure_read *read; /* at a reader thread; NULL: none */
};

enum group_measure_state {
    GROUP_MEASURE_GOES_ON, /* in a later turn */
    GROUP_MEASURE_WAITS,   /* for resume() */
    GROUP_MEASURE_IS_DONE,
};

/* arena: borrowed until the end. */
void group_measure_begin(struct group_measure *measure,
                         const struct controller *controller,
                         const struct replicas *replicas, struct arena *arena);
/* Does the work of one turn of the control loop. */
enum group_measure_state group_measure_turn(struct group_measure *measure);
/* Reads no more timestamps, so further ages are unknown. If it waits for a
 * read, it gives that up and calls resume(). */
void group_measure_stop_reads(struct group_measure *measure);
/* Frees its memory, at any time; also if it has not begun. */
void group_measure_end(struct group_measure *measure);

#endif
