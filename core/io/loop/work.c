/* work.c - threads for jobs: those that wait for disks, and those that compute.
 *
 * Jobs of one key form a lane.
 *
 * 1. work_submit() puts a job into the lane of its key; a lane that has been
 *    idle goes to the end of its client's queue, and a thread is woken, or
 *    started when there are more ready lanes than threads that wait.
 * 2. A thread takes the first lane of the queue whose turn it is, and runs one
 *    job of it, unlocked. The queue goes behind the others that have lanes.
 * 3. It mails the job home, where done() is called. A job that has asked for
 *    another turn stays the first of its lane instead.
 * 4. A lane with more jobs goes to the end of its queue, an empty one is freed.
 *    So a slow lane holds one thread and blocks no other lane, and a client
 *    waits for one job of each other client, however many jobs these have.
 *
 * Each client has a queue of its own. A follower that shared one with a busy
 * producer would seem to hang. Jobs without a client are spread over a fixed
 * number of queues by their key, so thousands of them take only so many turns.
 *
 * Urgent lanes (WORK_URGENT) have a queue of their own, which is served first.
 * They do not count against the limit of threads, so they never wait for a job
 * that is running.
 *
 * One lock, held for a few instructions; condition: a lane may run, or the
 * pool closes.
 *
 * Failure modes:
 * - A thread cannot be started: the others do its work, with a line. Where it
 *   would be the first, the process ends and says what to raise.
 * - A job that never ends holds its lane and one thread.
 *
 * Invariants:
 * 1. A lane is in its bucket while it has jobs or one of them runs.
 * 2. It is in a queue while it has jobs and none of them runs.
 * 3. The mail is sent before the lane goes on: jobs of one loop and one key
 *    come home in order.
 * 4. An idle process has started no thread.
 * 5. A queue is in `turns` while it has lanes. The queue of a client exists
 *    only for so long.
 * 6. At most threads_max jobs run that are not urgent. */
#include "base/list.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/loop_private.h"
#include "io/loop/work_turn.h"

#include <unistd.h>

enum {
    WORK_BUCKET_BITS = 12,
    WORK_QUEUE_BITS = 8,
    WORK_THREADS_MAX = 64,
    WORK_URGENT_THREADS_MAX = 32,  /* beside these */
    WORK_STACK_BYTES = 512 * 1024, /* of address space; touched pages count */
};

/* The jobs of a key; made for the first of them, freed after the last. */
struct work_lane {
    struct list ready;      /* in a queue, or in the pool's running */
    struct work_lane *next; /* in its bucket */
    uint64_t key;
    struct work *first; /* the next job, its owner's; NULL: the last one runs */
    struct work *last;  /* void while first is NULL */
    uint64_t number;    /* of the job that runs */
    bool is_running;
};

/* The ready lanes of a client, or some lanes without a client. */
struct work_queue {
    struct list turn; /* in the pool's turns, or alone */
    struct list lanes;
    uint64_t client;
    struct work_queue *next; /* in its bucket of clients */
};

struct work_pool {
    int niceness;
    pthread_mutex_t lock; /* guards all below */
    pthread_cond_t change;
    struct work_queue queues[1 << WORK_QUEUE_BITS]; /* without a client */
    struct work_queue *clients[1 << WORK_QUEUE_BITS];
    struct list turns;
    size_t ready_count;  /* lanes in all queues */
    int64_t queued_ms;   /* since then, ready_count has not been 0 */
    int64_t taken_count; /* of lanes, in that time */
    struct list urgent;  /* ready lanes that are in none of them */
    size_t urgent_count;
    unsigned running_count; /* jobs that are not urgent */
    unsigned running_urgent_count;
    struct list running; /* the lanes of both kinds, the oldest job first */
    uint64_t begun_count;
    uint64_t finished_count; /* of jobs that are not urgent */
    struct work_lane *buckets[1 << WORK_BUCKET_BITS];
    pthread_t threads[WORK_THREADS_MAX + WORK_URGENT_THREADS_MAX];
    unsigned thread_count;
    unsigned started_count; /* of them */
    unsigned threads_max;
    const char *name; /* of the threads */
    bool is_closing;
};

/* This thread's among those of its pool. */
static _Thread_local unsigned work_thread_index;

static _Thread_local bool work_wants_turn;

