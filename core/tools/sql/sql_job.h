/* sql_job.h - runs queries as the command line was told to. */
#ifndef CLI_SQL_JOB_H
#define CLI_SQL_JOB_H

#include "tools/sql/sql_out.h"

struct sql_job {
    char *folder; /* the data folder of the broker */
    enum sql_format format;
    enum csv_style csv_style;
    int64_t timeout_ms; /* 0: none */
    int64_t memory_bytes;
    int64_t rows_max;
};

/* Runs the queries, prints their rows, or what is wrong. Gives the exit code.
 * Once in a process: what it bounds stays bounded. */
int sql_job_run(const struct sql_job *job, struct str text);

#endif
