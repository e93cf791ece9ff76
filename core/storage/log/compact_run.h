/* compact_run.h - one compaction of a log: reads closed segments and writes new
 * ones, a slice at a time.
 *
 * 1. compact_run_map() notes the latest offset of each key of the dirty part.
 * 2. For each group of segments, the oldest first: compact_run_copy() writes
 *    the records that stay to a new segment, and syncs it. A group grows as
 * long as the new segment has room.
 * 3. compact_run_swap() gives that the place of the group.
 *
 * Of a batch that loses all records the header stays where it is the last of
 * its group, or its producer's last committed one: the new segment ends where
 * the old ones did, and a producer's sequence can be read from the log.
 * Such a header keeps the marker of its transaction in the log. A marker leaves
 * no header: the last one of a group stays whole.
 *
 * The owner of the log makes a run and frees it; in between a disk thread has
 * it. Slices are small, for they share the disk threads with syncs. Private to
 * storage/log/. */
#ifndef LOG_COMPACT_RUN_H
#define LOG_COMPACT_RUN_H

#include "storage/log/compact_batch_core.h"
#include "storage/log/compact_core.h"
#include "storage/log/compact_swap.h"
#include "storage/log/log_private.h"
#include "storage/producer/producer_state_core.h"

struct compact_run {
    struct log *log; /* borrowed */
    struct compact_rules rules;
    struct producer_state producers; /* as the run began */
    struct segment **segments;       /* one reference each; NULL: given up */
    struct compact_segment *sizes;   /* of the same */
    uint32_t count;
    uint32_t released;     /* of these, from the first on */
    uint32_t first;        /* of the group at hand ... */
    uint32_t group;        /* ... and how many are in it so far */
    int64_t end_offset;    /* of the last segment */
    int64_t segment_bytes; /* the log's config, as the run began */
    int64_t segment_index_bytes;
    int64_t reserve_bytes;
    /* The batch that is read: */
    uint32_t at;                /* in segments */
    struct lazy_handle *handle; /* of that segment; NULL: not open */
    struct scan scan;
    int64_t low; /* the lowest offset that may come */
    struct scan_batch batch;
    uint8_t *bytes;
    size_t capacity;
    struct arena arena;
    /* The aborted transactions of [aborted_from, aborted_to), by producer: */
    struct aborted_list aborted;
    int64_t aborted_from;
    int64_t aborted_to;
    /* The new segment: */
    struct segment *fresh; /* NULL: none */
    struct compact_writer writer;
    int64_t purged_end;       /* tombstones below it were left out; 0: none */
    struct batch_header tail; /* the last batch that was left out ... */
    bool has_tail;            /* ... since one was written */
    uint8_t *tail_marker;     /* its bytes, if it is a marker */
    bool changed;             /* the group is not as it was */
    bool decided;             /* compact_swap()'s */
    bool swapped;
};

/* Takes the segments, count of them, from the log's first on, with a reference
 * on each; from: where the dirty part begins. */
struct compact_run *compact_run_open(struct log *log, uint32_t count,
                                     const struct compact_segment *sizes,
                                     int64_t from, int64_t wall_ms);
/* Any thread. Removes a new segment that has not taken its place. */
void compact_run_close(struct compact_run *run, bool removes_files);

/* The next slice. *done: it was the last one.
 * Errors: ERR_DAMAGED (a batch cannot be read: the log is not to be compacted),
 *         ERR_TOO_LARGE (the new segment would be), ERR_FULL, ERR_LIMIT,
 *         ERR_DISK. */
MUST_USE enum err compact_run_map(struct compact_run *run, bool *done,
                                  struct why *why);
/* Begins the next group, if none is at hand. Nothing is to be swapped unless
 * run->fresh is there at the end. Errors: the same. */
MUST_USE enum err compact_run_copy(struct compact_run *run, bool *done,
                                   struct why *why);
/* Errors: ERR_FULL, ERR_LIMIT (call it again later, once run->decided), all
 * else is final. */
MUST_USE enum err compact_run_swap(struct compact_run *run, struct why *why);
/* Whether another group is to be compacted; the one at hand is done with. */
bool compact_run_next(struct compact_run *run);

#endif
