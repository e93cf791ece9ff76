/* env.c - the env of a loop: clocks, random numbers, timers, tasks, fences.
 *
 * Timers: a heap of deadlines, and one uv_timer for the first of them.
 *
 * Tasks (env_soon) run at two places of a turn of libuv's: before it sleeps,
 * for what timers and closed handles have put off, and after it has handled
 * sockets and mail. There is nothing to wake up for: no task is ever left when
 * the loop goes to sleep. Tasks that put off tasks are run in rounds; after
 * SOON_ROUNDS_MAX of them sockets get their turn, and an idle handle keeps the
 * loop from sleeping until no task is left. Tasks that may wait get one slice
 * of time at each of the two places; the rest go first at the next one.
 *
 * A fence:
 * 1. env_fence() mails it to its own loop first.
 * 2. It leaves each loop at the end of a turn, when its tasks have run, for the
 *    next one in the ring. If tasks were postponed, it waits for these, but not
 *    for later ones.
 * 3. After the last one it goes home, and is done on arrival.
 *
 * Invariants:
 * 1. armed_ms is the key of the heap's first timer, or INT64_MAX; but while
 *    timers fire, for then it is set once, at the end.
 * 2. A timer never fires from within env_timer_set(), nor twice in a turn.
 * 3. A task is in a list exactly while queued is set.
 * 4. jobs counts what was handed to env_work() and is not done: the loop does
 *    not end before. */
#include "io/loop/env.h"
#include "base/must.h"
#include "io/loop/login_work.h"
#include "io/loop/loop_private.h"
#include "io/loop/read_work.h"
#include "io/loop/registry_work.h"
#include "io/loop/view_work.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

enum { SOON_ROUNDS_MAX = 16, WALL_JITTER_MS = 500 };

static struct loop *loop_of(struct env *env)
{
    struct loop *loop = container_of(env, struct loop, env);

    must(loop_is_current(loop));
    return loop;
}

static int64_t loop_now_ms(struct env *env)
{
    return (int64_t)uv_now(&loop_of(env)->uv);
}

