/* sql_ask.h - how the SQL engine asks the broker. */
#ifndef CLI_SQL_ASK_H
#define CLI_SQL_ASK_H

#include "sql/source.h"

/* folder: the place of the broker (admin/ask.h); borrowed by the source. */
struct sql_source sql_ask_source(char *folder);

#endif
