/* watchdog.c - interrupts a script that takes too long.
 *
 * 1. watchdog_begin() takes a slot: this thread, and when it can be late at the
 *    earliest.
 * 2. The watchdog's thread (watchdog_run) finds a slot that is due and signals
 *    its thread.
 * 3. watchdog_signalled(), there, lets the owner of the script check its time.
 *
 * A slot is FREE, SET, or SIGNALLING while the watchdog uses its thread's
 * name: watchdog_end() waits for that moment, so that no thread is signalled
 * after its end. The signal itself may come late: then its thread runs no
 * script, or another one, which checks its time once more than needed.
 *
 * The watchdog sleeps until the earliest time that it knows of. A later script
 * is usually due later, so a busy process wakes it seldom, and an idle one
 * never. */
#include "plugin/lua/watchdog.h"

#include "base/base.h"
#include "base/must.h"
#include "plugin/lua/allowance_core.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <time.h>

enum { WATCHDOG_SLOTS = 256 }; /* threads that run a script at one time */

enum watchdog_state { WATCHDOG_FREE, WATCHDOG_SET, WATCHDOG_SIGNALLING };

struct watchdog_slot {
    _Atomic int state;
    _Atomic int64_t due_ns; /* monotonic */
    pthread_t thread;
};

static struct {
    pthread_once_t once;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    _Atomic int64_t look_ns; /* INT64_MAX: never; changes under the lock */
    struct watchdog_slot slots[WATCHDOG_SLOTS];
} watchdog = {.once = PTHREAD_ONCE_INIT,
              .lock = PTHREAD_MUTEX_INITIALIZER,
              .look_ns = INT64_MAX};

/* What this thread runs; slot NULL: nothing. */
static _Thread_local struct {
    struct watchdog_slot *volatile slot;
    void (*interrupt)(void *arg);
    void *arg;
    bool takes_signals;
    int64_t paused_at_ns;
    int64_t uncounted_ns;
} watchdog_own;