static int64_t loop_clock_ms(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t loops_machine_wall_ms(void)
{
    return loop_clock_ms(CLOCK_REALTIME);
}

void loops_set_cluster_wall(struct loops *loops, int64_t wall_ms)
{
    int64_t offset_ms =
        wall_ms == 0 ? 0 : wall_ms - loop_clock_ms(CLOCK_MONOTONIC_COARSE);

    /* The varying delay of heartbeats must not make the time jump about. */
    if (llabs(offset_ms - loops->cluster_offset_ms) > WALL_JITTER_MS) {
        loops->cluster_offset_ms = offset_ms;
    }
}

static int64_t loop_wall_ms(struct env *env)
{
    int64_t offset_ms =
        container_of(env, struct loop, env)->loops->cluster_offset_ms;
    int64_t own_ms = loops_machine_wall_ms();
    int64_t cluster_ms =
        offset_ms == 0 ? own_ms
                       : offset_ms + loop_clock_ms(CLOCK_MONOTONIC_COARSE);

    return llabs(own_ms - cluster_ms) > LOOPS_WALL_TOLERANCE_MS ? cluster_ms
                                                                : own_ms;
}

/* The kernel's; before its pool is ready it waits. */
static void loop_random(struct env *env, void *into, size_t bytes)
{
    uint8_t *at = into;

    (void)env;
    while (bytes > 0) {
        ssize_t got = getrandom(at, bytes, 0);

        if (got < 0) {
            must(errno == EINTR);
            continue;
        }
        at += got;
        bytes -= (size_t)got;
    }
}

/* ---- timers ---- */

static void loop_timer_due(uv_timer_t *timer)
{
    env_timers_fire(timer->data);
}

/* Sets the uv_timer, if the first deadline is another one now. */
static void loop_timer_arm(struct loop *loop)
{
    struct heap_node *first = heap_first(&loop->timers);
    int64_t due_ms = first == NULL ? INT64_MAX : first->key;
    int64_t now_ms = (int64_t)uv_now(&loop->uv);

    if (loop->is_firing || due_ms == loop->armed_ms) {
        return;
    }
    loop->armed_ms = due_ms;
    if (first == NULL) {
        uv_timer_stop(&loop->timer);
    } else {
        uv_timer_start(&loop->timer, loop_timer_due,
                       (uint64_t)MAX(due_ms - now_ms, 0), 0);
    }
}

/* A timer that is set again by what fires waits for the next turn, even with
 * no delay: its key is above now. */
void env_timers_fire(struct loop *loop)
{
    int64_t now_ms = (int64_t)uv_now(&loop->uv);

    must(!loop->is_firing);
    loop->armed_ms = INT64_MAX;
    loop->is_firing = true;
    for (;;) {
        struct heap_node *first = heap_first(&loop->timers);
        struct env_timer *timer;

        if (first == NULL || first->key > now_ms) {
            break;
        }
        timer = container_of(first, struct env_timer, node);
        heap_remove(&loop->timers, first);
        timer->fire(timer);
    }
    loop->is_firing = false;
    loop_timer_arm(loop);
}

static void loop_timer_set(struct env *env, struct env_timer *timer,
                           int64_t delay_ms)
{
    struct loop *loop = loop_of(env);
    int64_t now_ms = (int64_t)uv_now(&loop->uv);
    int64_t delay = MAX(delay_ms, loop->is_firing ? 1 : 0);

    must(timer->fire != NULL);
    heap_put(&loop->timers, &timer->node,
             delay > INT64_MAX - now_ms ? INT64_MAX - 1 : now_ms + delay);
    loop_timer_arm(loop);
}

static void loop_timer_stop(struct env *env, struct env_timer *timer)
{
    struct loop *loop = loop_of(env);

    heap_remove(&loop->timers, &timer->node);
    loop_timer_arm(loop);
}

/* ---- the end of the turn ---- */

static void loop_soon(struct env *env, struct env_task *task)
{
    struct loop *loop = loop_of(env);

    must(task->run != NULL);
    if (!task->queued) {
        task->queued = true;
        list_push(&loop->soon, &task->node);
    }
}

static void loop_idle(uv_idle_t *idle)
{
    (void)idle; /* that it runs is enough: the loop does not sleep */
}

static void soon_run_round(struct loop *loop, struct list *round,
                           struct loop_slice *slice)
{
    struct list *node;

    while ((node = list_pop(round)) != NULL) {
        struct env_task *task = container_of(node, struct env_task, node);

        must(task->queued); /* invariant 3 */
        if (task->may_wait && !loop_slice_allows(slice) &&
            !atomic_load(&loop->loops->is_stopping)) {
            list_push(&loop->postponed, node);
        } else {
            task->queued = false;
            loop->in_place.has_worked = true;
            task->run(task);
        }
    }
}

void env_soon_run(struct loop *loop)
{
    struct loop_slice slice = {0};
    struct list round;

    list_init(&round);
    list_move(&loop->postponed, &round);
    soon_run_round(loop, &round, &slice);
    for (int i = 0; i < SOON_ROUNDS_MAX && !list_is_empty(&loop->soon); i++) {
        list_move(&loop->soon, &round);
        soon_run_round(loop, &round, &slice);
    }
    if (list_is_empty(&loop->soon) && list_is_empty(&loop->postponed)) {
        uv_idle_stop(&loop->idle);
    } else {
        uv_idle_start(&loop->idle, loop_idle);
    }
}

/* Hands a job to threads of a pool; it comes home by mail. */
static void loop_submit(struct loop *loop, struct work_pool *pool,
                        struct work *work)
{
    must(work->run != NULL && work->done != NULL);
    work->home = loop;
    loop->jobs++;
    uv_ref((uv_handle_t *)&loop->wake); /* it may be about to end */
    if (pool != loop->loops->pool || !in_place_hold(loop, work)) {
        work_submit(pool, work);
    }
}

static void loop_work(struct env *env, struct work *work)
{
    struct loop *loop = loop_of(env);

    loop_submit(loop, loop->loops->pool, work);
}

static void loop_compute(struct env *env, struct work *work)
{
    struct loop *loop = loop_of(env);

    loop_submit(loop, loop->loops->computers, work);
}

void login_work_submit(struct loop *loop, struct work *work)
{
    loop_submit(loop, loop->loops->logins, work);
}

void view_work_submit(struct loop *loop, struct work *work)
{
    loop_submit(loop, loop->loops->scanners, work);
}

void read_work_submit(struct work *work)
{
    struct loop *loop = loop_current();

    work->key = (uint64_t)(uintptr_t)work;
    loop_submit(loop, loop->loops->readers, work);
}

void registry_work_submit(struct loop *loop, struct work *work)
{
    loop_submit(loop, loop->loops->registry, work);
}

/* ---- fences ---- */

static struct env_fence *fence_of(struct mail *mail)
{
    return container_of(mail, struct env_fence, mail);
}

static void fence_arrive(struct mail *mail)
{
    struct loop *here = loop_current();

    mail->next = here->fences;
    here->fences = mail;
}

static void fence_home(struct mail *mail)
{
    struct env_fence *fence = fence_of(mail);

    fence->done(fence);
}

static void loop_fence(struct env *env, struct env_fence *fence)
{
    struct loop *loop = loop_of(env);

    must(fence->done != NULL);
    fence->home = loop;
    fence->hops = 0;
    fence->mail.deliver = fence_arrive;
    mail_send(loop, &fence->mail);
}

/* Takes the fences that have come in, the first one first. */
static struct mail *fences_take(struct loop *loop)
{
    struct mail *newest = loop->fences;
    struct mail *oldest = NULL;

    loop->fences = NULL;
    while (newest != NULL) {
        struct mail *next = newest->next;

        newest->next = oldest;
        oldest = newest;
        newest = next;
    }
    return oldest;
}

static void fences_send_on(struct loop *loop, struct mail *leaving)
{
    while (leaving != NULL) {
        struct env_fence *fence = fence_of(leaving);
        struct loop *home = fence->home;
        unsigned count = loop->loops->count;

        leaving = leaving->next;
        fence->hops++;
        if (fence->hops == count) {
            fence->mail.deliver = fence_home;
        }
        mail_send(&loop->loops->at[(home->index + fence->hops) % count],
                  &fence->mail);
    }
}

/* Does nothing: once it has run, all tasks postponed before it have run too. */
static void fences_release(struct env_task *task)
{
    (void)task;
}

void env_fences_leave(struct loop *loop)
{
    if (!list_is_empty(&loop->soon) || loop->release.queued) {
        return; /* this turn, or that of the held fences, has not ended yet */
    }
    fences_send_on(loop, loop->held_fences);
    loop->held_fences = NULL;
    if (list_is_empty(&loop->postponed)) {
        fences_send_on(loop, fences_take(loop));
    } else if (loop->fences != NULL) {
        loop->held_fences = fences_take(loop);
        loop->release =
            (struct env_task){.run = fences_release, .may_wait = true};
        loop_soon(&loop->env, &loop->release);
    }
}

static void loop_post(struct env *env, struct mail *mail)
{
    mail_send(container_of(env, struct loop, env), mail);
}

const struct env_ops env_loop_ops = {
    .now_ms = loop_now_ms,
    .wall_ms = loop_wall_ms,
    .random = loop_random,
    .timer_set = loop_timer_set,
    .timer_stop = loop_timer_stop,
    .soon = loop_soon,
    .work = loop_work,
    .compute = loop_compute,
    .fence = loop_fence,
    .post = loop_post,
};
