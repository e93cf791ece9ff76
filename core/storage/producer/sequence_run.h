/* sequence_run.h - consecutive sequences of one producer epoch, all of which
 * are stored. Sequences wrap from INT32_MAX to 0. Pure. */
#ifndef LOG_SEQUENCE_RUN_H
#define LOG_SEQUENCE_RUN_H

#include "wire/batch.h"

enum {
    /* A longer run loses its oldest sequences, so it never reaches those that
     * the producer uses again after a wrap. */
    SEQUENCE_RUN_MAX = 1 << 28,
    SEQUENCE_HALF = 1 << 30, /* a sequence less far ahead is a later one */
};

/* Zero is the empty run. */
struct sequence_run {
    int32_t first;
    int32_t count;
};

static inline int64_t sequence_distance(int32_t from, int32_t to)
{
    return ((uint32_t)to - (uint32_t)from) & INT32_MAX;
}

static inline bool sequence_run_is_valid(struct sequence_run run)
{
    return run.first >= 0 && run.count >= 0 && run.count <= SEQUENCE_RUN_MAX;
}

/* Whether the run has all sequences of a batch. */
static inline bool sequence_run_has(struct sequence_run run, int32_t first,
                                    int64_t count)
{
    return first >= 0 && count > 0 &&
           sequence_distance(run.first, first) + count <= run.count;
}

/* Joins two runs that touch. If there is a gap, the later run remains. */
static inline void sequence_run_add(struct sequence_run *run, int32_t first,
                                    int64_t count)
{
    int64_t ahead = sequence_distance(run->first, first);
    int64_t behind = sequence_distance(first, run->first);

    if (first < 0 || count <= 0) {
        return;
    }
    if (run->count > 0 && ahead <= run->count) {
        first = run->first;
        count = MAX(ahead + count, (int64_t)run->count);
    } else if (run->count > 0 && behind <= count) {
        count = MAX(behind + run->count, count);
    } else if (run->count > 0 && ahead >= SEQUENCE_HALF) {
        return;
    }
    run->count = (int32_t)MIN(count, (int64_t)SEQUENCE_RUN_MAX);
    run->first = (int32_t)((first + count - run->count) & INT32_MAX);
}

#endif
