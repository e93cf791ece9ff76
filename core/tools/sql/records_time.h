/* records_time.h - when the record at an offset was written.
 *
 * For the column behind_ms of `lag`, which asks this of each partition of each
 * group: the names of a partition's files are kept, and the timestamps of each
 * batch that was read. */
#ifndef SQL_RECORDS_TIME_H
#define SQL_RECORDS_TIME_H

#include "tools/sql/records.h"

struct records_times;

/* Gives the connection the function record_time(topic, partition, offset): the
 * timestamp of the first record at the offset or behind it, in ms; NULL: there
 * is none. Where all records of a batch came within a tenth of a second, the
 * first one's counts for all. So it does for any batch once the query has
 * unpacked 256 MiB. live_unread_at() is the same for lag: it estimates the
 * times of records in the store, which it never reads. options: copied. The
 * connection owns the result. */
struct records_times *
records_time_register(struct sqlite3 *db,
                      const struct records_options *options);
/* live_unread_at(), without the limit. timestamp_ms: -1 for NULL.
 * Errors: those of partition_live_range() and batch_reader_take(). */
MUST_USE enum err records_time_find(struct records_times *times,
                                    struct str topic, int64_t partition,
                                    int64_t offset, int64_t *timestamp_ms,
                                    struct why *why);
/* Ends a query. */
void records_time_forget(struct records_times *times);
/* The same, but keeps the timestamps for a query that follows at once. */
void records_time_keep(struct records_times *times);

#endif
