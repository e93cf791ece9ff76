/* records_tiered.h - the batches of a tiered partition that no file has. A
 * broker gives them in pieces (the verb log.tiered), without markers and
 * aborted transactions. */
#ifndef SQL_RECORDS_TIERED_H
#define SQL_RECORDS_TIERED_H

#include "storage/log/log_estimate.h"
#include "storage/offline/reader.h"
#include "tools/sql/records_aborted.h"

struct records_tiered {
    const struct records_aborted *of; /* names the partition and its broker */
    bool avoids_store;                /* an option, for lag */
    struct log_object object;         /* out: that it has met last instead */
    /* The first offset whose record is as young as the readers' `since`, which
     * is the same for all; -1: not asked yet. */
    int64_t young_from;
};

/* Gives the reader its next piece. If the partition is not tiered, the reader
 * goes on in the files instead.
 * Errors: ERR_LOADING (it avoids the store: reader->from has advanced into
 *         tiered->object), ERR_DISK. */
MUST_USE enum err records_tiered_load(struct records_tiered *tiered,
                                      struct batch_reader *reader,
                                      struct why *why);

#endif
