/* time_table.h - SQLite's side of the virtual tables `history` and
 * `lag_history`.
 *
 * Their first column is `at`, and columns of names follow it. A scan learns the
 * period and the names that the query asks for. So it reads no other rows, and
 * it can warn if it does not cover that period. SQLite checks all conditions
 * again. */
#ifndef SQL_TIME_TABLE_H
#define SQL_TIME_TABLE_H

#include "server/admin/sql_warning.h"
#include "tools/sql/source.h"

struct filter;
struct permit;
struct sql_viewer;
struct sqlite3;
struct sqlite3_context;

enum { TIME_NAMES_MAX = 3 };

/* A query gives the first warning of each of these. */
enum time_warning {
    TIME_BEGINS_LATER,
    TIME_HAS_GAP,
    TIME_HAS_NO_SAMPLE,
    TIME_LAG_IS_UNKNOWN,
    TIME_IS_NOT_IN_MEMORY,
    TIME_MEMORY_BEGINS_LATER,
    TIME_PERIOD_IS_FUTURE,
    TIME_WARNINGS,
};

enum sql_warning time_warning_kind(enum time_warning warning);

enum { TIME_CLOCKS_DIFFER_MS = 60000 }; /* a later time is the future */

#define TIME_IS_FUTURE                                                         \
    "is in the future; a time is UTC unless it has a zone, such as +01:00"

/* The engine's, and borrowed by its tables. */
struct time_context {
    const struct sql_source *source;
    const struct sql_viewer *viewer; /* NULL: all rows are shown */
    struct filter *filter;           /* NULL: there is no viewer */
    struct permit *permit;
    int64_t now_ms;                     /* when the query began */
    int64_t earliest_ms;                /* as in struct rewritten */
    struct why warnings[TIME_WARNINGS]; /* empty: none */
};

void time_warn(struct time_context *context, enum time_warning kind,
               const char *format, ...) PRINTF_LIKE(3, 4);

struct time_scope {
    int64_t from_ms; /* INT64_MIN: the query has no lower bound */
    int64_t to_ms;   /* inclusive; never after the query's start */
    /* The table must reach back so far: from_ms, or else the query's earliest
     * day. INT64_MIN: it names none. */
    int64_t needed_ms;
    struct str names[TIME_NAMES_MAX]; /* by column; null: any */
    bool is_backward;
};

struct time_table {
    const char *name;
    const char *declaration; /* "create table ..." */
    int names_count;
    /* Rows come by `at` in either direction, and within a time ascending by so
     * many of the following columns. -1: in no order. */
    int sorted_count;
    size_t scan_bytes; /* a scan begins as so many zeros */
    /* May be called again on one scan. scope: valid until the next call. */
    enum err (*begin)(void *scan, void *arg, const struct time_scope *scope,
                      struct why *why);
    /* Moves to the first or the next row. ERR_NOT_FOUND: there is none. */
    enum err (*next)(void *scan, struct why *why);
    void (*column)(void *scan, int column, struct sqlite3_context *result);
    int64_t (*row_id)(const void *scan); /* NULL: it has a primary key */
    void (*fini)(void *scan);            /* may be NULL */
};

/* Creates the table. All arguments are borrowed until the connection is closed.
 * Errors: ERR_DISK. */
MUST_USE enum err time_table_register(struct sqlite3 *db,
                                      const struct time_table *type,
                                      struct time_context *context, void *arg,
                                      struct why *why);

#endif
