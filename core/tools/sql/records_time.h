/* records_time.h - when the record at an offset was written.
 *
 * For the column behind_ms of `lag`, which asks this of each partition of each
 * group: the names of a partition's files are kept, and the last answers. */
#ifndef SQL_RECORDS_TIME_H
#define SQL_RECORDS_TIME_H

#include "tools/sql/records.h"

/* Gives the connection the function record_time(topic, partition, offset): the
 * timestamp of the first record at the offset or behind it, in ms; NULL: there
 * is none. Where all records of a batch came within a tenth of a second, the
 * first one's counts for all. options: copied. */
void records_time_register(struct sqlite3 *db,
                           const struct records_options *options);

#endif
