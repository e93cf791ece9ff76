/* log_repair_run.h - writes the new segments of one repair, a slice at a time.
 *
 * It merges the pieces of another copy with the good batches of the segments
 * that they touch. Where both have a batch, the piece wins. Where only this log
 * has one, it stays, except in a widened or stale range: that becomes the
 * other copy's.
 * Bad bytes are left out. If no piece replaces them they go to a *.cut file,
 * and a header with a wrong CRC stands for their offsets.
 *
 * The owner makes a run; then one disk thread at a time has it. Private to
 * storage/log/. */
#ifndef MEND_LOG_REPAIR_RUN_H
#define MEND_LOG_REPAIR_RUN_H

#include "storage/log/compact_core.h"
#include "storage/log/compact_swap.h"
#include "storage/log/log_piece.h"
#include "storage/log/log_repair_txn.h"
#include "storage/producer/producer_state_core.h"

struct repair_range {
    int64_t from;
    int64_t to;
};

/* Bad bytes of an old segment. */
struct repair_cut {
    struct segment *segment;
    struct segment_damage bad;
};

struct repair_run {
    struct log *log;
    struct log_config config;
    struct view_list *list; /* as the run began */
    int64_t end_offset;     /* only segments below it may be replaced */
    int64_t wall_ms;
    /* The earliest last-seen time of repaired producers. It is now if a start
     * missed their batches, since they may still retry; otherwise it is 0. */
    int64_t seen_ms;
    bool is_widened;
    bool accepts_loss;
    struct compact_level own;    /* before the repair */
    struct compact_level source; /* the lowest clean, highest purged end */
    /* Results: */
    struct repair_range *covered; /* by pieces; ascending, apart */
    uint32_t covered_count;
    uint32_t first; /* the old segments are [first, at) of the list */
    uint32_t at;
    struct segment **fresh; /* one reference each */
    uint32_t fresh_count;
    struct producer_state producers; /* of the pieces' batches */
    struct repair_txns txns;
    bool decided; /* compact_swap()'s */
    bool swapped;
    /* Private from here on. */
    struct log_piece piece;
    char *piece_bytes;
    size_t piece_at;
    struct log_walk walk;
    bool has_begun;
    bool has_own;      /* walk.batch is not merged yet */
    int64_t low;       /* the output ends here */
    uint32_t boundary; /* the next old base at which a new segment begins */
    struct compact_writer writer;
    struct repair_cut *cuts;
    uint32_t cut_count;
    uint32_t cut_at;
    struct file *cut_file;
    uint64_t cut_bytes;
    uint64_t slice_bytes;
};

/* Owner loop. No segment of the log may be replaced or removed meanwhile. */
struct repair_run *log_repair_run_open(struct log *log);
/* Removes the new segments, unless the swap has begun or the process is dead.
 */
void log_repair_run_close(struct repair_run *run, bool removes_files);
/* Loads run->own. Errors: ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_repair_run_load(struct repair_run *run, struct why *why);

/* Owner loop. Copies a piece with batches, for log_repair_run_merge(). */
void log_repair_run_feed(struct repair_run *run, const struct log_piece *piece);
/* The next slice of that piece. *done: it was the last one.
 * Errors: ERR_CORRUPT (the piece), ERR_FULL, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_repair_run_merge(struct repair_run *run, bool *done,
                                       struct why *why);
/* After the last piece: the next slice of the rest. When it is done, the new
 * segments are on the disk. Errors: the same. */
MUST_USE enum err log_repair_run_complete(struct repair_run *run, bool *done,
                                          struct why *why);
/* Errors: ERR_FULL, ERR_LIMIT (once run->decided, call it again later); all
 * others are final. */
MUST_USE enum err log_repair_run_swap(struct repair_run *run, struct why *why);

#endif
