/* sql_ask.h - how the SQL engine asks the broker. */
#ifndef CLI_SQL_ASK_H
#define CLI_SQL_ASK_H

#include "tools/sql/source.h"

/* folder: the place of the broker (tools/client/ask.h); borrowed. */
struct sql_source sql_ask_source(char *folder);
/* Whether any answer to this process has said that the tables may be old. */
bool sql_ask_was_stale(void);

#endif
