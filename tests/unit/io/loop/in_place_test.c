/* in_place_test.c - syncs that a loop runs itself, and its standby. */
#include "base/must.h"
#include "io/loop/loop.h"
#include "io/loop/sync_pace_core.h"

#include "lib/fixture.h"
#include <semaphore.h>
#include <string.h>

enum { KEY = 1, JOBS_MAX = 1000000 };

static struct {
    struct loops *loops;
    struct loop *loop;
    struct work sync;
    struct work later; /* of the same key */
    struct mail mail;
    struct env_timer timer;
    struct env_task task;
    sem_t hang;
    void (*on_first)(void); /* within the first sync in place */
    void (*after_first)(void);
    int jobs;
    int begun;
    int in_place;
    int jobs_left; /* after the first in place */
    bool later_has_run;
    bool later_is_done;
} w;

static void sync_begin(struct work *work)
{
    must(loop_is_current(w.loop));
    w.begun++;
}

static void sync_run(struct work *work)
{
    w.jobs++;
    must(w.begun == w.jobs && w.jobs < JOBS_MAX);
    if (loop_is_current(w.loop) && ++w.in_place == 1 && w.on_first != NULL) {
        w.on_first();
    }
}

static void sync_done(struct work *work)
{
    must(loop_is_current(w.loop));
    if (w.in_place > 0 && w.jobs_left-- == 0) {
        loops_stop(w.loops);
        return;
    }
    env_work(loop_env(w.loop), work);
    if (w.in_place > 0 && w.after_first != NULL) {
        w.after_first();
    }
}

static void submit(struct mail *mail)
{
    env_work(loop_env(w.loop), &w.sync);
}

static void start(void *arg)
{
    w.mail.deliver = submit;
    mail_send(w.loop, &w.mail);
}

static void later_run(struct work *work)
{
    must(w.begun == w.jobs);
    w.later_has_run = true;
}

static void later_done(struct work *work)
{
    w.later_is_done = true;
}

/* Repeats a small sync until it has run in place, and so many times more. */
static void run(unsigned loop, void (*on_first)(void),
                void (*after_first)(void), int jobs_left)
{
    memset(&w, 0, sizeof(w));
    w.on_first = on_first;
    w.after_first = after_first;
    w.jobs_left = jobs_left;
    w.sync = (struct work){.begin = sync_begin,
                           .run = sync_run,
                           .done = sync_done,
                           .key = KEY,
                           .is_small_sync = true};
    w.later = (struct work){.run = later_run, .done = later_done, .key = KEY};
    must(sem_init(&w.hang, 0, 0) == 0);
    assert_int_equal(loops_open(2, 2, &w.loops, NULL), ERR_NONE);
    w.loop = loops_at(w.loops, loop);
    loops_run(w.loops, start, NULL);
    loops_close(w.loops);
    assert_true(w.jobs > SYNC_PACE_STREAK);
    assert_int_equal(w.in_place, 1);
}

static void submit_later(void)
{
    env_work(loop_env(w.loop), &w.later);
}

static void end_hang(struct env_timer *timer)
{
    must(loop_is_current(w.loop) && !w.later_has_run);
    must(sem_post(&w.hang) == 0);
}

static void meanwhile(struct mail *mail)
{
    if (w.jobs_left == 0) {
        submit_later();
    }
    w.timer.fire = end_hang;
    env_timer_set(loop_env(w.loop), &w.timer, 100);
}

/* Only the loop can end the hang. */
static void hang(void)
{
    w.mail.deliver = meanwhile;
    mail_send(w.loop, &w.mail);
    must(sem_wait(&w.hang) == 0);
}

static void a_loop_goes_on_during_a_hang_and_then_uses_threads(void **state)
{
    run(0, hang, NULL, 200);
    run(1, hang, NULL, 200);
}

static void a_job_of_the_same_key_waits_for_a_sync_that_hangs(void **state)
{
    run(0, hang, NULL, 0);
    assert_true(w.later_is_done);
}

static void a_job_of_the_same_key_does_not_pass_a_held_sync(void **state)
{
    run(0, NULL, submit_later, 1);
    assert_true(w.later_is_done);
}

static void keep_busy(struct env_task *task)
{
    if (w.jobs_left >= 0) {
        env_soon(loop_env(w.loop), task);
    }
}

static void make_busy(void)
{
    w.task.run = keep_busy;
    keep_busy(&w.task);
}

static void a_busy_loop_gives_its_syncs_to_threads(void **state)
{
    run(0, NULL, make_busy, 50);
}

/* Notes 200 syncs on threads, and returns the time after them. */
static int64_t note_many(struct sync_pace *pace, int64_t took_us,
                         int64_t gap_us)
{
    for (int i = 0; i < 200; i++) {
        sync_pace_note(pace, took_us, false, pace->last_us + gap_us);
    }
    return pace->last_us;
}

static void only_frequent_quick_syncs_run_in_place(void **state)
{
    struct sync_pace pace = {0};

    assert_false(sync_pace_allows(&pace, note_many(&pace, 100, 100000)));
    assert_false(sync_pace_allows(&pace, note_many(&pace, 2000, 3000)));
    assert_true(sync_pace_allows(&pace, note_many(&pace, 100, 3000)));
    assert_false(sync_pace_allows(&pace, pace.last_us + SYNC_PACE_GAP_US));
    sync_pace_note(&pace, SYNC_PACE_SLOW_US, true, pace.last_us);
    assert_false(sync_pace_allows(&pace, note_many(&pace, 100, 3000)));
    assert_true(sync_pace_allows(&pace, note_many(&pace, 100, 3000)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loop_goes_on_during_a_hang_and_then_uses_threads),
        cmocka_unit_test(a_job_of_the_same_key_waits_for_a_sync_that_hangs),
        cmocka_unit_test(a_job_of_the_same_key_does_not_pass_a_held_sync),
        cmocka_unit_test(a_busy_loop_gives_its_syncs_to_threads),
        cmocka_unit_test(only_frequent_quick_syncs_run_in_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
