/* Which rounds make the history a problem. */
#include "server/lag_history/lag_watch_core.h"

#include "lib/fixture.h"

enum { SECOND = 1000, DAY = 86400 * SECOND, SIZE = 1 << 20 };

static struct lag_watch watch;
static int64_t now_ms;

static enum history_fault run_round(int64_t after_ms,
                                    struct lag_outcome outcome)
{
    now_ms += after_ms;
    outcome.now_ms = now_ms;
    outcome.why = "a reason";
    lag_watch_note(&watch, &outcome);
    return watch.report.fault;
}

static enum history_fault end_with(int64_t after_ms, enum err err)
{
    return run_round(after_ms,
                     (struct lag_outcome){.has_majority = true, .err = err});
}

static int setup(void **state)
{
    (void)state;
    watch = (struct lag_watch){.keep_ms = DAY, .bytes_max = SIZE};
    return 0;
}

static void the_second_failed_write_counts_until_one_succeeds(void **state)
{
    (void)state;
    assert_int_equal(end_with(SECOND, ERR_FULL), HISTORY_IS_WELL);
    assert_int_equal(end_with(SECOND, ERR_FULL), HISTORY_CANNOT_WRITE);
    assert_int_equal(end_with(SECOND, ERR_TOO_LARGE), HISTORY_LACKS_ROOM);
    assert_int_equal(end_with(SECOND, ERR_NONE), HISTORY_IS_WELL);
}

static void a_child_may_fail_for_half_a_minute(void **state)
{
    (void)state;
    for (int i = 0; i < 30; i++) {
        assert_int_equal(end_with(SECOND, ERR_CLOSED), HISTORY_IS_WELL);
    }
    assert_int_equal(end_with(SECOND, ERR_TIMEOUT), HISTORY_CANNOT_READ);
}

static void rounds_without_a_majority_do_not_count(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++) {
        assert_int_equal(
            run_round(DAY, (struct lag_outcome){.err = ERR_CLOSED}),
            HISTORY_IS_WELL);
    }
    assert_int_equal(end_with(DAY, ERR_CLOSED), HISTORY_IS_WELL);
}

static void three_gaps_in_a_row_mean_slow_samples(void **state)
{
    struct lag_outcome late = {.has_majority = true, .missed = 2};

    (void)state;
    assert_int_equal(run_round(DAY, late), HISTORY_IS_WELL);
    assert_int_equal(run_round(DAY, late), HISTORY_IS_WELL);
    assert_int_equal(run_round(DAY, late), HISTORY_IS_SLOW);
    late.missed = 1;
    assert_int_equal(run_round(DAY, late), HISTORY_IS_WELL);
}

static int64_t short_until(int64_t kept_ms, int64_t bytes_max)
{
    run_round(SECOND, (struct lag_outcome){.cut = {DAY, kept_ms, bytes_max}});
    return watch.report.short_until_ms;
}

static void a_cut_counts_for_a_while_unless_the_settings_answer_it(void **state)
{
    (void)state;
    assert_int_equal(short_until(DAY / 2, SIZE), DAY + DAY / 4);
    assert_int_equal(short_until(DAY, SIZE), 0);
    assert_int_equal(short_until(DAY / 2, SIZE / 2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(
            the_second_failed_write_counts_until_one_succeeds, setup),
        cmocka_unit_test_setup(a_child_may_fail_for_half_a_minute, setup),
        cmocka_unit_test_setup(rounds_without_a_majority_do_not_count, setup),
        cmocka_unit_test_setup(three_gaps_in_a_row_mean_slow_samples, setup),
        cmocka_unit_test_setup(
            a_cut_counts_for_a_while_unless_the_settings_answer_it, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
