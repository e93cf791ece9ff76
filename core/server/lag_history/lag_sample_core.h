/* lag_sample_core.h - the rows of the table `lag` as bytes.
 *
 *   state    the id of a group, and all its rows at one moment
 *   sample   the time at which the offsets were read, and a state of each group
 *   change   a state with the time of its sample and a checksum, as history.db
 *            stores it and as brokers send it. A state without rows says that
 *            the group has left `lag`
 *
 * The compact format, from feature level 11 on, adds resting rows and the
 * states of enum lag_kind. A resting row has only the group's own values, so it
 * stays the same while its partition gets records.
 *
 * This is a stored format: history.db has its version. */
#ifndef LAG_HISTORY_LAG_SAMPLE_CORE_H
#define LAG_HISTORY_LAG_SAMPLE_CORE_H

#include "wire/reader.h"
#include "wire/writer.h"

#define LAG_NULL INT64_MIN /* SQL's NULL */

enum { LAG_SAMPLE_BYTES_MAX = 32 << 20 }; /* about 2 million rows */

enum lag_kind {
    LAG_GROUP,
    /* Named after a topic, with a mark for each partition that has resting
     * rows. A mark's offset is the start of the log. Its records count from
     * there, and may be negative. */
    LAG_MARKS,
    /* Has no name, and a row for each topic with lag: the sum of the records of
     * all groups, and the oldest unread record. */
    LAG_TOTALS,
    LAG_KINDS,
};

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
    bool is_resting; /* it has only the offset and the time; see the next */
    int64_t values[LAG_VALUES];
};

/* Completes a resting row, by the rules of the view `lag` for a group that
 * reads a topic. mark: the values of its partition's mark; NULL: unknown. */
void lag_row_complete(struct lag_row *row, const int64_t *mark);

/* Both begin a state without rows. */
void lag_state_begin(struct writer *w, struct str group_id);
void lag_state_begin_kind(struct writer *w, enum lag_kind kind,
                          struct str name);
/* Appends a row to that state.
 * before: the state's last row; NULL if it has none. */
void lag_row_write(struct writer *w, const struct lag_row *row,
                   const struct lag_row *before);

/* Reads the rows of a state. All texts are borrowed from it. */
struct lag_rows {
    enum lag_kind kind;
    struct str group_id; /* or the name of another kind */
    struct str key;      /* these two as bytes: the state without its rows */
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
    enum lag_kind kind; /* out of lag_change_read(), like the next */
    struct str group_id;
};

/* Changes may follow each other in one text. */
void lag_change_write(struct writer *w, const struct lag_change *change);
/* False: the bytes are damaged. out: borrows from them. */
MUST_USE bool lag_change_read(struct reader *r, struct lag_change *out);

/* Writes the changes that the samples between two times need. The changes of
 * each state must be in their order. False: the bytes are damaged. */
MUST_USE bool lag_changes_cut(struct str changes, int64_t from_ms,
                              int64_t to_ms, struct writer *out);

/* A run of samples that one broker fetches from another. */
struct lag_copy_span {
    int64_t first_ms;
    int64_t last_ms;
    int64_t every_ms;
};

/* A copy is its format, the spans of one chain, and then their changes. */
struct lag_copy {
    bool is_compact;
    struct lag_copy_span *spans; /* ascending */
    size_t count;
    struct str changes;
};

/* Writes all but the changes, which the caller appends. */
void lag_copy_begin(struct writer *w, const struct lag_copy *copy);
/* False: it is malformed, or has no span. out: borrows from bytes and arena. */
MUST_USE bool lag_copy_read(struct str bytes, struct arena *arena,
                            struct lag_copy *out);

/* The age of the row's first unread record in a sample that repeats the change.
 */
int64_t lag_behind_ms(int64_t unread_at, const struct lag_change *change,
                      int64_t at_ms);

/* The number by which history.db finds the changes of a state. Several states
 * of one kind may share it. */
int64_t lag_state_hash(enum lag_kind kind, struct str name);

#endif