static int64_t watchdog_read(clockid_t clock)
{
    struct timespec now;

    must(clock_gettime(clock, &now) == 0);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

int64_t watchdog_cpu_ns(void)
{
    return watchdog_read(CLOCK_THREAD_CPUTIME_ID) - watchdog_own.uncounted_ns;
}

int64_t watchdog_now_ns(void)
{
    return watchdog_read(CLOCK_MONOTONIC);
}

int64_t watchdog_guess_cpu_ns(int64_t now_ns)
{
    enum { GUESS_NS = 100000 };
    static _Thread_local int64_t read_at_ns;
    static _Thread_local int64_t cpu_ns;

    if (now_ns - read_at_ns > GUESS_NS) {
        read_at_ns = now_ns;
        cpu_ns = watchdog_cpu_ns();
    }
    return cpu_ns + (now_ns - read_at_ns);
}

/* On the thread that may be late. */
static void watchdog_signalled(int unused)
{
    (void)unused;
    if (watchdog_own.slot != NULL) {
        watchdog_own.interrupt(watchdog_own.arg);
    }
}

/* Signals the threads that are due. Returns the time of the next look. */
static int64_t watchdog_look(int64_t now_ns)
{
    int64_t next_ns = INT64_MAX;

    for (size_t i = 0; i < WATCHDOG_SLOTS; i++) {
        struct watchdog_slot *slot = &watchdog.slots[i];
        int set = WATCHDOG_SET;
        int64_t due_ns;

        if (atomic_load(&slot->state) != WATCHDOG_SET) {
            continue;
        }
        due_ns = atomic_load(&slot->due_ns);
        next_ns = MIN(next_ns, MAX(due_ns, now_ns + ALLOWANCE_TICK_NS));
        if (due_ns <= now_ns && atomic_compare_exchange_strong(
                                    &slot->state, &set, WATCHDOG_SIGNALLING)) {
            pthread_kill(slot->thread, SIGUSR2);
            atomic_store(&slot->state, WATCHDOG_SET);
        }
    }
    return next_ns;
}

/* look_ns is raised before a look, and a slot is set before its thread reads
 * look_ns. So one of the two threads sees the other. */
static void *watchdog_run(void *unused)
{
    (void)unused;
    must(pthread_mutex_lock(&watchdog.lock) == 0);
    for (;;) {
        int64_t look_ns = atomic_load(&watchdog.look_ns);
        int64_t now_ns = watchdog_now_ns();

        if (look_ns == INT64_MAX) {
            must(pthread_cond_wait(&watchdog.wake, &watchdog.lock) == 0);
        } else if (look_ns > now_ns) {
            struct timespec until = {.tv_sec = look_ns / 1000000000,
                                     .tv_nsec = look_ns % 1000000000};

            pthread_cond_timedwait(&watchdog.wake, &watchdog.lock, &until);
        } else {
            atomic_store(&watchdog.look_ns, INT64_MAX);
            atomic_store(&watchdog.look_ns, watchdog_look(now_ns));
        }
    }
    return NULL;
}

/* Makes the watchdog look at due_ns, or earlier. */
static void watchdog_look_by(int64_t due_ns)
{
    if (due_ns >= atomic_load(&watchdog.look_ns)) {
        return;
    }
    must(pthread_mutex_lock(&watchdog.lock) == 0);
    atomic_store(&watchdog.look_ns,
                 MIN(due_ns, atomic_load(&watchdog.look_ns)));
    must(pthread_mutex_unlock(&watchdog.lock) == 0);
    must(pthread_cond_signal(&watchdog.wake) == 0);
}

static void watchdog_start(void)
{
    struct sigaction action = {.sa_handler = watchdog_signalled,
                               .sa_flags = SA_RESTART};
    pthread_condattr_t clock;
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    must(pthread_condattr_init(&clock) == 0);
    must(pthread_condattr_setclock(&clock, CLOCK_MONOTONIC) == 0);
    must(pthread_cond_init(&watchdog.wake, &clock) == 0);
    must(pthread_condattr_destroy(&clock) == 0);
    must(sigaction(SIGUSR2, &action, NULL) == 0);
    sigfillset(&all);
    must(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    must(pthread_create(&thread, NULL, watchdog_run, NULL) == 0);
    must(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    pthread_setname_np(thread, "watchdog");
    must(pthread_detach(thread) == 0);
}

static void watchdog_take_signals(bool takes)
{
    sigset_t own;

    sigemptyset(&own);
    sigaddset(&own, SIGUSR2);
    must(pthread_sigmask(takes ? SIG_UNBLOCK : SIG_BLOCK, &own, NULL) == 0);
    watchdog_own.takes_signals = takes;
}

/* A free slot: there are more than threads. */
static struct watchdog_slot *watchdog_take_slot(int64_t due_ns)
{
    for (size_t i = 0;; i = (i + 1) % WATCHDOG_SLOTS) {
        struct watchdog_slot *slot = &watchdog.slots[i];
        int free = WATCHDOG_FREE;

        /* SIGNALLING keeps the watchdog away until the slot is filled in. */
        if (atomic_compare_exchange_strong(&slot->state, &free,
                                           WATCHDOG_SIGNALLING)) {
            slot->thread = pthread_self();
            atomic_store(&slot->due_ns, due_ns);
            atomic_store(&slot->state, WATCHDOG_SET);
            return slot;
        }
    }
}

void watchdog_begin(int64_t now_ns, int64_t delay_ns,
                    void (*interrupt)(void *arg), void *arg)
{
    int64_t due_ns = now_ns + MAX(delay_ns, (int64_t)ALLOWANCE_TICK_NS);

    must(watchdog_own.slot == NULL);
    must(pthread_once(&watchdog.once, watchdog_start) == 0);
    if (!watchdog_own.takes_signals) {
        watchdog_take_signals(true);
    }
    watchdog_own.interrupt = interrupt;
    watchdog_own.arg = arg;
    atomic_signal_fence(memory_order_seq_cst);
    watchdog_own.slot = watchdog_take_slot(due_ns);
    watchdog_look_by(due_ns);
}

void watchdog_end(void)
{
    struct watchdog_slot *slot = watchdog_own.slot;
    int set = WATCHDOG_SET;

    watchdog_own.slot = NULL;
    atomic_signal_fence(memory_order_seq_cst);
    while (!atomic_compare_exchange_strong(&slot->state, &set, WATCHDOG_FREE)) {
        set = WATCHDOG_SET;
        sched_yield(); /* the watchdog is at its pthread_kill() */
    }
}

void watchdog_pause(void)
{
    if (watchdog_own.slot != NULL) {
        watchdog_take_signals(false);
        watchdog_own.paused_at_ns = watchdog_cpu_ns();
    }
}

void watchdog_resume(void)
{
    if (watchdog_own.slot != NULL) {
        watchdog_own.uncounted_ns +=
            watchdog_cpu_ns() - watchdog_own.paused_at_ns;
        watchdog_take_signals(true);
    }
}
