/* stall.c - see stall.h. */
#include "io/loop/stall.h"

#include "base/must.h"
#include "base/trace.h"
#include "io/loop/disk_meter.h"
#include "io/loop/loop_private.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

enum { STALL_SAMPLE_MS = 500, STALL_NS_PER_MS = 1000000 };

static atomic_bool stall_is_watching;
static _Atomic int64_t stall_continued_ms; /* at the last SIGCONT */
static _Atomic int64_t stall_sum_ms;
static pthread_mutex_t stall_lock = PTHREAD_MUTEX_INITIALIZER;
static int64_t stall_summed_until_ms; /* under the lock */
static struct stall stall_last_long;  /* likewise */

/* This thread's times, from shortly before any stall. */
static _Thread_local struct stall_times stall_sample;
static _Thread_local int64_t stall_sampled_ms;

static void stall_note_signal(int number)
{
    (void)number;
    stall_continued_ms = loop_coarse_ms();
}

void stall_watch(void)
{
    struct sigaction action = {.sa_handler = stall_note_signal,
                               .sa_flags = SA_RESTART};

    must(sigaction(SIGCONT, &action, NULL) == 0);
    stall_is_watching = true;
}

/* Only loop 0 takes signals, and another loop may continue before it. */
static bool stall_was_stopped(int64_t since_ms)
{
    sigset_t pending = {0};

    return (sigpending(&pending) == 0 && sigismember(&pending, SIGCONT) == 1) ||
           stall_continued_ms > since_ms;
}

/* Returns this thread's times since its last sample. */
static struct stall_times stall_take_sample(int64_t now_ms)
{
    FILE *file = fopen("/proc/thread-self/schedstat", "re");
    struct stall_times before = stall_sample;
    char line[80];

    if (file != NULL) {
        char *at = fgets(line, sizeof(line), file);

        if (at != NULL) {
            stall_sample.running_ms = strtoll(at, &at, 10) / STALL_NS_PER_MS;
            stall_sample.runnable_ms = strtoll(at, NULL, 10) / STALL_NS_PER_MS;
        }
        (void)fclose(file);
    }
    stall_sample.disk_ms = disk_meter_thread_ms();
    stall_sampled_ms = now_ms;
    return (struct stall_times){stall_sample.running_ms - before.running_ms,
                                stall_sample.runnable_ms - before.runnable_ms,
                                stall_sample.disk_ms - before.disk_ms};
}

/* Loops that stall together count once, and share a line. */
static void stall_report(struct stall stall)
{
    const struct stall_words *words = stall_core_words(stall.cause);
    int64_t began_ms = stall.ended_ms - stall.lasted_ms;
    bool is_new;

    must(pthread_mutex_lock(&stall_lock) == 0);
    if (stall.ended_ms > stall_summed_until_ms) {
        stall_sum_ms += stall.ended_ms - MAX(began_ms, stall_summed_until_ms);
        stall_summed_until_ms = stall.ended_ms;
    }
    is_new = stall.ended_ms - MAX(began_ms, stall_last_long.ended_ms) >=
             STALL_LONG_MS;
    if (is_new) {
        stall_last_long = stall;
    }
    must(pthread_mutex_unlock(&stall_lock) == 0);
    if (is_new) {
        trace(TRACE_WARN, "this broker stalled for %.1f s, because %s: %s",
              (double)stall.lasted_ms / 1000, words->reason, words->remedy);
    }
}

void stall_check(struct loop *loop, int64_t sleeps_until_ms)
{
    struct loop_stalls *own = &loop->stalls;
    int64_t woke_ms = MIN((int64_t)uv_now(&loop->uv), own->sleeps_until_ms);
    int64_t began_ms = MAX(own->checked_ms, woke_ms);
    int64_t now_ms = loop_coarse_ms();

    if (!atomic_load_explicit(&stall_is_watching, memory_order_relaxed)) {
        return;
    }
    if (own->checked_ms != 0 && now_ms - began_ms >= STALL_SHORT_MS) {
        own->last.lasted_ms = now_ms - began_ms;
        own->last.ended_ms = now_ms;
        own->last.cause =
            stall_core_judge(own->last.lasted_ms, stall_take_sample(now_ms),
                             stall_was_stopped(began_ms + STALL_SHORT_MS / 2));
        stall_report(own->last);
    } else if (now_ms - stall_sampled_ms >= STALL_SAMPLE_MS) {
        (void)stall_take_sample(now_ms);
    }
    own->checked_ms = now_ms;
    own->sleeps_until_ms = sleeps_until_ms;
}

static struct stall stall_if_within(struct stall stall, int64_t within_ms)
{
    return loop_coarse_ms() - stall.ended_ms < within_ms ? stall
                                                         : (struct stall){0};
}

struct stall stall_of_loop(struct loop *loop, int64_t within_ms)
{
    stall_check(loop,
                loop->stalls.sleeps_until_ms); /* it may just have ended */
    return stall_if_within(loop->stalls.last, within_ms);
}

struct stall stall_of_process(struct loop *loop, int64_t within_ms)
{
    struct stall stall;

    stall_check(loop, loop->stalls.sleeps_until_ms);
    must(pthread_mutex_lock(&stall_lock) == 0);
    stall = stall_last_long;
    must(pthread_mutex_unlock(&stall_lock) == 0);
    return stall_if_within(stall, within_ms);
}

int64_t stall_total_ms(void)
{
    return stall_sum_ms;
}
