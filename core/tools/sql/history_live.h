/* history_live.h - the SQL function behind the table `history`.
 *
 *   live_history(metric, topic, group_id)   a JSON object of times and values
 *
 * It asks the broker once in a query for each series. The view calls it only
 * for the series that the query's conditions leave. */
#ifndef SQL_HISTORY_LIVE_H
#define SQL_HISTORY_LIVE_H

#include "tools/sql/source.h"

struct sqlite3;
struct history_live;

/* Adds the function. source: borrowed until the end. */
struct history_live *history_live_open(struct sqlite3 *db,
                                       const struct sql_source *source);
/* The next call asks the broker anew. */
void history_live_forget(struct history_live *live);
/* After the connection was closed. live: NULL is accepted. */
void history_live_close(struct history_live *live);

#endif
