/* permit.h - what a query may do: read.
 *
 * SQLite asks about each thing that a statement would do before it runs
 * (sqlite3_set_authorizer). Only what is known to be harmless is allowed. */
#ifndef SQL_PERMIT_H
#define SQL_PERMIT_H

#include "base/why.h"

struct sqlite3;
struct sqlite3_stmt;

enum { PERMIT_DENIED_BYTES = 160 };

/* Zero allows nothing but reading. */
struct permit {
    bool is_ours;        /* the statement is the engine's own: all is allowed */
    bool for_alert;      /* it may not read texts that quote records */
    bool has_used_rates; /* with for_alert: see sql_has_used_rates() */
    /* What the last refused statement would do: "a query cannot ..."; empty:
     * nothing was refused. */
    char denied[PERMIT_DENIED_BYTES];
};

/* permit: in use while the connection is open. */
void permit_install(struct permit *permit, struct sqlite3 *db);
/* Whether a prepared statement may run: VACUUM is not asked about before. */
bool permit_statement(struct permit *permit, struct sqlite3_stmt *statement);
/* Refuses the tables that quote records, or have sealed keys.
 * Errors: ERR_DENIED. */
enum err permit_table_for_alert(const char *table, struct why *why);
/* After an error: says so if an alert has asked for the table `records`. */
void permit_explain_alert(struct sqlite3 *db, struct why *why);

#endif
