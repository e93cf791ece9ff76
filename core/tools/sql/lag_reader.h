/* lag_reader.h - reads the samples of `lag_history` from the brokers.
 *
 * The asked broker's samples come first. The other brokers are asked only if it
 * lacks some, so a query does not wait for them without need. A scan has one
 * chain in memory, and warns when it passes a gap. */
#ifndef SQL_LAG_READER_H
#define SQL_LAG_READER_H

#include "tools/sql/lag_chain.h"
#include "tools/sql/time_table.h"

struct lag_reader;

/* context: borrowed until the end. */
struct lag_reader *lag_reader_open(struct time_context *context);
struct time_context *lag_reader_context(const struct lag_reader *reader);
/* The next scan asks the brokers anew. reader: NULL is accepted. */
void lag_reader_forget(struct lag_reader *reader);
void lag_reader_close(struct lag_reader *reader);

/* Zero before the first lag_scan_begin(). */
struct lag_scan {
    int64_t at_ms;    /* of the current sample */
    int64_t every_ms; /* of its period */
    /* The wanted groups that the viewer may see, sorted by id. */
    struct lag_group *groups;
    size_t groups_count;
    size_t loads;  /* changes whenever `groups` gets other members */
    bool is_quiet; /* the caller sets it if gaps need no warning */
    /* The caller sets it if one state with the totals of all groups will do. */
    bool takes_totals;

    struct lag_reader *reader; /* private from here on */
    struct time_scope scope;
    int64_t next_ms; /* where the search for the next sample begins */
    bool has_samples;
    struct lag_loaded loaded;
};

/* The first name of the scope selects a group, and is borrowed.
 * Errors: those of the source. */
MUST_USE enum err lag_scan_begin(struct lag_scan *scan,
                                 struct lag_reader *reader,
                                 const struct time_scope *scope,
                                 struct why *why);
/* Moves to the next sample. Errors: ERR_NOT_FOUND (there is none), and those of
 * the source. */
MUST_USE enum err lag_scan_next(struct lag_scan *scan, struct why *why);
/* The group's rows in the current sample; NULL: it had none. */
const struct lag_change *lag_scan_state(const struct lag_scan *scan,
                                        struct lag_group *group);
/* lag_rows_next() for that state. out: whole, also if the stored row rests. */
MUST_USE bool lag_scan_next_row(struct lag_scan *scan, struct lag_rows *rows,
                                struct lag_row *out);
void lag_scan_fini(struct lag_scan *scan);

/* The time of the last sample up to this one.
 * Errors: ERR_INVALID (the time lies in a gap), and those of the source. */
MUST_USE enum err lag_reader_find_sample(struct lag_reader *reader,
                                         int64_t *at_ms, struct why *why);

#endif
