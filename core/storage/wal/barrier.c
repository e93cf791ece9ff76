/* barrier.c - group commit over a whole volume.
 *
 * Jobs are counted by client, so that a single write never waits for a barrier
 * because another client is busy. A sync begins when all jobs of a client wait
 * for it, or when a job has waited BARRIER_GATHER_MS. Logs that take several
 * steps wait longer for each other, so that each step costs one sync.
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
    BARRIER_FETCHER_SHIFT = 56, /* barriers ignore the higher bits */
    BARRIER_GATHER_MS = 50,
    BARRIER_GATHER_STEPS_MS = 1000,
    BARRIER_LOOK_MS = 10,
    BARRIER_STEPS_PARTS = 16, /* jobs_min divided by this is enough for steps */
    BARRIER_FEW_PARTS = 8,    /* few jobs are an eighth of jobs_min */
};

/* The jobs of all clients with the same hash. */
struct barrier_client {
    _Atomic uint32_t count;
    int64_t since_ms; /* when the first of its jobs began to wait */
    uint32_t waiting_count;
    _Atomic bool shares; /* from jobs_min jobs on, until few are left */
};

struct barrier {
    struct env *env;
    struct file *folder;
    uint64_t volume;
    uint32_t jobs_min;
    int64_t slow_ms;
    _Atomic uint32_t loop_count;
    _Atomic uint32_t expected; /* logs that take steps */
    _Atomic bool expects_more; /* has risen since the timer last fired */
    struct work sync;
    enum err err; /* of the last sync */
    struct why why;
    struct env_timer gather;
    struct env_timer slow;
    struct env_task *drained;   /* may be NULL */
    struct list waiting;        /* barrier_job.node */
    _Atomic uint64_t begun;     /* syncs so far */
    _Atomic uint64_t succeeded; /* the number of the last successful sync */
    _Atomic bool is_disabled;
    _Atomic bool is_slow; /* the running sync has taken slow_ms */
    bool is_syncing;
    bool is_gathering;
    struct barrier_client clients[BARRIER_LEADERS + (1 << BARRIER_CLIENT_BITS)];
};

static _Atomic uint64_t barrier_all_waiting;

static void barrier_resume_all(struct barrier *barrier);

uint64_t barrier_waiting_count(void)
{
    return atomic_load_explicit(&barrier_all_waiting, memory_order_relaxed);
}

uint64_t barrier_leader_client(int32_t leader, uint8_t fetcher)
{
    return (uint64_t)fetcher << BARRIER_FETCHER_SHIFT |
           (BARRIER_LEADERS + (uint64_t)(uint32_t)leader);
}

/* The clients of barrier.h share their places with no other client. */
static struct barrier_client *barrier_client_of(const struct barrier_job *job)
{
    uint64_t client = job->work.client & ((1ULL << BARRIER_FETCHER_SHIFT) - 1);
    uint64_t hash = client * 0x9e3779b97f4a7c15u >> (64 - BARRIER_CLIENT_BITS);

    return &job->barrier
                ->clients[client < BARRIER_LEADERS ? client
                                                   : BARRIER_LEADERS + hash];
}

bool barrier_serves(const struct barrier *barrier, size_t jobs)
{
    return barrier != NULL && jobs >= barrier->jobs_min &&
           !atomic_load(&barrier->is_disabled);
}

void barrier_expect(struct barrier *barrier, int change)
{
    if (barrier != NULL) {
        (void)atomic_fetch_add(&barrier->expected, (uint32_t)change);
        if (change > 0) {
            atomic_store(&barrier->expects_more, true);
        }
    }
}

void barrier_disable(struct barrier *barrier)
{
    if (barrier != NULL) {
        atomic_store(&barrier->is_disabled, true);
    }
}

bool barrier_covers(const struct barrier_job *job, const char *path)
{
    return disk_volume(job->barrier->env->disk, path) == job->barrier->volume;
}

static bool barrier_is_usable(const struct barrier *barrier)
{
    return !atomic_load(&barrier->is_disabled) &&
           !atomic_load(&barrier->is_slow);
}

static bool barrier_has_enough_jobs(const struct barrier_job *job)
{
    const struct barrier *barrier = job->barrier;

    return job->work.client == BARRIER_STEPS
               ? atomic_load(&barrier->expected) >=
                     barrier->jobs_min / BARRIER_STEPS_PARTS
               : atomic_load(&barrier_client_of(job)->shares);
}

