/* records_scan.h - the records of a partition, one after another.
 *
 * A row costs what is asked of it: while only offsets matter, headers of
 * batches are read and nothing else. */
#ifndef SQL_RECORDS_SCAN_H
#define SQL_RECORDS_SCAN_H

#include "tools/sql/records_folder.h"
#include "tools/sql/records_row.h"

struct records_scan {
    struct records_row row;
    struct records_range range; /* private from here on */
    struct records_folder *folder;
    struct batch_reader batches;
    struct arena arena; /* of the batch's records, unpacked */
    struct record_iter iter;
    struct record record; /* the last one that iter gave */
    int64_t end;          /* behind the last offset of the batch */
    int64_t read;         /* the offset of record; -1: none was read yet */
    bool is_counted; /* the batch has a record at each offset, all wanted */
    bool is_loaded;
};

/* folder: borrowed. range: below the high watermark. */
void records_scan_init(struct records_scan *scan, struct records_folder *folder,
                       const struct records_range *range);
/* Frees what it holds, and closes files. */
void records_scan_fini(struct records_scan *scan);

/* The next record of the range. Errors: ERR_NOT_FOUND (the end), and those of
 * batch_reader_next(). */
MUST_USE enum err records_scan_next(struct records_scan *scan, struct why *why);
/* The record itself, valid until the next call. Errors: as there. */
MUST_USE enum err records_scan_read(struct records_scan *scan,
                                    const struct record **out, struct why *why);

#endif
