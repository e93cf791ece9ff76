/* barrier.c - group commit over a whole volume.
 *
 * Jobs are counted by client, so that a single write never waits for a barrier
 * because another client is busy. A sync begins when all jobs of a client wait
 * for it, or when a job has waited BARRIER_GATHER_MS.
 *
 * Invariants:
 * 1. A job passes only a sync that began after its barrier_await().
 * 2. While jobs wait, a sync runs or the gather timer is set.
 * 3. No job waits for a slow sync. */
#include "storage/wal/barrier.h"

#include "base/mem.h"
#include "base/trace.h"
#include <stdatomic.h>

enum {
    BARRIER_CLIENT_BITS = 8,
    BARRIER_GATHER_MS = 50,
    BARRIER_FEW_PARTS = 8, /* few jobs are an eighth of jobs_min */
};

/* The jobs of all clients with the same hash. */
struct barrier_client {
    uint32_t count;
    uint32_t waiting_count;
    _Atomic bool shares; /* from jobs_min jobs on, until few are left */
};

struct barrier {
    struct env *env;
    struct file *folder;
    uint64_t volume;
    uint32_t jobs_min;
    int64_t slow_ms;
    struct work sync;
    enum err err; /* of the last sync */
    struct why why;
    struct env_timer gather;
    struct env_timer slow;
    struct env_task *drained;   /* may be NULL */
    struct list waiting;        /* barrier_job.node */
    _Atomic uint64_t begun;     /* syncs so far */
    _Atomic uint64_t succeeded; /* the number of the last sync that has */
    _Atomic bool has_failed;
    _Atomic bool is_slow; /* the running sync has taken slow_ms */
    bool is_syncing;
    bool is_gathering;
    struct barrier_client clients[1 << BARRIER_CLIENT_BITS];
};

static _Atomic uint64_t barrier_all_waiting;

uint64_t barrier_waiting_count(void)
{
    return atomic_load_explicit(&barrier_all_waiting, memory_order_relaxed);
}

static struct barrier_client *barrier_client_of(const struct barrier_job *job)
{
    uint64_t hash = job->work.client * 0x9e3779b97f4a7c15u;

    return &job->barrier->clients[hash >> (64 - BARRIER_CLIENT_BITS)];
}

bool barrier_serves(const struct barrier *barrier, size_t jobs)
{
    return barrier != NULL && jobs >= barrier->jobs_min &&
           !atomic_load(&barrier->has_failed);
}

bool barrier_covers(const struct barrier_job *job, const char *path)
{
    return disk_volume(job->barrier->env->disk, path) == job->barrier->volume;
}

static bool barrier_is_usable(const struct barrier *barrier)
{
    return !atomic_load(&barrier->has_failed) &&
           !atomic_load(&barrier->is_slow);
}

bool barrier_suits(const struct barrier_job *job, const char *folder)
{
    return job->barrier != NULL &&
           atomic_load(&barrier_client_of(job)->shares) &&
           barrier_is_usable(job->barrier) && barrier_covers(job, folder);
}

void barrier_await(struct barrier_job *job)
{
    job->ticket = atomic_load(&job->barrier->begun);
    job->waits = true;
}

static void barrier_begin(struct barrier *barrier)
{
    env_timer_stop(barrier->env, &barrier->gather);
    barrier->is_gathering = false;
    barrier->is_syncing = true;
    env_timer_set(barrier->env, &barrier->slow, barrier->slow_ms);
    env_work(barrier->env, &barrier->sync);
}

static void barrier_gather_fire(struct env_timer *timer)
{
    barrier_begin(container_of(timer, struct barrier, gather));
}

/* Begins a sync for the client's waiting jobs, now or within the timer's delay.
 */
static void barrier_schedule(struct barrier *barrier,
                             const struct barrier_client *client)
{
    if (barrier->is_syncing || client->waiting_count == 0) {
        return;
    }
    if (client->waiting_count == client->count) {
        barrier_begin(barrier);
    } else if (!barrier->is_gathering) {
        barrier->is_gathering = true;
        env_timer_set(barrier->env, &barrier->gather, BARRIER_GATHER_MS);
    }
}

static bool barrier_has_passed(const struct barrier_job *job)
{
    return job->ticket < atomic_load(&job->barrier->succeeded);
}

/* Runs the job again, unless it should wait for a sync. */
static bool barrier_resume(struct barrier *barrier, struct barrier_job *job)
{
    if (!barrier_has_passed(job) && barrier_is_usable(barrier)) {
        return false;
    }
    env_work(barrier->env, &job->work);
    return true;
}

static void barrier_resume_all(struct barrier *barrier)
{
    list_each_safe(node, &barrier->waiting)
    {
        struct barrier_job *job = container_of(node, struct barrier_job, node);

        if (barrier_resume(barrier, job)) {
            list_remove(node);
            barrier_client_of(job)->waiting_count--;
            (void)atomic_fetch_sub(&barrier_all_waiting, 1);
        }
    }
}