bool barrier_suits(const struct barrier_job *job, const char *folder)
{
    return job->barrier != NULL && barrier_has_enough_jobs(job) &&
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

static void barrier_gather(struct barrier *barrier)
{
    if (!barrier->is_gathering && !list_is_empty(&barrier->waiting)) {
        barrier->is_gathering = true;
        env_timer_set(barrier->env, &barrier->gather, BARRIER_LOOK_MS);
    }
}

static bool barrier_is_due(const struct barrier *barrier,
                           const struct barrier_client *client)
{
    int64_t waited_ms = env_now_ms(barrier->env) - client->since_ms;

    if (client->waiting_count == 0) {
        return false;
    }
    if (client == &barrier->clients[BARRIER_STEPS]) {
        return waited_ms >= BARRIER_GATHER_STEPS_MS ||
               (client->waiting_count >= atomic_load(&barrier->expected) &&
                !atomic_load(&barrier->expects_more));
    }
    return waited_ms >= BARRIER_GATHER_MS ||
           client->waiting_count == atomic_load(&client->count);
}

/* Begins a sync if one is due for any client, and otherwise looks again soon.
 */
static void barrier_schedule(struct barrier *barrier)
{
    for (size_t i = 0; i < ARRAY_COUNT(barrier->clients); i++) {
        if (barrier_is_due(barrier, &barrier->clients[i])) {
            barrier_begin(barrier);
            return;
        }
    }
    barrier_gather(barrier);
}

static void barrier_gather_fire(struct env_timer *timer)
{
    struct barrier *barrier = container_of(timer, struct barrier, gather);

    barrier->is_gathering = false;
    if (atomic_load(&barrier->is_disabled)) {
        barrier_resume_all(barrier);
    }
    barrier_schedule(barrier);
    atomic_store(&barrier->expects_more, false);
}

static bool barrier_has_passed(const struct barrier_job *job)
{
    return job->ticket < atomic_load(&job->barrier->succeeded);
}

static bool barrier_must_wait(const struct barrier_job *job)
{
    return !barrier_has_passed(job) && barrier_is_usable(job->barrier);
}

/* On the job's loop. */
static void barrier_deliver_resume(struct mail *mail)
{
    struct barrier_job *job = container_of(mail, struct barrier_job, mail);

    env_work(job->env, &job->work);
}

static void barrier_resume(struct barrier_job *job)
{
    job->mail.deliver = barrier_deliver_resume;
    env_post(job->env, &job->mail);
}

static void barrier_resume_all(struct barrier *barrier)
{
    list_each_safe(node, &barrier->waiting)
    {
        struct barrier_job *job = container_of(node, struct barrier_job, node);
        struct barrier_client *client = barrier_client_of(job);

        client->since_ms = env_now_ms(barrier->env);
        if (!barrier_must_wait(job)) {
            list_remove(node);
            client->waiting_count--;
            (void)atomic_fetch_sub(&barrier_all_waiting, 1);
            barrier_resume(job);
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
        barrier_disable(barrier);
    } else {
        atomic_store(&barrier->succeeded, atomic_load(&barrier->begun));
    }
    atomic_store(&barrier->is_slow, false);
    barrier_resume_all(barrier);
    barrier_schedule(barrier);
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

/* On the barrier's loop. */
static void barrier_deliver_wait(struct mail *mail)
{
    struct barrier_job *job = container_of(mail, struct barrier_job, mail);
    struct barrier *barrier = job->barrier;
    struct barrier_client *client = barrier_client_of(job);

    if (!barrier_must_wait(job)) {
        barrier_resume(job);
        return;
    }
    list_push(&barrier->waiting, &job->node);
    (void)atomic_fetch_add(&barrier_all_waiting, 1);
    if (client->waiting_count++ == 0) {
        client->since_ms = env_now_ms(barrier->env);
    }
    if (barrier->is_syncing) {
        return;
    }
    if (barrier_is_due(barrier, client)) {
        barrier_begin(barrier);
    } else {
        barrier_gather(barrier);
    }
}

static void barrier_job_ran(struct work *work)
{
    struct barrier_job *job = container_of(work, struct barrier_job, work);

    if (job->waits) {
        job->mail.deliver = barrier_deliver_wait;
        env_post(job->barrier->env, &job->mail);
        return;
    }
    if (job->barrier != NULL &&
        --barrier_client_of(job)->count <=
            job->barrier->jobs_min / BARRIER_FEW_PARTS) {
        atomic_store(&barrier_client_of(job)->shares, false);
    }
    job->done(job);
}

void barrier_submit(struct barrier *barrier, struct env *env,
                    struct barrier_job *job)
{
    job->barrier = barrier;
    job->env = env;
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
    barrier->loop_count = 1;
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

struct barrier *barrier_share(struct barrier *barrier)
{
    if (barrier != NULL) {
        barrier->loop_count++;
    }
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
    if (barrier != NULL && --barrier->loop_count == 0) {
        file_close(barrier->folder);
        mem_free(barrier);
    }
}
