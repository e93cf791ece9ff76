/* records_count.h - the records behind an offset that a read_committed consumer
 * would get.
 *
 *   live_records_from(topic, partition, offset)   their number; NULL: unknown
 *   live_note_lag(topic, partition, offset, lag)  0; see records_count_note()
 *
 * It reads the headers of batches, and each of them about once in a query. The
 * records of a view are fetched with the caller's rights. It never reads the
 * store: there each offset counts as a record, and a view's count is unknown.
 */
#ifndef SQL_RECORDS_COUNT_H
#define SQL_RECORDS_COUNT_H

#include "tools/sql/records.h"

struct records_count;

/* Adds the functions. options: copied. */
struct records_count *records_count_open(struct sqlite3 *db,
                                         const struct records_options *options);
/* Samples the largest lags of the query, unless it has counted records itself.
 * True: one of them has far fewer records than offsets, and the note says so.
 */
bool records_count_note(struct records_count *count, struct why *note);
/* The next query counts anew. */
void records_count_forget(struct records_count *count);
/* After the connection was closed. count: NULL is accepted. */
void records_count_close(struct records_count *count);

#endif
