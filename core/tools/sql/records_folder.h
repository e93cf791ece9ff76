/* records_folder.h - the files of a partition that a query reads, and the
 * batches in them that a consumer would get. If the partition is tiered, a
 * broker gives the batches that the files lack. */
#ifndef SQL_RECORDS_FOLDER_H
#define SQL_RECORDS_FOLDER_H

#include "base/str.h"
#include "storage/offline/reader.h"
#include "tools/sql/records.h"
#include "tools/sql/records_tiered.h"

/* For batch_reader_damaged(). */
#define RECORDS_MISMATCH "its records are not as its header says"

struct records_folder {
    char *path; /* of the partition */
    struct segment_list segments;
    struct records_aborted aborted;
    struct records_tiered tiered;
};

/* log: says whose files are read. Reads nothing yet. */
void records_folder_init(struct records_folder *folder,
                         const struct records_options *options,
                         const struct partition_range *log, struct str topic,
                         int64_t partition);
void records_folder_fini(struct records_folder *folder);

/* batch_reader_next() without markers, empty batches and aborted transactions.
 * reader: of folder->segments. Errors: as there, and those of
 * records_tiered_load(). */
MUST_USE enum err records_folder_next(struct records_folder *folder,
                                      struct batch_reader *reader,
                                      struct scan_batch *out, struct why *why);

#endif