void work_ask_for_turn(void)
{
    work_wants_turn = true;
}

unsigned env_compute_thread(void)
{
    return work_thread_index;
}

static void work_lock(struct work_pool *pool)
{
    must(pthread_mutex_lock(&pool->lock) == 0);
}

static void work_unlock(struct work_pool *pool)
{
    must(pthread_mutex_unlock(&pool->lock) == 0);
}

/* Spreads numbers that are near each other over so many bits. */
static size_t work_hash(uint64_t number, unsigned bits)
{
    return (size_t)((number * 0x9e3779b97f4a7c15u) >> (64 - bits));
}

static struct work_lane **work_bucket(struct work_pool *pool, uint64_t key)
{
    return &pool->buckets[work_hash(key, WORK_BUCKET_BITS)];
}

/* The lane of the key, made where there is none. */
static struct work_lane *work_lane_get(struct work_pool *pool, uint64_t key)
{
    struct work_lane **bucket = work_bucket(pool, key);
    struct work_lane *lane = *bucket;

    while (lane != NULL && lane->key != key) {
        lane = lane->next;
    }
    if (lane == NULL) {
        lane = MEM_NEW(struct work_lane);
        lane->key = key;
        lane->next = *bucket;
        list_init(&lane->ready);
        *bucket = lane;
    }
    return lane;
}

static void work_lane_free(struct work_pool *pool, struct work_lane *lane)
{
    struct work_lane **at = work_bucket(pool, lane->key);

    while (*at != lane) {
        at = &(*at)->next;
    }
    *at = lane->next;
    mem_free(lane);
}

/* The link to the client's queue, or the null link at the end of its bucket. */
static struct work_queue **work_queue_find(struct work_pool *pool,
                                           uint64_t client)
{
    struct work_queue **at = &pool->clients[work_hash(client, WORK_QUEUE_BITS)];

    while (*at != NULL && (*at)->client != client) {
        at = &(*at)->next;
    }
    return at;
}

/* Finds or creates the queue for a job. */
static struct work_queue *work_queue_get(struct work_pool *pool,
                                         const struct work *work)
{
    struct work_queue **at;

    if (work->client == 0) {
        return &pool->queues[work_hash(work->key, WORK_QUEUE_BITS)];
    }
    at = work_queue_find(pool, work->client);
    if (*at == NULL) {
        *at = MEM_NEW(struct work_queue);
        (*at)->client = work->client;
        list_init(&(*at)->turn);
        list_init(&(*at)->lanes);
    }
    return *at;
}

/* The lane waits in the queue of the client whose job is next. */
static void work_lane_ready(struct work_pool *pool, struct work_lane *lane)
{
    const struct work *next = lane->first;
    struct work_queue *queue;

    if (next->client == WORK_URGENT) {
        list_push(&pool->urgent, &lane->ready);
        pool->urgent_count++;
        return;
    }
    queue = work_queue_get(pool, next);
    if (list_is_empty(&queue->lanes)) {
        list_push(&pool->turns, &queue->turn);
    }
    list_push(&queue->lanes, &lane->ready);
    if (pool->ready_count++ == 0) {
        pool->queued_ms = loop_coarse_ms();
        pool->taken_count = 0;
    }
}

/* How many of the ready lanes may run now. */
static size_t work_runnable(const struct work_pool *pool)
{
    size_t room = pool->threads_max - pool->running_count;

    return pool->urgent_count + MIN(pool->ready_count, room);
}

/* Takes an urgent lane, or else one of the queue whose turn it is. */
static struct work_lane *work_lane_take(struct work_pool *pool)
{
    struct work_queue *queue;
    struct list *ready;

    if (pool->urgent_count > 0) {
        pool->urgent_count--;
        return container_of(list_pop(&pool->urgent), struct work_lane, ready);
    }
    must(!list_is_empty(&pool->turns));
    queue = container_of(list_pop(&pool->turns), struct work_queue, turn);
    ready = list_pop(&queue->lanes);
    pool->ready_count--;
    pool->taken_count++;
    if (!list_is_empty(&queue->lanes)) {
        list_push(&pool->turns, &queue->turn);
    } else if (queue->client != 0) {
        *work_queue_find(pool, queue->client) = queue->next;
        mem_free(queue);
    }
    return container_of(ready, struct work_lane, ready);
}

