/* segment_aborts.h - the .txnindex of a segment. A segment without aborts has
 * neither a file nor memory for it.
 *
 * One thread changes it; a lock lets any other thread search. log_txn.h has the
 * calls for compaction and repair. */
#ifndef LOG_SEGMENT_ABORTS_H
#define LOG_SEGMENT_ABORTS_H

#include "storage/producer/abort_index.h"
#include "storage/producer/txn_index.h"
#include "storage/log/segment.h"

struct segment_aborts_summary {
    int64_t end;  /* behind the last abort's marker; 0: it has none */
    uint32_t crc; /* of the entries */
    /* Aborts of records from here on may be missing, because the index was made
     * from damaged batches. INT64_MAX: it is complete. */
    int64_t doubt_from;
    bool is_damaged; /* the file differs from what memory says of it */
};

/* Any thread. */
struct segment_aborts_summary
segment_aborts_summary(const struct segment *segment);

/* Takes the file's entries whose markers are below `end`, and cuts the rest
 * off. Before readers know the segment. Errors: ERR_LIMIT, ERR_DISK. */
MUST_USE enum err segment_aborts_load(struct segment *segment, int64_t end,
                                      struct why *why);
/* `to` gets the entries of `from`, whose file has the name of its own. */
void segment_aborts_copy(struct segment *to, struct segment *from);
/* Writes the entries that only memory has. Errors: ERR_FULL, ERR_LIMIT (both:
 * the next call tries again), ERR_DISK. */
MUST_USE enum err segment_aborts_write(struct segment *segment,
                                       struct why *why);
/* Any thread. */
MUST_USE enum err segment_aborts_sync(struct segment *segment, struct why *why);
/* Lowers doubt_from. */
void segment_aborts_doubt(struct segment *segment, int64_t offset);
/* Any thread. Sets is_damaged. */
void segment_aborts_report(struct segment *segment);
/* Any thread. Errors: ERR_DAMAGED (see the summary), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err segment_aborts_search(struct segment *segment,
                                        struct abort_search *search,
                                        struct why *why);

struct txn_ledger;

/* Any thread. Notes a batch at this position; reads `batch` only if it is a
 * marker. Returns whether it aborts a transaction. ledger: may be NULL. */
bool log_txn_note(struct txn_ledger *ledger, const struct batch_header *h,
                  const void *batch, uint64_t position,
                  struct aborted_txn *aborted);

/* For segment.c. The file; NULL: the segment has no aborts. */
struct lazy_file *segment_aborts_file(const struct segment *segment);
void segment_aborts_free(struct segment *segment);

#endif
