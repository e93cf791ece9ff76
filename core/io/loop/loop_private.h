/* loop_private.h - what the files of loops and threads share. */
#ifndef RUN_LOOP_PRIVATE_H
#define RUN_LOOP_PRIVATE_H

#include "io/loop/clock.h"
#include "io/loop/disk_limit_core.h"
#include "io/loop/loop.h"
#include "io/loop/stall_core.h"
#include "io/loop/sync_pace_core.h"
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>
#include <uv.h>

enum { LOOPS_SIGNALS = 4 };

struct standby;
struct work_lane;
struct work_pool;

/* The time that a turn may spend on mail, or on tasks that may wait. Zero is a
 * new one. */
struct loop_slice {
    unsigned count; /* of mails or tasks */
    uint64_t end_ns;
    bool is_over;
};

/* The syncs that a loop runs itself: see in_place.c. */
struct in_place {
    struct sync_pace pace;
    struct standby *standby; /* NULL: none was needed yet */
    struct work *held;       /* waits for an idle turn; may be NULL */
    int64_t held_us;
    bool has_worked;  /* a task has run in this turn */
    bool has_stopped; /* uv_run() returns for the held job */
    bool is_running;
};

/* See stall.c. */
struct loop_stalls {
    int64_t checked_ms; /* 0: never */
    int64_t sleeps_until_ms;
    atomic_bool is_mailed; /* then the rest belongs to loop 0 */
    struct stall found;    /* without its cause */
    struct stall_times spent;
    struct mail mail;
};

struct loop {
    struct env env;
    struct loops *loops;
    unsigned index;
    pthread_t thread; /* of loops other than loop 0 */
    uv_loop_t uv;
    uv_async_t wake;
    uv_prepare_t prepare; /* before the loop sleeps */
    uv_check_t check;     /* after sockets and mail were handled */
    uv_idle_t idle;       /* runs while tasks are left for the next turn */
    uv_timer_t timer;     /* for the first of timers */
    struct heap timers;   /* of env_timer, by due time */
    int64_t armed_ms;     /* what timer waits for; INT64_MAX: nothing */
    bool is_firing;
    struct list soon;         /* of env_task */
    struct list postponed;    /* tasks that a long turn has left */
    struct mail *fences;      /* that leave when this turn ends */
    struct mail *held_fences; /* that wait for postponed tasks */
    struct env_task release;  /* is queued behind those tasks */
    struct mail *undelivered; /* left by a long turn; oldest first */
    uint64_t jobs;            /* submitted here and not done yet */
    struct in_place in_place;
    struct loop_stalls stalls;
    _Atomic(struct mail *) in; /* newest first */
};

struct loops {
    struct loop at[LOOPS_MAX];
    unsigned count;
    struct work_pool *pool;      /* of threads that wait for disks */
    struct work_pool *computers; /* of threads that compute */
    struct work_pool *logins;    /* see login_work.h */
    struct work_pool *readers;   /* see read_work.h */
    struct work_pool *scanners;  /* see view_work.h */
    struct work_pool *registry;  /* see registry_work.h */
    /* The cluster's time minus the monotonic clock; 0: it is unknown. */
    _Atomic int64_t cluster_offset_ms;
    struct env_clocks clocks;
    atomic_bool is_stopping;
    bool is_joined;
    bool has_signals;
    uv_signal_t signals[LOOPS_SIGNALS]; /* on loop 0 */
    void (*signal_fire)(void *arg, int signal);
    void *signal_arg;
};

extern const struct env_ops env_loop_ops;

/* Cheaper than clock_now_us(), and some milliseconds behind it. */
static inline int64_t loop_coarse_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* stall.c: notes a stall since the last call. sleeps_until_ms: the loop may now
 * sleep until then; 0: it does not sleep before the next call. */
void stall_check(struct loop *loop, int64_t sleeps_until_ms);

/* in_place.c. False: the caller gives the job to a disk thread. */
bool in_place_hold(struct loop *loop, struct work *work);
/* Before the loop sleeps. With a held job, uv_run() returns after this turn. */
void in_place_prepare(struct loop *loop);
/* After uv_run(). False: the loop has ended. */
bool in_place_step(struct loop *loop);

/* env.c: the parts of a turn. */
void env_timers_fire(struct loop *loop);
void env_soon_run(struct loop *loop);
void env_fences_leave(struct loop *loop);

/* Call it before each mail or task. False: that must wait for a later turn. */
bool loop_slice_allows(struct loop_slice *slice);

/* mail.c: delivers what has come until now, for at most one slice. */
void mail_deliver(struct loop *loop);

/* loop.c: lets the loop end, if it is to stop and nothing is in flight. */
void loop_end_maybe(struct loop *loop);
/* Runs one turn on the standby's thread. */
void loop_run_turn(struct loop *loop);

/* work.c: threads for jobs. name: of the threads; static. */
struct work_pool *work_pool_open(const char *name, unsigned threads_max);
/* Before the first job. */
void work_pool_limit(struct work_pool *pool, unsigned threads_max);
/* Likewise. Its threads get a lower priority than the process, as by nice(). */
void work_pool_set_niceness(struct work_pool *pool, int niceness);
/* Runs what is queued, then joins the threads. */
void work_pool_close(struct work_pool *pool);
struct work_load work_pool_load(struct work_pool *pool);
struct disk_queue work_pool_queue(struct work_pool *pool);
void work_submit(struct work_pool *pool, struct work *work);
/* Reserves the job's key, so that its loop can run it. NULL: other jobs keep
 * the disk busy, or an earlier job of the key may not be done. */
struct work_lane *work_pool_claim(struct work_pool *pool, struct work *work);
void work_pool_release(struct work_pool *pool, struct work_lane *lane);
/* Calls run(), and measures a small sync. */
void work_run_timed(struct work *work);
/* On the job's loop: calls done(). */
void work_finish(struct work *work, bool was_in_place);

#endif
