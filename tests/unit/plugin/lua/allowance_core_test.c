/* allowance_core_test.c - when a call has used up its time. */
#include "lib/fixture.h"
#include "plugin/lua/allowance_core.h"

#define MS INT64_C(1000000)

/* Reads the clock at every tick from `from_ns` on; returns when time is over.
 */
static int64_t end_ns(struct allowance_use *use, int64_t from_ns)
{
    int64_t now_ns = from_ns;

    while (!allowance_read(use, now_ns)) {
        now_ns += ALLOWANCE_TICK_NS;
    }
    return now_ns;
}

static void an_endless_loop_ends_at_the_first_tick_after_its_limit(void **state)
{
    (void)state;
    for (int64_t limit_ns = 2 * MS; limit_ns < 60 * MS; limit_ns += MS / 3) {
        for (int64_t phase_ns = 0; phase_ns < MS; phase_ns += MS / 7) {
            struct allowance_use use = {.allowance.base_ns = limit_ns};

            assert_in_range(end_ns(&use, allowance_quiet_ns(&use) + phase_ns),
                            limit_ns, limit_ns + ALLOWANCE_TICK_NS - 1);
            assert_true(allowance_is_stuck(&use));
        }
    }
}

static void a_jump_of_the_clock_leaves_a_quarter_of_the_time(void **state)
{
    struct allowance_use use = {.allowance.base_ns = 20 * MS};

    (void)state;
    assert_false(allowance_read(&use, 1 * MS));
    assert_int_equal(end_ns(&use, 900 * MS), 905 * MS);
}

static void an_input_that_meets_the_reserve_gets_its_own_time(void **state)
{
    struct allowance_use use = {.allowance = {.base_ns = 8 * MS,
                                              .max_ns = 50 * MS,
                                              .own_ns = 3 * MS,
                                              .own_byte_ns = 1000},
                                .inputs = 9,
                                .earlier_bytes = 5000,
                                .bytes = 7000};

    (void)state;
    assert_int_equal(end_ns(&use, 6 * MS), 11 * MS);
}

static void a_thread_that_does_not_run_loses_no_time(void **state)
{
    struct allowance_use use = {.allowance.base_ns = 20 * MS};

    (void)state;
    for (int i = 0; i < 1000; i++) {
        assert_false(allowance_read(&use, 1 * MS));
    }
    assert_int_equal(end_ns(&use, 1 * MS), 20 * MS);
}

static void bytes_add_time_up_to_the_maximum(void **state)
{
    struct allowance_use use = {
        .allowance = {.base_ns = 2 * MS, .byte_ns = 100, .max_ns = 50 * MS}};

    (void)state;
    use.bytes = 100000;
    assert_int_equal(allowance_limit_ns(&use), 12 * MS);
    use.bytes = 1000000;
    assert_int_equal(allowance_limit_ns(&use), 50 * MS);
}

static void a_script_that_reaches_further_inputs_is_not_stuck(void **state)
{
    struct allowance_use use = {.allowance.base_ns = 20 * MS};

    (void)state;
    use.inputs++;
    assert_false(allowance_read(&use, 15 * MS));
    use.inputs++;
    assert_true(allowance_read(&use, 20 * MS));
    assert_false(allowance_is_stuck(&use));
}

static void a_stall_before_the_first_input_hides_no_endless_loop(void **state)
{
    struct allowance_use use = {.allowance.base_ns = 2 * MS};

    (void)state;
    assert_false(allowance_read(&use, 1 * MS));
    use.inputs++;
    assert_true(allowance_read(&use, 2 * MS));
    assert_true(allowance_is_stuck(&use));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            an_endless_loop_ends_at_the_first_tick_after_its_limit),
        cmocka_unit_test(a_jump_of_the_clock_leaves_a_quarter_of_the_time),
        cmocka_unit_test(an_input_that_meets_the_reserve_gets_its_own_time),
        cmocka_unit_test(a_thread_that_does_not_run_loses_no_time),
        cmocka_unit_test(bytes_add_time_up_to_the_maximum),
        cmocka_unit_test(a_script_that_reaches_further_inputs_is_not_stuck),
        cmocka_unit_test(a_stall_before_the_first_input_hides_no_endless_loop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
