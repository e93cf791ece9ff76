/* sql_prompt.h - asks for queries on a terminal, or reads them from a pipe. */
#ifndef CLI_SQL_PROMPT_H
#define CLI_SQL_PROMPT_H

#include "tools/sql/sql_job.h"

/* Until the input ends. Gives the exit code. */
int sql_prompt_run(const struct sql_job *job);

#endif
