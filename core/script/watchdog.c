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
 * While no slot is set the watchdog sleeps: an idle process does not wake up.
 */
#include "script/watchdog.h"

#include "base/base.h"
#include "base/must.h"
#include "script/allowance_core.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <time.h>

enum {
    WATCHDOG_SLOTS = 256,      /* threads that run a script at one time */
    WATCHDOG_IDLE_ROUNDS = 50, /* without a slot, before it sleeps */
};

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
    _Atomic bool is_asleep;
    struct watchdog_slot slots[WATCHDOG_SLOTS];
} watchdog = {.once = PTHREAD_ONCE_INIT,
              .lock = PTHREAD_MUTEX_INITIALIZER,
              .wake = PTHREAD_COND_INITIALIZER};

/* What this thread runs; slot NULL: nothing. */
static _Thread_local struct {
    struct watchdog_slot *volatile slot;
    void (*interrupt)(void *arg);
    void *arg;
    bool takes_signals;
} watchdog_own;

static int64_t watchdog_read(clockid_t clock)
{
    struct timespec now;

    must(clock_gettime(clock, &now) == 0);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

int64_t watchdog_cpu_ns(void)
{
    return watchdog_read(CLOCK_THREAD_CPUTIME_ID);
}

/* On the thread that may be late. */
static void watchdog_signalled(int unused)
{
    (void)unused;
    if (watchdog_own.slot != NULL) {
        watchdog_own.interrupt(watchdog_own.arg);
    }
}

/* Signals who is due; gives whether any slot is set. */
static bool watchdog_look(void)
{
    int64_t now_ns = watchdog_read(CLOCK_MONOTONIC);
    bool is_any_set = false;

    for (size_t i = 0; i < WATCHDOG_SLOTS; i++) {
        struct watchdog_slot *slot = &watchdog.slots[i];
        int set = WATCHDOG_SET;

        if (atomic_load(&slot->state) != WATCHDOG_SET) {
            continue;
        }
        is_any_set = true;
        if (atomic_load(&slot->due_ns) <= now_ns &&
            atomic_compare_exchange_strong(&slot->state, &set,
                                           WATCHDOG_SIGNALLING)) {
            pthread_kill(slot->thread, SIGUSR2);
            atomic_store(&slot->state, WATCHDOG_SET);
        }
    }
    return is_any_set;
}

/* Sleeps until a slot is set. is_asleep is published before the last look, a
 * slot before the look at is_asleep: one of the two sees the other. */
static void watchdog_sleep(void)
{
    must(pthread_mutex_lock(&watchdog.lock) == 0);
    atomic_store(&watchdog.is_asleep, true);
    if (watchdog_look()) {
        atomic_store(&watchdog.is_asleep, false);
    }
    while (atomic_load(&watchdog.is_asleep)) {
        must(pthread_cond_wait(&watchdog.wake, &watchdog.lock) == 0);
    }
    must(pthread_mutex_unlock(&watchdog.lock) == 0);
}

static void *watchdog_run(void *unused)
{
    const struct timespec period = {.tv_nsec = ALLOWANCE_TICK_NS};
    int idle_rounds = 0;

    (void)unused;
    for (;;) {
        idle_rounds = watchdog_look() ? 0 : idle_rounds + 1;
        if (idle_rounds > WATCHDOG_IDLE_ROUNDS) {
            watchdog_sleep();
            idle_rounds = 0;
        }
        nanosleep(&period, NULL);
    }
    return NULL;
}

static void watchdog_start(void)
{
    struct sigaction action = {.sa_handler = watchdog_signalled,
                               .sa_flags = SA_RESTART};
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    must(sigaction(SIGUSR2, &action, NULL) == 0);
    sigfillset(&all);
    must(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    must(pthread_create(&thread, NULL, watchdog_run, NULL) == 0);
    must(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    pthread_setname_np(thread, "watchdog");
    must(pthread_detach(thread) == 0);
}

static void watchdog_take_signals(void)
{
    sigset_t own;

    sigemptyset(&own);
    sigaddset(&own, SIGUSR2);
    must(pthread_sigmask(SIG_UNBLOCK, &own, NULL) == 0);
    watchdog_own.takes_signals = true;
}

/* A free slot: there are more than threads. */
static struct watchdog_slot *watchdog_take_slot(int64_t delay_ns)
{
    for (size_t i = 0;; i = (i + 1) % WATCHDOG_SLOTS) {
        struct watchdog_slot *slot = &watchdog.slots[i];
        int free = WATCHDOG_FREE;

        /* SIGNALLING keeps the watchdog away until the slot is filled in. */
        if (atomic_compare_exchange_strong(&slot->state, &free,
                                           WATCHDOG_SIGNALLING)) {
            slot->thread = pthread_self();
            atomic_store(&slot->due_ns,
                         watchdog_read(CLOCK_MONOTONIC) + delay_ns);
            atomic_store(&slot->state, WATCHDOG_SET);
            return slot;
        }
    }
}

void watchdog_begin(int64_t delay_ns, void (*interrupt)(void *arg), void *arg)
{
    must(watchdog_own.slot == NULL);
    must(pthread_once(&watchdog.once, watchdog_start) == 0);
    if (!watchdog_own.takes_signals) {
        watchdog_take_signals();
    }
    watchdog_own.interrupt = interrupt;
    watchdog_own.arg = arg;
    atomic_signal_fence(memory_order_seq_cst);
    watchdog_own.slot = watchdog_take_slot(delay_ns);
    if (atomic_load(&watchdog.is_asleep)) {
        must(pthread_mutex_lock(&watchdog.lock) == 0);
        atomic_store(&watchdog.is_asleep, false);
        must(pthread_cond_signal(&watchdog.wake) == 0);
        must(pthread_mutex_unlock(&watchdog.lock) == 0);
    }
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
