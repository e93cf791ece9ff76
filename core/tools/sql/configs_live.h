/* configs_live.h - the table `effective_configs`.
 *
 * It has some forty rows for each topic, so it is a virtual table: it asks the
 * broker only for the topic and the config that a query names. */
#ifndef SQL_CONFIGS_LIVE_H
#define SQL_CONFIGS_LIVE_H

#include "tools/sql/time_table.h"

struct configs_live;

/* context: borrowed, for its source and its rights. */
struct configs_live *configs_live_open(const struct time_context *context);
/* Creates the table. Errors: ERR_DISK. */
MUST_USE enum err configs_live_register(struct sqlite3 *db,
                                        struct configs_live *live,
                                        struct why *why);
/* Forgets the rows of a query that has ended. live: NULL is accepted. */
void configs_live_forget(struct configs_live *live);
/* After the connection is closed. live: NULL is accepted. */
void configs_live_close(struct configs_live *live);

#endif
