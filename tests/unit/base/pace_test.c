/* The speed of a position that moves in steps. */
#include "base/pace.h"

#include "base/base.h"
#include "lib/fixture.h"

static int rate(const struct pace *pace, int64_t idle_ms)
{
    return (int)pace_rate(pace, idle_ms).per_second;
}

static void a_steady_rate_shows_no_sawtooth(void **state)
{
    static const int64_t intervals_ms[] = {1000, 5000, 60000, 300000};

    for (size_t i = 0; i < ARRAY_COUNT(intervals_ms); i++) {
        struct pace pace = {0};

        for (int step = 0; step < 100; step++) {
            pace_step(&pace, intervals_ms[i], intervals_ms[i] / 10);
            assert_int_equal(rate(&pace, 0), 100);
            assert_int_equal(rate(&pace, intervals_ms[i]), 100);
        }
    }
}

static void it_is_unknown_until_steps_cover_a_second(void **state)
{
    struct pace pace = {0};

    assert_int_equal(rate(&pace, 5000), -1);
    pace_step(&pace, 2, 500);
    assert_int_equal(rate(&pace, 0), -1);
    pace_step(&pace, 998, 500);
    assert_int_equal(rate(&pace, 0), 1000);
    assert_int_equal(pace_rate(&pace, 300).span_ms, 1300);
}

static void it_falls_to_zero_when_steps_end(void **state)
{
    struct pace pace = {0};

    assert_int_equal(rate(&pace, 15001), 0);
    pace_step(&pace, 5000, 500);
    assert_int_equal(rate(&pace, 10000), 25);
    assert_int_equal(rate(&pace, 15001), 0);
}

static void it_forgets_an_old_rate_and_a_pause(void **state)
{
    struct pace pace = {0};

    for (int step = 0; step < 20; step++) {
        pace_step(&pace, 5000, step < 14 ? 500 : 5000);
    }
    assert_int_equal(rate(&pace, 0), 1000);
    pace_step(&pace, 120000, 1);
    pace_step(&pace, 5000, 50);
    assert_int_equal(rate(&pace, 0), 10);
}

static void a_jump_of_the_position_or_the_clock_starts_anew(void **state)
{
    static const int64_t steps[][2] = {
        {1000, -1}, {-1, 1}, {1000, INT64_MAX}, {INT64_MAX, 1}};

    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        struct pace pace = {0};

        pace_step(&pace, 5000, 500);
        pace_step(&pace, steps[i][0], steps[i][1]);
        assert_int_equal(rate(&pace, 0), -1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_steady_rate_shows_no_sawtooth),
        cmocka_unit_test(it_is_unknown_until_steps_cover_a_second),
        cmocka_unit_test(it_falls_to_zero_when_steps_end),
        cmocka_unit_test(it_forgets_an_old_rate_and_a_pause),
        cmocka_unit_test(a_jump_of_the_position_or_the_clock_starts_anew),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
