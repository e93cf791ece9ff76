/* clocks_core_test.c - the time of the majority, and whose clock is wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cluster/controller/clocks_core.h"

static const int64_t HOUR = 3600000;

/* hours: a digit for each broker's clock. Broker 1 judges. */
static struct clocks_verdict judge(const char *hours)
{
    struct clock_reading readings[8] = {0};
    int32_t count = 0;

    for (; hours[count] != '\0'; count++) {
        readings[count] =
            (struct clock_reading){count + 1, (hours[count] - '0') * HOUR};
    }
    return clocks_judge(readings, (size_t)count, HOUR);
}

static void a_minority_is_outvoted(void **state)
{
    static const char *const all[] = {"955",  "155",  "591",   "9555",
                                      "1555", "5559", "99555", "51155"};

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        struct clocks_verdict verdict = judge(all[i]);

        assert_true(verdict.has_majority);
        assert_int_equal(verdict.median_ms, 5 * HOUR);
        assert_int_equal(verdict.skew_ms, (all[i][0] - '5') * HOUR);
    }
}

static void two_halves_have_no_majority(void **state)
{
    static const char *const all[] = {"95", "59", "9955", "5599"};

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        struct clocks_verdict verdict = judge(all[i]);

        assert_false(verdict.has_majority);
        assert_int_equal(verdict.median_ms, 5 * HOUR);
        assert_int_not_equal(all[i][verdict.reference - 1], all[i][0]);
    }
}

static void a_single_clock_is_not_judged(void **state)
{
    assert_false(judge("5").has_majority);
    assert_int_equal(judge("5").skew_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_minority_is_outvoted),
        cmocka_unit_test(two_halves_have_no_majority),
        cmocka_unit_test(a_single_clock_is_not_judged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
