/* log_job.c - see log_job.h. */
#include "storage/log/log_job.h"

#include "io/loop/cached.h"
#include "io/loop/read_work.h"

bool log_job_try(struct log_job *job)
{
    cached_begin();
    job->run(job);
    return cached_end();
}

static void log_job_run(struct work *work)
{
    struct log_job *job = container_of(work, struct log_job, work);

    job->run(job);
}

static void log_job_done(struct work *work)
{
    struct log_job *job = container_of(work, struct log_job, work);
    struct log *log = job->log;

    job->done(job); /* may free the job */
    log_unpin(log);
}

void log_job_submit(struct log_job *job)
{
    log_pin(job->log);
    job->work = (struct work){.run = log_job_run, .done = log_job_done};
    read_work_submit(&job->work);
}