static void barrier_slow_fire(struct env_timer *timer)
{
    struct barrier *barrier = container_of(timer, struct barrier, slow);

    trace(TRACE_INFO, "a sync of the whole volume is slow: partitions sync "
                      "their own files until it ends");
    atomic_store(&barrier->is_slow, true);
    barrier_resume_all(barrier);
}

/* On a disk thread. */
static void barrier_sync_run(struct work *work)
{
    struct barrier *barrier = container_of(work, struct barrier, sync);

    (void)atomic_fetch_add(&barrier->begun, 1);
    barrier->err = file_sync_volume(barrier->folder, &barrier->why);
}

static void barrier_sync_done(struct work *work)
{
    struct barrier *barrier = container_of(work, struct barrier, sync);

    env_timer_stop(barrier->env, &barrier->slow);
    barrier->is_syncing = false;
    if (barrier->err) {
        trace(TRACE_WARN, "partitions sync their own files from now on: %s",
              barrier->why.text);
        atomic_store(&barrier->has_failed, true);
    } else {
        atomic_store(&barrier->succeeded, atomic_load(&barrier->begun));
    }
    atomic_store(&barrier->is_slow, false);
    barrier_resume_all(barrier);
    for (size_t i = 0; i < ARRAY_COUNT(barrier->clients); i++) {
        barrier_schedule(barrier, &barrier->clients[i]);
    }
    if (barrier->drained != NULL) {
        env_soon(barrier->env, barrier->drained);
    }
}

/* On a disk thread. A slow sync still counts if it has ended while the job
 * waited for a thread. */
static void barrier_job_run(struct work *work)
{
    struct barrier_job *job = container_of(work, struct barrier_job, work);

    if (job->waits) {
        job->passed = barrier_has_passed(job) ? job->passed + 1 : 0;
        job->waits = false;
    }
    job->run(job);
}

static void barrier_job_ran(struct work *work)
{
    struct barrier_job *job = container_of(work, struct barrier_job, work);
    struct barrier *barrier = job->barrier;
    struct barrier_client *client;

    if (barrier == NULL) {
        job->done(job);
        return;
    }
    client = barrier_client_of(job);
    if (!job->waits) {
        if (--client->count <= barrier->jobs_min / BARRIER_FEW_PARTS) {
            atomic_store(&client->shares, false);
        }
        barrier_schedule(barrier, client);
        job->done(job);
    } else if (!barrier_resume(barrier, job)) {
        list_push(&barrier->waiting, &job->node);
        client->waiting_count++;
        (void)atomic_fetch_add(&barrier_all_waiting, 1);
        barrier_schedule(barrier, client);
    }
}

void barrier_submit(struct barrier *barrier, struct env *env,
                    struct barrier_job *job)
{
    job->barrier = barrier;
    job->passed = 0;
    job->work.run = barrier_job_run;
    job->work.done = barrier_job_ran;
    list_init(&job->node);
    if (barrier != NULL &&
        ++barrier_client_of(job)->count >= barrier->jobs_min) {
        atomic_store(&barrier_client_of(job)->shares, true);
    }
    env_work(env, &job->work);
}

struct barrier *barrier_open(struct env *env, const char *folder,
                             uint32_t jobs_min, int64_t slow_ms)
{
    uint64_t volume = jobs_min == 0 ? 0 : disk_volume(env->disk, folder);
    struct file *file = NULL;
    struct barrier *barrier;

    if (volume == 0 || disk_open_volume(env->disk, folder, &file, NULL)) {
        return NULL;
    }
    barrier = MEM_NEW(struct barrier);
    barrier->env = env;
    barrier->folder = file;
    barrier->volume = volume;
    barrier->jobs_min = jobs_min;
    barrier->slow_ms = slow_ms;
    /* Urgent, so that a slow sync leaves all disk threads to the jobs. */
    barrier->sync = (struct work){.run = barrier_sync_run,
                                  .done = barrier_sync_done,
                                  .key = (uint64_t)(uintptr_t)barrier,
                                  .client = WORK_URGENT,
                                  .may_be_slow = true};
    barrier->slow.fire = barrier_slow_fire;
    barrier->gather.fire = barrier_gather_fire;
    list_init(&barrier->waiting);
    return barrier;
}

bool barrier_drain(struct barrier *barrier, struct env_task *task)
{
    if (barrier == NULL || !barrier->is_syncing) {
        return true;
    }
    barrier->drained = task;
    return false;
}

void barrier_close(struct barrier *barrier)
{
    if (barrier != NULL) {
        file_close(barrier->folder);
        mem_free(barrier);
    }
}
