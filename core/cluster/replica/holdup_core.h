/* holdup_core.h - whether the records of a partition are held up on their way
 * to its readers, and why.
 *
 * A partition that is read to its end may be quiet, or its producers may be
 * waiting. Only its leader can tell. It tells the workers of pipelines, whose
 * clock then waits (tools/pipeline/clock_core.h). Pure; any thread. */
#ifndef REPLICA_HOLDUP_CORE_H
#define REPLICA_HOLDUP_CORE_H

#include "base/base.h"

enum {
    /* A batch that waits so long also holds up its producer's later records. */
    HOLDUP_STALL_MS = 5000,
    /* Producers need so long to send their records again after a refusal.
     * librdkafka tries to connect at least every 10 s. */
    HOLDUP_RETRY_MS = 15000,
};

/* The numbers travel between brokers. */
enum holdup_cause {
    HOLDUP_NONE,
    /* Delays: the records will come in their order. */
    HOLDUP_UNCOMMITTED,
    HOLDUP_MIRROR,
    HOLDUP_BARRIER,
    HOLDUP_TRANSACTION,
    HOLDUP_STORE, /* of one Fetch; our other clients are told this too */
    HOLDUP_FAILURE, /* of one Fetch; only our commands are told this */
    /* Refusals: each producer will send its old records at its own time. */
    HOLDUP_NEW_LEADER = 16,
    HOLDUP_NO_LEADER,
    HOLDUP_REPLICAS,
    HOLDUP_STALL,
    HOLDUP_DISK,
    HOLDUP_LANE,
    HOLDUP_PLUGIN,
    HOLDUP_MEMORY,
};

static inline bool holdup_is_refusal(enum holdup_cause cause)
{
    return cause >= HOLDUP_NEW_LEADER;
}

/* Zero: nothing is held up. */
struct holdup {
    enum holdup_cause cause;
    int64_t behind_ms; /* of a delay: all older records are readable */
    /* The offsets that were written from the last refusal until HOLDUP_RETRY_MS
     * after it. Their timestamps are in no order. */
    int64_t retried_from;
    int64_t retried_end;
};

/* The leader's knowledge. Times are monotonic; 0 stands for never. */
struct holdup_facts {
    bool lacks_replicas;
    enum holdup_cause refusal; /* the last one */
    int64_t refused_ms;
    int64_t uncommitted_ms; /* since when the high watermark is awaited */
    bool is_copy;           /* of a mirror, and not promoted */
    int64_t copied_ms;      /* the copy has all that its source had then */
    bool is_at_barrier;
};

/* Leaves the retried offsets at zero. */
struct holdup holdup_judge(const struct holdup_facts *facts, int64_t now_ms);

/* The words that follow the partition's name in a message. */
const char *holdup_text(enum holdup_cause cause);
const char *holdup_remedy(enum holdup_cause cause);

#endif
