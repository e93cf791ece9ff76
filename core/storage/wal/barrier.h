/* barrier.h - one sync of the whole volume in place of thousands of syncs.
 *
 * A job starts like any other work. If its client has many more jobs, it may
 * write its files without a sync and call barrier_await(). It then runs again
 * after a sync of the volume, which it shares with all jobs that wait.
 *
 * A barrier never decides that data is lost, because its error may be that of
 * another program's file. After a failure all jobs start over and sync their
 * own files, and no barrier is used again.
 *
 * A sync of the volume also waits for the data of other programs. While one is
 * slow, jobs sync their own files too.
 *
 * One barrier serves all loops. Any loop submits jobs, and gets their done().
 * The loop that has opened the barrier gathers them, and drains it.
 */
#ifndef WAL_BARRIER_H
#define WAL_BARRIER_H

#include "io/loop/env.h"

struct barrier;

/* Clients that stand for many logs. */
enum {
    BARRIER_BACKGROUND = 1, /* points, checkpoints and a stop */
    BARRIER_STEPS = 2,      /* see barrier_expect() */
    BARRIER_LEADERS = 3,    /* plus the id of the broker that is followed */
};

/* Caller's memory, in use until done. Zero with the public fields set is valid.
 * Between its runs, other jobs of the same key may run. */
struct barrier_job {
    struct work work;                      /* the caller sets key and client */
    void (*run)(struct barrier_job *job);  /* on a disk thread */
    void (*done)(struct barrier_job *job); /* after the last run */
    /* Read-only: the barriers that it has passed since it started (over). */
    uint32_t passed;
    struct barrier *barrier; /* private from here on */
    struct env *env;
    struct mail mail;
    struct list node;
    uint64_t ticket; /* so many barriers had begun when its writes ended */
    bool waits;
};

/* Opens the folder, so that barriers report all later write errors of its
 * volume. jobs_min: the jobs that a client must have. slow_ms: how long they
 * wait for one sync. NULL: jobs_min is 0, or the volume cannot be synced
 * reliably. */
struct barrier *barrier_open(struct env *env, const char *folder,
                             uint32_t jobs_min, int64_t slow_ms);
/* One more loop uses it, until its own barrier_close(). Returns the barrier.
 * barrier: NULL is accepted. */
struct barrier *barrier_share(struct barrier *barrier);
/* Whether no sync runs; a slow one outlasts its jobs. Otherwise queues the task
 * when it has ended. barrier: NULL is accepted. */
bool barrier_drain(struct barrier *barrier, struct env_task *task);
/* All jobs are done and it is drained, or a simulator has crashed. barrier:
 * NULL is accepted. */
void barrier_close(struct barrier *barrier);

/* Whether so many jobs of one client would share barriers. barrier: NULL is
 * accepted. */
bool barrier_serves(const struct barrier *barrier, size_t jobs);
/* A log begins (+1) or ends (-1) a series of jobs of BARRIER_STEPS. A few such
 * logs already share barriers, and each barrier waits a while for all of them.
 * barrier: NULL is accepted. */
void barrier_expect(struct barrier *barrier, int change);
/* Jobs sync their own files from now on. barrier: NULL is accepted. */
void barrier_disable(struct barrier *barrier);
/* barrier: NULL is accepted; the job then runs once. */
void barrier_submit(struct barrier *barrier, struct env *env,
                    struct barrier_job *job);

/* In run(). Whether the job should use barriers for the files in this folder.
 */
bool barrier_suits(const struct barrier_job *job, const char *folder);
/* In run(), if barrier_suits(). Whether the file is on the barrier's volume. */
bool barrier_covers(const struct barrier_job *job, const char *path);
/* In run(), after its last write. run() is called again: with a higher `passed`
 * if all files and names are on disk, and otherwise with 0. */
void barrier_await(struct barrier_job *job);

/* The client of the syncs for a leader's records. Barriers count those of all
 * fetchers together. Each has its own turn at the disk threads, because a
 * leader drops followers from the ISR whose fetcher reports no progress. */
uint64_t barrier_leader_client(int32_t leader, uint8_t fetcher);

/* Any thread. The jobs of the process that wait for a barrier. */
uint64_t barrier_waiting_count(void);

#endif
