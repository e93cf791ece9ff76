/* env.h - what a module above this floor may touch of the world: time, random
 * numbers, timers, disk threads, the disk, the end of this turn.
 *
 * Each loop has one (loop_env()); the simulator of tests/sim has its own, with
 * a virtual clock and one seed, so that log/ and quorum/ run there unchanged.
 * All calls and all callbacks happen on the env's own loop, but work's run. */
#ifndef RUN_ENV_H
#define RUN_ENV_H

#include "base/heap.h"
#include "base/list.h"
#include "base/uuid.h"
#include "io/loop/file.h"
#include "io/loop/mail.h"

struct env;

/* A deadline. Zero with fire set is valid. fire may set it again. */
struct env_timer {
    void (*fire)(struct env_timer *timer);
    struct heap_node node; /* private */
};

/* Something for the end of this turn: after all sockets and mail of the turn
 * were handled, so that what many callers want is done once for all. */
struct env_task {
    void (*run)(struct env_task *task);
    /* For a task of which there can be thousands: a turn that has grown long
     * leaves it to a later one, so that heartbeats go on. A fence still waits
     * for it. */
    bool may_wait;
    struct list node; /* private; zero is valid */
    bool queued;      /* private */
};

/* Whether the task will run, so that its memory is still needed. */
static inline bool env_task_is_queued(const struct env_task *task)
{
    return task->queued;
}

/* A blocking job. run: on a disk thread; done: on the loop that submitted,
 * later, exactly once. Jobs of one key (a key is the process's, not the loop's)
 * run one after the other, in the order of submission; those of one loop are
 * done in that order too. Clients take turns: a client with a thousand jobs
 * does not delay the single job of another one. Caller's memory, in use until
 * done. */
struct work {
    void (*run)(struct work *work);
    void (*done)(struct work *work);
    uint64_t key;
    uint64_t client; /* any number that stands for it; 0: the key does */
    /* Its duration says nothing about the disk: never work_load.oldest. */
    bool may_be_slow;
    /* Only for env_work(): one sync of a few bytes, for which clients wait. On
     * a quick disk, an idle loop runs it itself. */
    bool is_small_sync;
    /* May be NULL. On the loop, just before the job leaves it: within
     * env_work(), or for a small sync some turns later. */
    void (*begin)(struct work *work);
    void *home; /* private from here on */
    struct work *next;
    int64_t took_us;
    struct mail mail;
};

/* Each implementation of env_work() calls this once for a job. */
static inline void work_begin(struct work *work)
{
    if (work->begin != NULL) {
        work->begin(work);
    }
}

/* The client of the few jobs that others depend on, such as the quorum's syncs.
 * Such a job waits only for earlier jobs of its key: it goes before all other
 * clients, and gets an extra thread if they occupy all. Only for env_work(). */
#define WORK_URGENT UINT64_MAX

/* The state of the disk threads at one moment. */
struct work_load {
    uint64_t waiting;  /* keys whose next job waits for a thread */
    uint64_t finished; /* jobs so far, without the urgent ones */
    uint64_t oldest;   /* identifies the job that has run longest; 0: none */
};

/* Ends once every loop of the process has come through a turn that began after
 * the call: whoever saw, within one turn, what was unpublished before it, has
 * let go of it. A turn ends when what was put off with env_soon() has run.
 * Answers by mail, in a later turn; the fences of a loop answer in the order of
 * the calls. Caller's memory, in use until done. */
struct env_fence {
    void (*done)(struct env_fence *fence);
    void *home; /* private from here on */
    struct mail mail;
    unsigned hops;
};

struct env_ops {
    int64_t (*now_ms)(struct env *env);
    int64_t (*wall_ms)(struct env *env);
    void (*random)(struct env *env, void *into, size_t bytes);
    void (*timer_set)(struct env *env, struct env_timer *timer,
                      int64_t delay_ms);
    void (*timer_stop)(struct env *env, struct env_timer *timer);
    void (*soon)(struct env *env, struct env_task *task);
    void (*work)(struct env *env, struct work *work);
    void (*compute)(struct env *env, struct work *work);
    void (*fence)(struct env *env, struct env_fence *fence);
    void (*post)(struct env *env, struct mail *mail);
};

