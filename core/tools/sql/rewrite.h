/* rewrite.h - changes a query so that SQLite answers what the user asked.
 *
 * Times are numbers, and in SQLite every number is less than every text. So
 * `committed_at < '2020-01-01'` would hold for all rows. SQLite has no hook for
 * comparisons and does not expose its syntax tree. This module reads the query
 * itself, follows the times through its expressions and subqueries, and
 * converts the other operand with a function of time_functions.h:
 *
 *   committed_at < time_number('2020-01-01', 1, 1)
 *
 * It also changes how fields of JSON are read: see rewrite_json.c.
 * A comparison that may be right as it is gets a warning, never an error.
 */
#ifndef SQL_REWRITE_H
#define SQL_REWRITE_H

#include "base/arena.h"
#include "tools/sql/type_watch.h"
#include "tools/sql/records_fields.h"
#include "tools/sql/sql.h"

struct sqlite3;
struct sqlite3_stmt;

struct rewritten {
    struct str text; /* null: the query needs no change */
    /* For each column of the result: it is computed from time columns and is a
     * time itself, as max(committed_at) is. */
    bool *is_time;
    const char *warning; /* the first doubt about the query; empty: none */
    /* The earliest lower limit that the query sets for date() or datetime() of
     * a time column; INT64_MIN: it sets none. */
    int64_t earliest_ms;
    struct type_watch watch;
    struct records_fields fields; /* the hidden columns that text names */
};

/* query: prepared, so its syntax and names are valid. out: in the arena.
 * Errors: ERR_INVALID (a time meets something that cannot be converted);
 *         mistake->at then counts from the start of this query. */
MUST_USE enum err rewrite_query(struct sqlite3_stmt *query, struct arena *arena,
                                struct rewritten *out,
                                struct sql_mistake *mistake);

/* Defines warn_if_unlike() and the collations for rewritten queries.
 * warning: borrowed; gets a text if it is empty. */
void rewrite_register(struct sqlite3 *db, struct why *warning);

#endif
