/* log_piece.h - reads the verified batches of a segment that may be damaged.
 * Both ends of a repair use it. Any thread; all calls block. Private to
 * storage/log/.
 */
#ifndef LOG_LOG_PIECE_H
#define LOG_LOG_PIECE_H

#include "storage/log/log_private.h"
#include "storage/log/log_tier.h"

enum { LOG_WALK_SLICE_BYTES = 1 << 20 }; /* a job reads about this much */

struct log_walk {
    struct log *log;
    struct segment *segment;    /* borrowed; NULL: the walk is closed */
    int64_t low;                /* the next batch begins here or above */
    int64_t high;               /* the segment ends here */
    struct scan_batch batch;    /* the last good batch */
    struct segment_damage bad;  /* the last bad bytes ... */
    bool is_unreadable;         /* ... which the disk could not read */
    bool is_new;                /* ... and the damage list did not have */
    struct lazy_handle *handle; /* private from here on; NULL: no file */
    struct scan scan;
};

/* The caller sets log, segment and high. Begins at the batch that holds offset,
 * or somewhat before it, and ends at position limit. Errors: ERR_LIMIT,
 * ERR_DISK.
 */
MUST_USE enum err log_walk_open(struct log_walk *walk, int64_t offset,
                                uint64_t limit, struct why *why);
/* Moves to the next batch. Errors: ERR_NOT_FOUND (the end), ERR_DAMAGED
 * (walk->bad is reported as damage and skipped: call it again). */
MUST_USE enum err log_walk_next(struct log_walk *walk);
/* Another copy contradicts the offsets of walk->batch. Behind bad bytes these
 * are not certain: then it is skipped as walk->bad, and the result is true. */
bool log_walk_reject(struct log_walk *walk);
/* The bytes of walk->batch, valid until the next call.
 * Errors: ERR_DISK (they have changed, or cannot be read any more). */
MUST_USE enum err log_walk_take(struct log_walk *walk, const uint8_t **out,
                                struct why *why);
/* A closed walk is accepted. */
void log_walk_close(struct log_walk *walk);

#endif
