/* jobs.h - verbs that run in a child process: sql, plan and export.
 *
 * They read the broker's files for a caller on another machine, and can take
 * long or need much memory. The child's side is core/job. Its input is one JSON
 * object, which jobs.c writes. Its output is the rows of the answer. */
#ifndef ADMIN_JOBS_H
#define ADMIN_JOBS_H

#include "admin/admin.h"

#define JOB_FLAG "--job" /* the child's only argument */

enum {
    JOBS_MAX = 4, /* at one time */
    JOB_TIMEOUT_MS = 10000,
    JOB_MEMORY_BYTES = 256 << 20,
};

extern const struct admin_verb admin_job_verbs[];

#endif
