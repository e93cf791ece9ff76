/* wal_policy_core_test.c - when the write-ahead log is used. */
#include "lib/fixture.h"
#include "storage/wal/wal_policy_core.h"

static struct wal_policy policy;

static int set_up(void **state)
{
    policy = (struct wal_policy){.limits = {.overlaps_min = 3,
                                            .log_bytes_max = 100,
                                            .queue_bytes_max = 500,
                                            .checkpoint_bytes = 1000,
                                            .idle_ms = 5000,
                                            .age_ms = 30000}};
    return 0;
}

static bool takes(size_t log_bytes, size_t queue_bytes, int overlaps,
                  int64_t now_ms)
{
    return wal_policy_takes(
        &policy, &(struct wal_offer){log_bytes, queue_bytes, overlaps, now_ms});
}

static void turn_on(int64_t now_ms)
{
    assert_false(takes(1, 1, true, now_ms));
    assert_false(takes(1, 1, true, now_ms));
    assert_true(takes(1, 1, true, now_ms));
}

static void only_frequent_small_overlaps_turn_it_on(void **state)
{
    for (int64_t i = 0; i < 10; i++) {
        assert_false(takes(1, 1, false, 0));
        assert_false(takes(101, 101, true, 0));
    }
    for (int64_t i = 0; i < 10; i++) {
        assert_false(takes(1, 1, true, i * 600));
    }
    turn_on(10000);
    assert_true(takes(1, 1, false, 10000));
}

static void a_queue_of_syncs_turns_it_on_at_any_rate(void **state)
{
    assert_false(takes(1, 1, 7, 0));
    assert_false(takes(101, 101, 8, 10000));
    assert_true(takes(1, 1, 8, 20000));
}

static void a_write_waits_for_other_loops_only_on_a_slow_disk(void **state)
{
    assert_int_equal(wal_policy_gather_us(100), 0);
    assert_int_equal(wal_policy_gather_us(2000), 500);
    assert_int_equal(wal_policy_gather_us(60000000), 2500);
}

static void it_takes_no_more_than_its_limits(void **state)
{
    turn_on(0);
    assert_true(takes(100, 500, false, 0));
    assert_false(takes(101, 500, false, 0));
    assert_false(takes(100, 501, false, 0));
    wal_policy_note(&policy, 1999, 0);
    assert_true(takes(1, 1, false, 0));
    wal_policy_note(&policy, 1, 0);
    assert_false(takes(1, 1, false, 0));
    wal_policy_checkpoint(&policy, 2, 0, 0);
    assert_true(takes(1, 1, false, 0));
}

static void a_checkpoint_is_due_by_size_silence_or_age(void **state)
{
    wal_policy_note(&policy, 999, 100);
    assert_false(wal_policy_wants_checkpoint(&policy, 5099));
    assert_true(wal_policy_wants_checkpoint(&policy, 5100));
    wal_policy_note(&policy, 1, 100);
    assert_true(wal_policy_wants_checkpoint(&policy, 100));
    wal_policy_checkpoint(&policy, 2, 10, 100);
    wal_policy_note(&policy, 1, 30000);
    assert_false(wal_policy_wants_checkpoint(&policy, 30099));
    assert_true(wal_policy_wants_checkpoint(&policy, 30100));
}

static void a_checkpoint_turns_it_off_when_idle_or_unshared(void **state)
{
    turn_on(0);
    wal_policy_note(&policy, 1, 0);
    wal_policy_checkpoint(&policy, 1, 0, 0);
    turn_on(0);
    wal_policy_checkpoint(&policy, 2, 0, 4999);
    assert_true(policy.is_on);
    wal_policy_checkpoint(&policy, 2, 0, 5000);
    assert_false(policy.is_on);
}

static void a_pause_ignores_overlaps(void **state)
{
    turn_on(0);
    wal_policy_pause(&policy, 0);
    for (int i = 0; i < 10; i++) {
        assert_false(takes(1, 1, true, 4999));
    }
    turn_on(5000);
}

static void frequent_tiny_appends_of_one_log_keep_it_on(void **state)
{
    policy.limits.tiny_min = 3;
    for (int64_t i = 0; i < 10; i++) {
        assert_false(takes(1, 1, false, i * 600));
    }
    assert_false(takes(1, 1, false, 10000));
    assert_false(takes(1, 1, false, 10000));
    assert_true(takes(1, 1, false, 10000));
    wal_policy_note(&policy, 1, 10000);
    wal_policy_checkpoint(&policy, 1, 0, 11000);
    assert_true(policy.is_on);
    wal_policy_checkpoint(&policy, 1, 0, 12000);
    assert_false(policy.is_on);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_queue_of_syncs_turns_it_on_at_any_rate,
                               set_up),
        cmocka_unit_test(a_write_waits_for_other_loops_only_on_a_slow_disk),
        cmocka_unit_test_setup(frequent_tiny_appends_of_one_log_keep_it_on,
                               set_up),
        cmocka_unit_test_setup(only_frequent_small_overlaps_turn_it_on, set_up),
        cmocka_unit_test_setup(it_takes_no_more_than_its_limits, set_up),
        cmocka_unit_test_setup(a_checkpoint_is_due_by_size_silence_or_age,
                               set_up),
        cmocka_unit_test_setup(a_checkpoint_turns_it_off_when_idle_or_unshared,
                               set_up),
        cmocka_unit_test_setup(a_pause_ignores_overlaps, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
