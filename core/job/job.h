/* job.h - the child process that a broker starts for the verbs sql, plan and
 * export. admin/jobs.h is the broker's side. */
#ifndef JOB_JOB_H
#define JOB_JOB_H

#include "base/base.h"

/* Whether a broker has started this process as a job. */
bool job_is_meant(int argc, char **argv);
/* Reads the input, and writes the rows of the answer. Returns 0 if the answer
 * is complete, even if it reports a mistake. */
int job_main(void);

#endif
