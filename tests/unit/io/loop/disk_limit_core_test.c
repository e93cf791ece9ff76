/* disk_limit_core_test.c - when a disk counts as slow or saturated. */
#include "io/loop/disk_limit_core.h"

#include "lib/fixture.h"

struct disk_run {
    struct slow_spell spell;
    int64_t now_ms;
};

/* Returns the verdict after so many syncs in series. */
static bool syncs(struct disk_run *run, int count, int64_t took_ms)
{
    for (int i = 0; i < count; i++) {
        run->now_ms += took_ms;
        disk_limit_note_sync(&run->spell, took_ms, run->now_ms);
    }
    return disk_limit_is_slow(&run->spell, run->now_ms);
}

static void slow_syncs_count_once_they_last(void **state)
{
    struct disk_run run = {0};

    assert_false(syncs(&run, 10000, 49));
    assert_false(syncs(&run, 200, 50));
    assert_true(syncs(&run, 1, 50));
    assert_int_equal(run.spell.average_ms, 50);
}

static void quick_syncs_or_idleness_end_the_verdict(void **state)
{
    struct disk_run run = {0};

    assert_true(syncs(&run, 10000, 100));
    assert_true(syncs(&run, 3, 1));
    assert_false(disk_limit_is_slow(&run.spell, run.now_ms + 10000));
    assert_false(syncs(&run, DISK_LIMIT_LEAD_MAX, 1));
    assert_false(syncs(&run, 20, 100));
}

static void checkpoints_and_bursts_do_not_add_up(void **state)
{
    struct disk_run run = {0};

    for (int i = 0; i < 20; i++) {
        assert_false(syncs(&run, 8, 1000));
        assert_false(syncs(&run, 10, 5));
    }
    for (int i = 0; i < 20; i++) {
        assert_false(syncs(&run, 8, 1000));
        run.now_ms += 10000;
    }
    assert_false(syncs(&run, 4, 8000));
}

static void a_pause_during_many_syncs_is_not_a_slow_disk(void **state)
{
    struct slow_spell spell = {0};

    for (int i = 0; i < 64; i++) {
        disk_limit_note_sync(&spell, 60000, 70000);
    }
    assert_false(disk_limit_is_slow(&spell, 70000));
}

static bool is_saturated(int64_t waiting, int64_t lasted_ms, int64_t taken)
{
    return disk_limit_is_saturated(
        (struct disk_queue){waiting, lasted_ms, taken});
}

static void only_a_lasting_long_queue_is_saturated(void **state)
{
    assert_true(is_saturated(100, 10000, 4000));
    assert_false(is_saturated(4000, 9999, 4000));  /* a burst */
    assert_false(is_saturated(100, 10000, 40000)); /* a quick disk */
    assert_false(is_saturated(16, 10000, 1000));   /* a job of each loop */
    assert_false(is_saturated(100, 10000, 0));     /* a pause */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slow_syncs_count_once_they_last),
        cmocka_unit_test(quick_syncs_or_idleness_end_the_verdict),
        cmocka_unit_test(checkpoints_and_bursts_do_not_add_up),
        cmocka_unit_test(a_pause_during_many_syncs_is_not_a_slow_disk),
        cmocka_unit_test(only_a_lasting_long_queue_is_saturated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
