/* sql.h - SQL over what a broker stores and over what it does now.
 *
 * The engine is SQLite in the process of whoever asks, never in the broker: a
 * query cannot end, block or bloat it. Stored tables are those of
 * data/meta.db, opened read-only. Live tables are filled by a struct sql_source
 * when a query opens them. A query reads, and can do nothing else.
 *
 * With a remote source, the same calls make the broker run the queries in a
 * child process, with the caller's rights and the broker's limits.
 *
 * Time is not bounded here: the caller ends a query with sql_interrupt(), or
 * with its process. One thread. */
#ifndef SQL_SQL_H
#define SQL_SQL_H

#include "server/admin/sql_warning.h"
#include "tools/sql/source.h"

struct sql;
struct sql_viewer;

struct sql_options {
    const struct sql_source *source; /* borrowed until sql_close() */
    /* How much memory a query may take. Of this whole process: the smallest
     * bound of all engines counts. */
    int64_t memory_bytes;
    const struct sql_viewer *viewer; /* borrowed; NULL: all rows are shown */
    /* A JSON object for params.h; borrowed. Null: parameters are NULL. */
    struct str params;
    bool for_alert; /* queries cannot read the contents of records */
    /* Only for a remote source. 0: the broker's limit; no limit of rows. */
    int64_t timeout_ms;
    int64_t rows_max; /* the sink gets one more, so that it can tell */
};

enum sql_kind { SQL_NULL, SQL_WHOLE, SQL_REAL, SQL_TEXT, SQL_BYTES };

struct sql_value {
    enum sql_kind kind;
    int64_t whole;    /* of SQL_WHOLE */
    double real;      /* of SQL_REAL */
    struct str bytes; /* of SQL_TEXT and SQL_BYTES; else null */
    bool is_time;     /* computed from time columns, as by max(committed_at) */
};

/* Gets the rows; what it is given is valid until it returns. */
struct sql_sink {
    /* Before the rows of each query. */
    void (*columns)(void *arg, const struct str *names, size_t count);
    /* False: no more rows are wanted. */
    bool (*row)(void *arg, const struct sql_value *values, size_t count);
    void *arg;
    /* After the rows of a query: once for each warning. NULL is accepted. */
    void (*warn)(enum sql_warning kind, const char *text);
};

/* A sink's warn for commands: prints the warning to stderr. */
void sql_print_warning(enum sql_warning kind, const char *text);

/* What is wrong with a query, and where. */
struct sql_mistake {
    struct why why;
    size_t at; /* the byte of the text; SIZE_MAX: no certain place */
};

/* Errors: ERR_CLOSED (no broker runs with this folder), ERR_DISK. */
MUST_USE enum err sql_open(const struct sql_options *options, struct sql **out,
                           struct why *why);
/* sql: NULL is accepted. */
void sql_close(struct sql *sql);

/* Runs the queries of the text, with ";" between them, up to the first that
 * fails. Each sees all that the broker had applied when it began, and live
 * rows that are younger than the stored ones.
 * Errors: ERR_INVALID (not SQL, or an unknown name), ERR_DENIED (it would do
 *         more than read), ERR_TOO_LARGE (for the memory), ERR_CANCELLED, and
 * those of the source. */
MUST_USE enum err sql_run(struct sql *sql, struct str text,
                          const struct sql_sink *sink,
                          struct sql_mistake *mistake);

/* Gives the warnings that the running query has so far. */
void sql_warn(const struct sql *sql,
              void (*warn)(enum sql_warning kind, const char *text));
/* In a sink's columns: makes the query fail with ERR_CANCELLED if it still runs
 * at this time of client_now_ms(). 0: never. */
void sql_set_deadline(struct sql *sql, int64_t deadline_ms);
/* With for_alert: whether the last text has read rates, or other values that
 * brokers measure over time and lose at a failover. */
bool sql_has_used_rates(const struct sql *sql);
/* The sources of the functions live_*() and record_time(), for a caller that
 * reads them between two queries. Not for a remote source. */
struct partition_live *sql_partitions(const struct sql *sql);
struct records_times *sql_record_times(const struct sql *sql);
/* Whether a broker runs the queries, and bounds them. */
bool sql_is_remote(const struct sql *sql);
/* Makes the query that runs fail with ERR_CANCELLED, soon. From a signal's
 * handler or another thread, too. */
void sql_interrupt(struct sql *sql);

/* Whether the text ends inside a query, which the next line may go on with.
 * After a ";" it does not. */
bool sql_is_unfinished(struct str text);
/* Whether only blanks and comments follow the last ";", or the start. */
bool sql_is_terminated(struct str text);

/* Whether a column of this name holds times: at, timestamp, or NAME_at. */
bool sql_is_time_name(struct str name);

#endif
