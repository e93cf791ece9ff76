/* records_back.h - the records of a partition, the last one first: for "order
 * by offset desc limit 10", which should not read the log. */
#ifndef SQL_RECORDS_BACK_H
#define SQL_RECORDS_BACK_H

#include "tools/sql/records_scan.h"

struct records_back {
    struct records_row row;
    struct record record;       /* of the row; valid until the next call */
    struct records_range range; /* private from here on */
    struct records_folder *folder;
    int64_t end;   /* what lies behind was given, or is in the list */
    int64_t start; /* records below are not of the list, whatever batch */
    int64_t span;  /* the offsets of a stretch that no file has */
    struct batch_reader batches;
    struct scan_batch *list; /* batches before the last one */
    size_t count;
    size_t capacity;
    uint32_t file;      /* that has them: batches.files */
    struct arena arena; /* of one batch: its records, and ... */
    struct str payload;
    uint32_t *places; /* ... where those begin that are wanted */
    size_t left;      /* of places, not given yet */
};

/* folder: borrowed. range: below the high watermark. */
void records_back_init(struct records_back *back, struct records_folder *folder,
                       const struct records_range *range);
/* Frees what it holds, and closes files. */
void records_back_fini(struct records_back *back);

/* The record before the last one. Errors: as of records_scan_next(). */
MUST_USE enum err records_back_next(struct records_back *back, struct why *why);

#endif
