/* job.h - the child process that a broker starts for verbs such as sql, plan
 * and records. server/admin/jobs.h is the broker's side. */
#ifndef JOB_JOB_H
#define JOB_JOB_H

#include "base/args.h"

/* Whether a broker has started this process as a job. */
bool job_is_meant(int argc, char **argv);
/* Reads the input, and writes the rows of the answer. Returns 0 if the answer
 * is complete, even if it reports a mistake; JOB_EXIT_ANSWERED after an error
 * line. groups: the commands of the program. */
int job_main(const struct args_group *groups, size_t count);

/* The same two for the child that takes a sample for `lag_history`. */
bool job_lag_is_meant(int argc, char **argv);
int job_lag_main(void);
/* And for the child that runs the queries of alerts. */
bool job_alerts_is_meant(int argc, char **argv);
int job_alerts_main(void);

#endif
