/* history_live.h - the table `history`, and a function for one of its series:
 *
 *   live_history(metric, topic, group_id)   a JSON object of times and values
 *
 * A query asks the broker once for each series that its conditions leave. */
#ifndef SQL_HISTORY_LIVE_H
#define SQL_HISTORY_LIVE_H

#include "tools/sql/time_table.h"

struct history_live;

/* context: borrowed until the end. */
struct history_live *history_live_open(struct time_context *context);
/* Errors: those of time_table_register(). */
MUST_USE enum err history_live_register(struct sqlite3 *db,
                                        struct history_live *live,
                                        struct why *why);
/* The next call asks the broker anew. live: NULL is accepted. */
void history_live_forget(struct history_live *live);
/* After the connection was closed. live: NULL is accepted. */
void history_live_close(struct history_live *live);

#endif