enum { ENV_CLOCKS_DIFFER_MS = 60000 }; /* a smaller difference is ignored */

/* The two middle clocks of the cluster, as last compared; 0: unknown. They
 * differ if no majority agrees on the time. */
struct env_clocks {
    _Atomic int64_t early_ms;
    _Atomic int64_t late_ms;
};

struct env {
    const struct env_ops *ops;
    struct env_clocks *clocks; /* shared by all loops; NULL: there are none */
    struct disk *disk;
    /* The bytes that the logs of this env may append, and until when, before
     * one of them asks the disk again. */
    int64_t free_bytes;
    int64_t free_until_ms;
    bool was_short; /* the disk was almost full at that last check */
};

/* Monotonic milliseconds, as of the beginning of this turn. */
static inline int64_t env_now_ms(struct env *env)
{
    return env->ops->now_ms(env);
}

/* Milliseconds since 1970, read now: the machine's clock, unless the cluster
 * contradicts it (loops_set_cluster_wall()). Any thread. */
static inline int64_t env_wall_ms(struct env *env)
{
    return env->ops->wall_ms(env);
}

/* The time by which things expire: wall_ms, or an earlier time that half of the
 * brokers have. Any thread. */
static inline int64_t env_expiry_time(const struct env *env, int64_t wall_ms)
{
    int64_t early_ms = env->clocks == NULL ? 0 : env->clocks->early_ms;

    return early_ms != 0 && wall_ms - early_ms >= ENV_CLOCKS_DIFFER_MS
               ? early_ms
               : wall_ms;
}

/* The timestamp of a thing that can expire: wall_ms, or a later time that half
 * of the brokers have. So nothing new looks old. Any thread. */
static inline int64_t env_stamp_time(const struct env *env, int64_t wall_ms)
{
    int64_t late_ms = env->clocks == NULL ? 0 : env->clocks->late_ms;

    return late_ms - wall_ms >= ENV_CLOCKS_DIFFER_MS ? late_ms : wall_ms;
}

static inline int64_t env_expiry_now(struct env *env)
{
    return env_expiry_time(env, env_wall_ms(env));
}

static inline int64_t env_stamp_now(struct env *env)
{
    return env_stamp_time(env, env_wall_ms(env));
}

/* Not to be guessed, but in the simulator. */
static inline void env_random(struct env *env, void *into, size_t bytes)
{
    env->ops->random(env, into, bytes);
}

/* For a topic, a cluster, a start of a broker: one that uuid_is_usable(). */
static inline struct uuid env_uuid(struct env *env)
{
    uint8_t random[16];
    struct uuid uuid;

    do {
        env_random(env, random, sizeof(random));
        uuid = uuid_v4(random);
    } while (!uuid_is_usable(uuid));
    return uuid;
}

/* Fires once, in delay_ms or later, never from within this call; a timer that
 * runs is moved. delay_ms: below 0 is 0. */
static inline void env_timer_set(struct env *env, struct env_timer *timer,
                                 int64_t delay_ms)
{
    env->ops->timer_set(env, timer, delay_ms);
}

/* A timer that does not run is accepted. */
static inline void env_timer_stop(struct env *env, struct env_timer *timer)
{
    env->ops->timer_stop(env, timer);
}

/* A task that is queued already is left there: it runs once. A task that runs
 * may put itself off again: after some rounds, the next turn comes first. */
static inline void env_soon(struct env *env, struct env_task *task)
{
    env->ops->soon(env, task);
}

/* Answers by done, later. The loop does not end before. */
static inline void env_work(struct env *env, struct work *work)
{
    env->ops->work(env, work);
}

/* The same on a thread for work that computes: scripts of users, compression.
 * Keys are others than those of env_work(). */
static inline void env_compute(struct env *env, struct work *work)
{
    env->ops->compute(env, work);
}

/* The number of such threads that there can be, and this one's among them. */
enum { ENV_COMPUTE_THREADS_MAX = 64 };
unsigned env_compute_thread(void);

/* Answers by done, in a later turn. */
static inline void env_fence(struct env *env, struct env_fence *fence)
{
    env->ops->fence(env, fence);
}

/* Any thread. Delivers the mail on the env's loop, later. */
static inline void env_post(struct env *env, struct mail *mail)
{
    env->ops->post(env, mail);
}

#endif
