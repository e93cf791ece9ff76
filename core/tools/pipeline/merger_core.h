/* merger_core.h - merges the partitions of all sources by their timestamps.
 *
 * The next record is the oldest of all partitions, so a backlog needs no more
 * state than it did live. The merge waits for a partition whose next records
 * can be fetched. Only a backlog waits for a partition that is stalled by a
 * transaction, an import or a fault: for a moment, or while the state is large.
 * Such a partition still holds the clock, so no result depends on the order.
 * Pure. */
#ifndef PIPELINE_MERGER_CORE_H
#define PIPELINE_MERGER_CORE_H

#include "base/heap.h"
#include "tools/client/receiver.h"
#include "tools/pipeline/clock_core.h"
#include "tools/pipeline/prefetch_core.h"

enum {
    MERGER_SHARE_BYTES_MAX = 1 << 20,
    MERGER_PATIENCE_MS = 3000, /* with a partition that does not move */
};

/* A partition of a source. */
struct merger_input {
    int32_t source;
    struct receiver_partition *fetched; /* its position is behind the queue */
    struct prefetch queue;
    /* Private. */
    struct heap_node place;
    bool must_fetch; /* before the merge can go on */
    /* Fetches at this position have brought nothing since then; 0: no. */
    int64_t awaited_ms;
    int64_t awaited_position;
};

/* A wait for a stalled partition. Zero: there is none. */
struct merger_patience {
    int64_t awaited_ms; /* the time that the partition must reach */
    int64_t since_ms;
};

/* The caller provides the two arrays, zeroed but for `source` and `fetched`. */
struct merger {
    struct merger_input *inputs;
    struct clock_partition *clocks;
    int32_t count;
    struct clock_writers writers;
    int64_t wall_ms;    /* as the caller has last read it */
    size_t bytes;       /* out: of all queues */
    size_t share_bytes; /* out: of one queue */
    /* Private. */
    struct heap order; /* of the inputs that have records, or must fetch */
    int64_t stall_ms;  /* see clock_find_stall() */
    struct merger_patience patience;
    bool is_patient;
    bool is_tight;
    bool is_held_up;    /* a partition is */
    int64_t fetched_ms; /* the monotonic time after the last fetch */
};

void merger_init(struct merger *merger);
void merger_fini(struct merger *merger);

/* Before a fetch: sets the `end` of each partition. */
void merger_prepare_fetch(struct merger *merger);
/* Queues a fetched record. Returns whether the merge has room for more. */
bool merger_push(struct merger *merger, struct merger_input *input,
                 const struct receiver_record *record);
/* After a fetch. now_ms: by the clock of receiver_partition.asked_ms.
 * waited_ms: how long the fetch took. */
void merger_note_fetch(struct merger *merger, int64_t now_ms,
                       int64_t waited_ms);

/* After the timers: decides how far backlogs may be read until they run again.
 * is_tight: timers must free room before a backlog adds state. */
void merger_begin_round(struct merger *merger, bool is_tight);
/* The partition whose first record is next. NULL: a fetch must come first. */
struct merger_input *merger_next(const struct merger *merger);
/* Moves behind that record. */
void merger_pass(struct merger *merger, struct merger_input *input);
/* Whether it is reading a backlog that needs more fetches. */
bool merger_is_behind(const struct merger *merger);

#endif
