/* log_job.c - see log_job.h. */
#include "storage/log/log_job.h"

#include "io/loop/cached.h"
#include "io/loop/loop.h"
#include "io/loop/read_work.h"
#include "storage/log/log_private.h"

/* Clients give a request 30 s. */
enum { LOG_JOB_WAIT_MS = 20000 };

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

/* The log is pinned. */
static void log_job_start(struct log_job *job)
{
    struct log_tier *tier = log_tier_of(job->log);

    job->wait.arrivals = tier == NULL ? 0 : tier->arrivals(tier);
    job->work = (struct work){.run = log_job_run, .done = log_job_done};
    read_work_submit(&job->work);
}

void log_job_submit(struct log_job *job)
{
    log_pin(job->log);
    job->gives_up_ms = 0;
    log_job_start(job);
}

void log_job_limit_wait(struct log_job *job, int64_t wait_ms)
{
    job->gives_up_ms = env_now_ms(loop_env(loop_current())) + wait_ms;
}

static void log_job_wake(struct mail *mail)
{
    log_job_start(container_of(mail, struct log_job, wait.mail));
}

bool log_job_retry(struct log_job *job)
{
    struct log_tier *tier = log_tier_of(job->log);
    int64_t now_ms = env_now_ms(loop_env(loop_current()));

    if (job->gives_up_ms == 0) {
        job->gives_up_ms = now_ms + LOG_JOB_WAIT_MS;
    }
    job->wait.mail.deliver = log_job_wake;
    job->wait.loop = loop_current();
    if (now_ms >= job->gives_up_ms || !tier->wait(tier, &job->wait)) {
        return false;
    }
    log_pin(job->log);
    return true;
}

static void log_time_job_run(struct log_job *job)
{
    struct log_time_job *search = container_of(job, struct log_time_job, job);

    search->err = log_find_resume(job->log, &search->progress, NULL);
    search->found =
        search->err ? (struct log_found){-1, -1, -1} : search->progress.found;
}

static void log_time_job_done(struct log_job *job)
{
    struct log_time_job *search = container_of(job, struct log_time_job, job);

    if (search->err != ERR_LOADING || !log_job_retry(job)) {
        search->done(search);
    }
}

void log_time_job_submit(struct log_time_job *search)
{
    search->progress =
        (struct log_time_search){.timestamp_ms = search->timestamp_ms};
    search->job = (struct log_job){
        .log = search->log, .run = log_time_job_run, .done = log_time_job_done};
    log_job_submit(&search->job);
}
