/* stall.c - see stall.h. */
#include "io/loop/stall.h"

#include "base/must.h"
#include "base/trace.h"
#include "io/loop/disk_meter.h"
#include "io/loop/disk_watch.h"
#include "io/loop/loop_private.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

enum { STALL_SAMPLE_MS = 500, STALL_NS_PER_MS = 1000000 };

static atomic_bool stall_is_watching;
static _Atomic int64_t stall_continued_ms; /* at the last SIGCONT */

/* These belong to loop 0. */
static int64_t stall_sum_ms;
static int64_t stall_summed_until_ms;
static struct stall stall_last_own;
static struct stall stall_last_long;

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

/* On loop 0, because another loop may continue before SIGCONT is handled. Loops
 * that stall together count once, and share a line. */
static struct stall stall_report(const struct loop_stalls *of)
{
    struct stall stall = of->found;
    int64_t began_ms = stall.ended_ms - stall.lasted_ms;
    bool was_stopped = stall_continued_ms > began_ms + stall.lasted_ms / 2;

    stall.cause = stall_core_judge(stall.lasted_ms, of->spent, was_stopped);
    if (stall.ended_ms > stall_summed_until_ms) {
        stall_sum_ms += stall.ended_ms - MAX(began_ms, stall_summed_until_ms);
        stall_summed_until_ms = stall.ended_ms;
    }
    if (stall.ended_ms - MAX(began_ms, stall_last_long.ended_ms) >=
        STALL_LONG_MS) {
        const struct stall_words *words = stall_core_words(stall.cause);

        stall_last_long = stall;
        trace(TRACE_WARN, "this broker stalled for %.1f s, because %s: %s",
              (double)stall.lasted_ms / 1000, words->reason, words->remedy);
    }
    return stall;
}

/* A stall of loop 0 may have ended within its current turn. */
static void stall_check_now(void)
{
    struct loop *loop = loop_current();

    must(loop->index == 0);
    stall_check(loop, loop->stalls.sleeps_until_ms);
}

static void stall_deliver(struct mail *mail)
{
    struct loop_stalls *of = container_of(mail, struct loop_stalls, mail);

    stall_check_now();
    (void)stall_report(of);
    of->is_mailed = false;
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
    if (own->checked_ms != 0 && now_ms - began_ms >= STALL_SHORT_MS &&
        !own->is_mailed) {
        own->found =
            (struct stall){.lasted_ms = now_ms - began_ms, .ended_ms = now_ms};
        own->spent = stall_take_sample(now_ms);
        if (loop->index == 0) {
            stall_last_own = stall_report(own);
        } else {
            own->is_mailed = true;
            own->mail.deliver = stall_deliver;
            mail_send(&loop->loops->at[0], &own->mail);
        }
    } else if (now_ms - stall_sampled_ms >= STALL_SAMPLE_MS) {
        (void)stall_take_sample(now_ms);
        disk_watch_check(loop);
    }
    own->checked_ms = now_ms;
    own->sleeps_until_ms = sleeps_until_ms;
}

static struct stall stall_if_within(struct stall stall, int64_t within_ms)
{
    return loop_coarse_ms() - stall.ended_ms < within_ms ? stall
                                                         : (struct stall){0};
}

struct stall stall_of_control_loop(int64_t within_ms)
{
    stall_check_now();
    return stall_if_within(stall_last_own, within_ms);
}

struct stall stall_of_any_loop(int64_t within_ms)
{
    stall_check_now();
    return stall_if_within(stall_last_long, within_ms);
}

int64_t stall_total_ms(void)
{
    return stall_sum_ms;
}