void work_finish(struct work *work, bool was_in_place)
{
    struct loop *home = work->home;

    if (work->is_small_sync) {
        sync_pace_note(&home->in_place.pace, work->took_us, was_in_place,
                       clock_now_us());
    }
    must(home->jobs > 0);
    home->jobs--;
    work->done(work);
    loop_end_maybe(home);
}

static void work_delivered(struct mail *mail)
{
    work_finish(container_of(mail, struct work, mail), false);
}

void work_run_timed(struct work *work)
{
    int64_t began_us = work->is_small_sync ? clock_now_us() : 0;

    work->run(work);
    work->took_us = work->is_small_sync ? clock_now_us() - began_us : 0;
}

static void work_lane_begin(struct work_pool *pool, struct work_lane *lane,
                            const struct work *work)
{
    lane->is_running = true;
    lane->number = ++pool->begun_count;
    if (!work->may_be_slow) {
        list_push(&pool->running, &lane->ready);
    }
}

/* The lane's job has ended. False: it has no other job, and is freed. */
static bool work_lane_end(struct work_pool *pool, struct work_lane *lane)
{
    list_remove(&lane->ready);
    lane->is_running = false;
    if (lane->first == NULL) {
        work_lane_free(pool, lane);
        return false;
    }
    work_lane_ready(pool, lane);
    return true;
}

/* Runs the lane's next job. Releases the lock meanwhile. */
static void work_run(struct work_pool *pool, struct work_lane *lane)
{
    struct work *work = lane->first;
    unsigned *running;

    must(!lane->is_running && work != NULL); /* invariant 2 */
    running = work->client == WORK_URGENT ? &pool->running_urgent_count
                                          : &pool->running_count;
    lane->first = work->next;
    work_lane_begin(pool, lane, work);
    ++*running;
    work_unlock(pool);
    work_run_timed(work);
    if (!work_wants_turn) {
        work->mail.deliver = work_delivered;
        mail_send(work->home, &work->mail);
    }
    work_lock(pool);
    if (work_wants_turn) {
        work_wants_turn = false;
        work->next = lane->first;
        lane->last = lane->first == NULL ? work : lane->last;
        lane->first = work;
    }
    --*running;
    pool->finished_count += running == &pool->running_count;
    /* An urgent job after an ordinary one leaves room for a second thread. */
    if (work_lane_end(pool, lane) && lane->first->client == WORK_URGENT &&
        work_runnable(pool) > 1) {
        pthread_cond_signal(&pool->change);
    }
}

/* A thread of the pool, until the pool closes and is empty. */
static void *work_thread(void *arg)
{
    struct work_pool *pool = arg;

    pthread_setname_np(pthread_self(), pool->name);
    if (pool->niceness > 0) {
        (void)!nice(pool->niceness); /* on Linux, only of this thread */
    }
    work_lock(pool);
    work_thread_index = pool->started_count++;
    for (;;) {
        while (work_runnable(pool) == 0 && !pool->is_closing) {
            must(pthread_cond_wait(&pool->change, &pool->lock) == 0);
        }
        if (work_runnable(pool) == 0) {
            break;
        }
        work_run(pool, work_lane_take(pool));
    }
    work_unlock(pool);
    return NULL;
}

/* Starts another thread, unless those that wait are enough. The pool works on
 * without it while it has another one. Without any, none of its jobs would ever
 * run: the process ends, as it does when a disk fails. */
static void work_thread_maybe(struct work_pool *pool)
{
    size_t needed =
        work_runnable(pool) + pool->running_count + pool->running_urgent_count;
    int status;

    if (pool->thread_count >= MIN(needed, ARRAY_COUNT(pool->threads))) {
        return;
    }
    status = loop_thread_start(&pool->threads[pool->thread_count],
                               WORK_STACK_BYTES, work_thread, pool);
    if (status == 0) {
        pool->thread_count++;
        return;
    }
    if (pool->thread_count > 0) {
        trace(TRACE_WARN, "could not start a %s thread beside %u others: %s",
              pool->name, pool->thread_count,
              uv_strerror(uv_translate_sys_error(status)));
        return;
    }
    trace(TRACE_ERROR,
          "ended: could not start the first %s thread: %s; raise what limits "
          "processes and memory (ulimit -u and -v, pids.max and memory.max of "
          "the cgroup, TasksMax of the service)",
          pool->name, uv_strerror(uv_translate_sys_error(status)));
    _exit(1);
}

