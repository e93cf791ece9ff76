/* sql_dot.h - the commands beside queries: .tables, .schema, .help. */
#ifndef CLI_SQL_DOT_H
#define CLI_SQL_DOT_H

#include "base/str.h"

/* line: begins with a dot. Prints to stdout, or on stderr what is wrong. Gives
 * the exit code. */
int sql_dot_run(struct str line);

#endif
