/* barrier_test.c - jobs that wait for a sync of the volume. */
#include "lib/fixture.h"
#include "lib/simdisk.h"
#include "lib/simenv.h"
#include "storage/wal/barrier.h"

static bool is_done;

static void run(struct barrier_job *job)
{
    if (job->passed == 0 && barrier_suits(job, "/")) {
        barrier_await(job);
    }
}

static void done(struct barrier_job *job)
{
    is_done = true;
}

static void a_disabled_barrier_releases_its_jobs_without_a_sync(void **state)
{
    struct barrier_job job = {
        .work.client = BARRIER_STEPS, .run = run, .done = done};
    struct barrier *barrier;
    struct simdisk *sim = simdisk_open();
    struct simclock clock;
    struct simenv *simenv;

    simclock_init(&clock, 1);
    simenv = simenv_open(&clock, simdisk_disk(sim));
    barrier = barrier_open(simenv_env(simenv), "/", 1, 1000);
    barrier_expect(barrier, +2);
    barrier_submit(barrier, simenv_env(simenv), &job);
    simclock_run_for_ms(&clock, 100);
    assert_int_equal(barrier_waiting_count(), 1);
    barrier_disable(barrier);
    simclock_run_for_ms(&clock, 3000);
    assert_true(is_done);
    assert_int_equal(job.passed, 0);
    barrier_close(barrier);
    simenv_close(simenv);
    simdisk_close(sim);
    simclock_fini(&clock);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disabled_barrier_releases_its_jobs_without_a_sync),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
