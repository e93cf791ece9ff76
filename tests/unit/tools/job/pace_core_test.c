/* pace_core_test.c - the limits of a tail. */
#include "tools/job/pace_core.h"
#include "lib/fixture.h"

/* Returns the records that the round sends. */
static int32_t run_round(struct pace_window *pace, int64_t backlog)
{
    int32_t sent =
        (int32_t)MIN(backlog, (int64_t)pace_allowance(pace, backlog));

    assert_int_equal(pace_end_round(pace, sent, 0, 1), 250);
    return sent;
}

static void a_busy_topic_gets_200_records_in_four_rounds(void **state)
{
    struct pace_window pace = {0};

    (void)state;
    for (int i = 0; i < 12; i++) {
        assert_int_equal(run_round(&pace, 1000000), i % 4 == 0 ? 200 : 0);
    }
}

static void a_steady_topic_below_the_limit_is_sent_at_once(void **state)
{
    struct pace_window pace = {0};

    (void)state;
    for (int i = 0; i < 12; i++) {
        assert_int_equal(run_round(&pace, 50), 50);
    }
}

static void a_burst_waits_instead_of_losing_records(void **state)
{
    struct pace_window pace = {0};

    (void)state;
    assert_int_equal(run_round(&pace, 150), 150);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(run_round(&pace, 150), 0);
    }
    assert_int_equal(run_round(&pace, 150), 150);
}

static void large_fetches_and_many_partitions_lengthen_the_pause(void **state)
{
    struct pace_window pace = {0};

    (void)state;
    assert_int_equal(pace_end_round(&pace, 0, 8 << 20, 1), 2000);
    assert_int_equal(pace_end_round(&pace, 0, 0, 4000), 2000);
    assert_int_equal(pace_end_round(&pace, 0, 1 << 30, 1), 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_topic_gets_200_records_in_four_rounds),
        cmocka_unit_test(a_steady_topic_below_the_limit_is_sent_at_once),
        cmocka_unit_test(a_burst_waits_instead_of_losing_records),
        cmocka_unit_test(large_fetches_and_many_partitions_lengthen_the_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