/* The thread is woken when the lock is free: otherwise it would wake to wait
 * for it. */
void work_submit(struct work_pool *pool, struct work *work)
{
    struct work_lane *lane;
    bool is_ready = false;

    work_begin(work);
    work->next = NULL;
    work_lock(pool);
    lane = work_lane_get(pool, work->key);
    if (lane->first != NULL) {
        lane->last->next = work;
        lane->last = work;
    } else {
        lane->first = lane->last = work;
        if (!lane->is_running) {
            work_lane_ready(pool, lane);
            work_thread_maybe(pool);
            is_ready = work_runnable(pool) > 0;
        }
    }
    work_unlock(pool);
    if (is_ready) {
        pthread_cond_signal(&pool->change);
    }
}

struct work_lane *work_pool_claim(struct work_pool *pool, struct work *work)
{
    struct loop *home = work->home;
    struct work_lane *lane = NULL;

    work_lock(pool);
    if (pool->running_count == 0 && atomic_load(&home->in) == NULL) {
        lane = work_lane_get(pool, work->key);
        if (lane->is_running || lane->first != NULL) {
            lane = NULL;
        } else {
            work_lane_begin(pool, lane, work);
        }
    }
    work_unlock(pool);
    return lane;
}

void work_pool_release(struct work_pool *pool, struct work_lane *lane)
{
    work_lock(pool);
    if (work_lane_end(pool, lane)) {
        work_thread_maybe(pool);
        pthread_cond_signal(&pool->change);
    }
    work_unlock(pool);
}

struct work_load work_pool_load(struct work_pool *pool)
{
    struct work_load load = {0};

    work_lock(pool);
    load.waiting = pool->ready_count;
    load.finished = pool->finished_count;
    if (!list_is_empty(&pool->running)) {
        load.oldest =
            container_of(pool->running.next, struct work_lane, ready)->number;
    }
    work_unlock(pool);
    return load;
}

struct disk_queue work_pool_queue(struct work_pool *pool)
{
    struct disk_queue queue = {0};

    work_lock(pool);
    if (pool->ready_count > 0) {
        queue.waiting = (int64_t)pool->ready_count;
        queue.lasted_ms = loop_coarse_ms() - pool->queued_ms;
        queue.taken = pool->taken_count;
    }
    work_unlock(pool);
    return queue;
}

struct work_pool *work_pool_open(const char *name, unsigned threads_max)
{
    struct work_pool *pool = MEM_NEW(struct work_pool);

    must(threads_max >= 1 && threads_max <= WORK_THREADS_MAX);
    must(pthread_mutex_init(&pool->lock, NULL) == 0);
    must(pthread_cond_init(&pool->change, NULL) == 0);
    list_init(&pool->turns);
    list_init(&pool->urgent);
    list_init(&pool->running);
    for (size_t i = 0; i < ARRAY_COUNT(pool->queues); i++) {
        list_init(&pool->queues[i].turn);
        list_init(&pool->queues[i].lanes);
    }
    pool->threads_max = threads_max;
    pool->name = name;
    return pool;
}

void work_pool_set_niceness(struct work_pool *pool, int niceness)
{
    pool->niceness = niceness;
}

void work_pool_limit(struct work_pool *pool, unsigned threads_max)
{
    must(threads_max >= 1 && threads_max <= WORK_THREADS_MAX);
    work_lock(pool);
    must(pool->thread_count == 0);
    pool->threads_max = threads_max;
    work_unlock(pool);
}

void work_pool_close(struct work_pool *pool)
{
    work_lock(pool);
    pool->is_closing = true;
    pthread_cond_broadcast(&pool->change);
    work_unlock(pool);
    for (unsigned i = 0; i < pool->thread_count; i++) {
        must(pthread_join(pool->threads[i], NULL) == 0);
    }
    must(pool->ready_count == 0 && pool->urgent_count == 0);
    must(pthread_cond_destroy(&pool->change) == 0);
    must(pthread_mutex_destroy(&pool->lock) == 0);
    mem_free(pool);
}
