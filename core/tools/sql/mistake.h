/* mistake.h - says what is wrong with a query, where, and what would be right.
 */
#ifndef SQL_MISTAKE_H
#define SQL_MISTAKE_H

#include "tools/sql/permit.h"
#include "tools/sql/partition_live.h"
#include "tools/sql/sql.h"

/* Ends a message about memory. A job replaces it at the broker's limit. */
#define MISTAKE_MEMORY_REMEDY "; --memory allows more"
#define MISTAKE_MEMORY                                                         \
    "the query needs more memory than it may use" MISTAKE_MEMORY_REMEDY

/* Explains the last error of the connection.
 * text: all queries. at: where the one that failed begins in it.
 * denied: of struct permit; empty: nothing was refused. */
enum err mistake_explain(struct sqlite3 *db, struct str text, size_t at,
                         const char *denied, struct sql_mistake *mistake);
/* After mistake_explain(): replaces the text if the query has taken a topic for
 * a table. */
void mistake_explain_topic(struct sqlite3 *db,
                           struct partition_live *partitions, struct str text,
                           struct sql_mistake *mistake);

#endif
