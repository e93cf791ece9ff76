/* breaker_core_test.c - a plugin that keeps running away is disabled, and
 * tried again. */
#include "lib/fixture.h"
#include "plugin/attach/breaker_core.h"

static void a_good_plugin_is_always_asked(void **state)
{
    struct breaker breaker = {0};

    (void)state;
    for (int64_t now = 1; now < 1000; now++) {
        assert_true(breaker_lets_through(&breaker, now));
        assert_false(breaker_saw(&breaker, now, false));
    }
}

static void three_runaways_in_a_minute_trip_it(void **state)
{
    struct breaker breaker = {0};

    (void)state;
    assert_false(breaker_saw(&breaker, 1000, true));
    assert_false(breaker_saw(&breaker, 40000, true));
    assert_false(breaker_saw(&breaker, 61000, true)); /* a minute */
    assert_true(breaker_saw(&breaker, 61001, true));
    assert_false(breaker_lets_through(&breaker, 61002));
}

static void one_batch_tries_it_again(void **state)
{
    struct breaker breaker = {0};
    int64_t back = 2 + BREAKER_PAUSE_MS;

    (void)state;
    assert_false(breaker_saw(&breaker, 2, true));
    assert_false(breaker_saw(&breaker, 2, true));
    assert_true(breaker_saw(&breaker, 2, true));
    assert_false(breaker_lets_through(&breaker, back - 1));
    assert_true(breaker_lets_through(&breaker, back));
    assert_false(breaker_lets_through(&breaker, back)); /* one alone */
    assert_true(breaker_saw(&breaker, back, true));
    assert_false(breaker_lets_through(&breaker, back + 1));
    back += BREAKER_PAUSE_MS;
    assert_true(breaker_lets_through(&breaker, back));
    assert_false(breaker_saw(&breaker, back, false));
    assert_true(breaker_lets_through(&breaker, back));
    assert_true(breaker_lets_through(&breaker, back));
}

static void a_shadow_gets_a_burst_and_then_its_share(void **state)
{
    struct breaker breaker = {0};
    int64_t spent_ms = 0;

    (void)state;
    for (int64_t now = 1; now <= 100000; now++) {
        if (breaker_has_time(&breaker, now)) {
            breaker_spend_time(&breaker, now, 1000000);
            spent_ms++;
        }
        assert_true(now > BREAKER_BURST_MS || spent_ms == now);
    }
    assert_int_equal(spent_ms, BREAKER_BURST_MS + 100000 / BREAKER_SHARE);
}

static void a_busy_machine_counts_against_a_shadow_but_no_pause(void **state)
{
    (void)state;
    assert_int_equal(breaker_delay_ns(20, (struct breaker_time){50, 50}), 20);
    assert_int_equal(breaker_delay_ns(20, (struct breaker_time){50, 200}), 80);
    assert_int_equal(breaker_delay_ns(20, (struct breaker_time){50, 9000000}),
                     20 * BREAKER_SLOWDOWN_MAX);
    assert_int_equal(breaker_delay_ns(0, (struct breaker_time){0, 7}), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_good_plugin_is_always_asked),
        cmocka_unit_test(three_runaways_in_a_minute_trip_it),
        cmocka_unit_test(one_batch_tries_it_again),
        cmocka_unit_test(a_shadow_gets_a_burst_and_then_its_share),
        cmocka_unit_test(a_busy_machine_counts_against_a_shadow_but_no_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
