/* log_repair.h - repairs an open log, which keeps serving. */
#ifndef MEND_LOG_REPAIR_H
#define MEND_LOG_REPAIR_H

#include "storage/log/log.h"

struct log_repair_job;

/* What an accepted loss hides from committed readers outside its offsets. */
struct log_repair_hidden {
    /* Transactions that were open at the gap, and count as aborted. Only the
     * copy that accepts the loss counts them. */
    uint32_t unknown_outcomes;
    uint32_t commits;    /* later COMMIT markers that became aborts */
    int64_t last_commit; /* the offset of the last such marker */
};

/* Replaces damaged offsets by the batches of ONE other copy:
 *
 * 1. log_repair_begin(); done() follows.
 * 2. While want_from < want_to: ask the copy for [want_from, want_to) and pass
 *    its answer, of any kind, to log_repair_feed(); done() follows. In a
 *    compacted log the wanted range may grow beyond [from, to), at both ends,
 *    so that no deleted key comes back.
 * 3. log_repair_finish(); done() follows when the batches are on disk and
 *    readable. Offsets that the copy lacked stay in the damage list, for a
 *    repair from another copy.
 *
 * The log does not change before step 3. An error ends the repair. A log has
 * one repair at a time. Owner loop; caller's memory, in use until the repair
 * has ended. */
struct log_repair {
    struct log *log;
    int64_t from;
    int64_t to;
    /* Every copy has failed with ERR_DAMAGED: the range is not widened, and a
     * deleted key may come back. */
    bool is_last_resort;
    /* No copy has the range. Nothing is wanted; log_repair_finish() makes it a
     * gap, and keeps the bad bytes in a *.cut file. */
    bool accepts_loss;
    /* In a later turn. Errors: ERR_CORRUPT (a bad CRC, or offsets or epochs
     * that are not this log's), ERR_DAMAGED (the copy lacks a part of the
     * widened range), ERR_BUSY (the copy was compacted meanwhile, or a
     * transaction whose outcome is lost has not ended: begin again),
     * ERR_CANCELLED (this log was cut or closed), ERR_FULL, ERR_LIMIT,
     * ERR_DISK. */
    void (*done)(struct log_repair *repair, enum err err);
    /* Out, valid in done(): */
    int64_t want_from;
    int64_t want_to;
    int64_t repaired_offsets; /* of [from, to), so far */
    uint64_t repaired_bytes;
    struct log_repair_hidden hidden;
    struct why why;
    struct log_repair_job *job; /* private; NULL: the repair has ended */
};

/* Errors (done() is not called): ERR_BUSY (another repair has not ended yet),
 * ERR_OFFSET_OUT_OF_RANGE (no offset of the range is in the log), ERR_CLOSED.
 */
MUST_USE enum err log_repair_begin(struct log_repair *repair);
/* Copies the piece, which begins at want_from. Errors (done() is not called):
 * ERR_CANCELLED (the log was cut or closed since the last done(); the log is
 * not used then, so it may have been freed). */
MUST_USE enum err log_repair_feed(struct log_repair *repair,
                                  const struct log_piece *piece);
/* May be called early, to keep the pieces so far; of a widened range nothing is
 * kept then. Errors: as log_repair_feed(). */
MUST_USE enum err log_repair_finish(struct log_repair *repair);
/* At any time, also after the end. done() is not called any more, and the
 * memory is the caller's at once. */
void log_repair_abandon(struct log_repair *repair);

#endif
