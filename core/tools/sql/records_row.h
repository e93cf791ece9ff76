/* records_row.h - the range and the rows of a pass over a partition. */
#ifndef SQL_RECORDS_ROW_H
#define SQL_RECORDS_ROW_H

#include "storage/files/scan.h"

/* Which records are wanted; all bounds are inclusive. */
struct records_range {
    int64_t first; /* offsets */
    int64_t last;
    int64_t since; /* timestamps, ms */
    int64_t until;
};

#define RECORDS_RANGE_ALL                                                      \
    ((struct records_range){                                                   \
        .last = INT64_MAX, .since = INT64_MIN, .until = INT64_MAX})

/* Where a record is. */
struct records_row {
    struct scan_batch batch; /* that has it */
    int64_t offset;
};

#endif
