/* records_tiered.h - the batches of a tiered partition that no file has. A
 * broker gives them in pieces (the verb log.tiered), without markers and
 * aborted transactions. */
#ifndef SQL_RECORDS_TIERED_H
#define SQL_RECORDS_TIERED_H

#include "storage/log/log_estimate.h"
#include "tools/sql/records_folder.h"

/* Gives the reader its next piece. If the partition is not tiered, the reader
 * goes on in the files instead.
 * Errors: ERR_LOADING (the folder avoids the store: reader->from has advanced
 *         into folder->object), ERR_DISK. */
MUST_USE enum err records_tiered_load(struct records_folder *folder,
                                      struct batch_reader *reader,
                                      struct why *why);

#endif
