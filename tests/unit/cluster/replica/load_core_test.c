/* When a broker counts as overloaded. */
#include "cluster/replica/load_core.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TICK_MS = 100, LAG_MS = 1000 };

/* A tick in which ten jobs have finished. */
static bool work(struct load_core *core, uint64_t waiting, uint64_t oldest)
{
    struct work_load now = {.waiting = waiting,
                            .finished = core->last.finished + 10,
                            .oldest = oldest};

    return load_core_tick(core, now, TICK_MS, 0, LAG_MS);
}

static void a_short_queue_is_not_a_backlog(void **state)
{
    struct load_core core = {0};

    assert_false(work(&core, 20, 1));
    assert_false(core.has_backlog);
    assert_true(work(&core, 21, 2));
    assert_true(core.has_backlog);
}

static void a_job_that_hangs_ends_the_backlog(void **state)
{
    struct load_core core = {0};

    for (int i = 0; i <= LAG_MS / TICK_MS; i++) {
        (void)work(&core, 1000, 7);
        assert_true(core.has_backlog);
    }
    (void)work(&core, 1000, 7);
    assert_false(core.has_backlog);
}

static void the_grace_is_as_long_as_the_backlog_and_bounded(void **state)
{
    struct load_core core = {0};
    int ticks = 1;

    for (uint64_t i = 1; i <= 1000; i++) {
        (void)work(&core, 1000, i);
        assert_int_equal(core.grace_ms, MIN(i, 120U) * TICK_MS);
    }
    while (work(&core, 0, 0)) {
        ticks++;
    }
    assert_int_equal(ticks, 120);
}

static void a_busy_loop_excuses_followers_but_not_its_disk(void **state)
{
    struct load_core core = {0};
    struct work_load idle = {0};

    assert_false(load_core_tick(&core, idle, TICK_MS, 19, LAG_MS));
    assert_true(load_core_tick(&core, idle, TICK_MS, 20, LAG_MS));
    assert_false(core.has_backlog);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_short_queue_is_not_a_backlog),
        cmocka_unit_test(a_job_that_hangs_ends_the_backlog),
        cmocka_unit_test(the_grace_is_as_long_as_the_backlog_and_bounded),
        cmocka_unit_test(a_busy_loop_excuses_followers_but_not_its_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
