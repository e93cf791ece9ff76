/* lag_sample_core.h - the rows of the table `lag` as bytes.
 *
 *   state    the id of a group, and all its rows at one moment
 *   sample   the time at which the offsets were read, and a state of each group
 *   change   a state with the time of its sample and a checksum, as history.db
 *            stores it and as brokers send it. A state without rows says that
 *            the group has left `lag`
 *
 * A change needs no other change to be read. This is a stored format:
 * history.db has its version. */
#ifndef LAG_HISTORY_LAG_SAMPLE_CORE_H
#define LAG_HISTORY_LAG_SAMPLE_CORE_H

#include "wire/reader.h"
#include "wire/writer.h"

#define LAG_NULL INT64_MIN /* SQL's NULL */

enum { LAG_SAMPLE_BYTES_MAX = 8 << 20 }; /* about 500,000 rows */

enum lag_value {
    LAG_OFFSET,
    LAG_END_OFFSET,
    LAG_RECORDS,
    LAG_LOST,
    /* The time of the first unread record; 0: there is none. Unlike behind_ms,
     * it stays the same while a group is stuck. */
    LAG_UNREAD_AT,
    LAG_VALUES,
};

struct lag_row {
    struct str topic;
    int64_t topic_created_at; /* tells a topic from a later one of its name */
    int32_t partition;
    int64_t values[LAG_VALUES];
};

void lag_state_begin(struct writer *w, struct str group_id);
/* Appends a row to that state.
 * before: the state's last row; NULL if it has none. */
void lag_row_write(struct writer *w, const struct lag_row *row,
                   const struct lag_row *before);

/* Reads the rows of a state. All texts are borrowed from it. */
struct lag_rows {
    struct str group_id;
    struct lag_row row;
    struct reader reader; /* private */
};

struct lag_rows lag_rows_of(struct str state);
/* False: there are no more rows, or the state is malformed. */
MUST_USE bool lag_rows_next(struct lag_rows *rows);

struct lag_change {
    int64_t at_ms;
    int64_t taken_ms; /* when the offsets were read; at most at_ms */
    struct str state;
    struct str group_id; /* out of lag_change_read(): the state's */
};

/* Changes may follow each other in one text. */
void lag_change_write(struct writer *w, const struct lag_change *change);
/* False: the bytes are damaged. out: borrows from them. */
MUST_USE bool lag_change_read(struct reader *r, struct lag_change *out);

/* The age of the row's first unread record in a sample that repeats the change.
 */
int64_t lag_behind_ms(int64_t unread_at, const struct lag_change *change,
                      int64_t at_ms);

/* The number by which history.db finds the changes of a group. Several groups
 * may share it. */
int64_t lag_group_hash(struct str group_id);

#endif
