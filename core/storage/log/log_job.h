/* log_job.h - how a serving loop reads a log without waiting for the disk.
 *
 * The loop tries the job with cached bytes. If a read misses (cached.h), a
 * reader thread runs the whole job again. The caller uses that thread's result,
 * so it makes progress even if the page cache keeps nothing.
 *
 * A job may call log_read(), log_read_stable(), log_read_snapshot(),
 * log_range_read(), log_find_aborted() and log_find_hidden(). */
#ifndef LOG_LOG_JOB_H
#define LOG_LOG_JOB_H

#include "storage/log/log_tier.h"

/* Caller's memory, in use until done. */
struct log_job {
    struct log *log; /* stays open until done has returned */
    /* May run twice. The caller discards the result of a failed try. */
    void (*run)(struct log_job *job);
    void (*done)(struct log_job *job); /* only after log_job_submit() */
    struct work work;                  /* private from here on */
    struct log_tier_wait wait;
    int64_t gives_up_ms; /* 0: it has not waited for the store */
};

/* Runs the job on this loop. False: its result is void. */
MUST_USE bool log_job_try(struct log_job *job);
/* Runs the job on a reader thread, and done on this loop in a later turn. */
void log_job_submit(struct log_job *job);
/* In done, after a read has failed with ERR_LOADING. Waits for the store
 * without a thread, and then submits the job again. The caller discards its
 * result first. False: it has waited long enough, or the log closes. */
MUST_USE bool log_job_retry(struct log_job *job);
/* In the turn of the submit. The job waits for the store about this long. */
void log_job_limit_wait(struct log_job *job, int64_t wait_ms);

#define LOG_MAX_TIMESTAMP INT64_MIN

/* A search by time that keeps its progress, because the cache may not hold all
 * the blocks that it reads. */
struct log_time_search {
    int64_t timestamp_ms;   /* or LOG_MAX_TIMESTAMP */
    struct log_found found; /* out, unless there is an error */
    int64_t offset;         /* private from here on, and 0 at first */
    bool has_bounds;
    int64_t below_ms; /* a newer record is above this, and up to newest_ms */
    int64_t newest_ms;
    int64_t probe_ms;
};

/* As log_find_time(). After ERR_LOADING, the next call goes on from there. */
MUST_USE enum err log_find_resume(struct log *log,
                                  struct log_time_search *search,
                                  struct why *why);

/* A search by time that waits for the store. Caller's memory, in use until
 * done. */
struct log_time_job {
    struct log *log;
    int64_t timestamp_ms;                      /* or LOG_MAX_TIMESTAMP */
    void (*done)(struct log_time_job *search); /* in a later turn */
    enum err err;                              /* out: as log_find_time() */
    struct log_found found;                    /* out */
    struct log_time_search progress;           /* private from here on */
    struct log_job job;
};

void log_time_job_submit(struct log_time_job *search);

/* The batches that a log had written at one moment. */
struct log_snapshot;

/* Owner loop. */
struct log_snapshot *log_snapshot_take(struct log *log);
/* Owner loop. Frees it, and returns whether the log still has its segments. */
bool log_snapshot_release(struct log_snapshot *snapshot);
/* log_read_written() for a job, without a cursor. */
MUST_USE enum err log_read_snapshot(const struct log_snapshot *snapshot,
                                    int64_t offset, uint32_t max_bytes,
                                    struct log_range *out);

#endif
