/* live.h - the live tables of schema/live.sql that have rows of their own. */
#ifndef SQL_LIVE_H
#define SQL_LIVE_H

#include "tools/sql/source.h"

struct filter;
struct sqlite3_stmt;

/* Asks the broker for the tables that the prepared query opens, and for no
 * other; fills them inside the open transaction, whose end empties them.
 * filter: admits each opened table, and fills the stored ones; may be NULL.
 * Errors: those of the source and the filter; ERR_DENIED (see permit.h);
 *         ERR_TOO_LARGE (for the memory), ERR_DISK. */
MUST_USE enum err live_fill(struct sqlite3_stmt *query,
                            const struct sql_source *source,
                            struct filter *filter, bool for_alert,
                            struct why *why);

#endif
