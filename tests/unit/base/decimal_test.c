/* decimal_test.c - JSON numbers, compared exactly. */
#include "base/decimal.h"

#include "lib/fixture.h"
#include <math.h>

static void numbers_are_ordered_by_their_exact_values(void **state)
{
    /* In ascending order; the numbers of a row are equal. */
    static const char *const rows[][3] = {
        {"-1e400", "-10E399", "-0.1e+401"},
        {"-1.5", "-15e-1", "-1.50"},
        {"-1", "-1.0", "-0.001e3"},
        {"0", "-0", "0.00e99"},
        {"1e-400", "0.1e-399", "10e-401"},
        {"0.1", "1e-1", "0.10"},
        {"0.100000000000000000001", "1.00000000000000000001e-1",
         "100000000000000000001e-21"},
        {"10.01", "1001e-2", "1.001e1"},
        {"100", "1e2", "100.00"},
        {"9007199254740993", "9007199254740993.0", "9.007199254740993e15"},
        {"1e99999999999999999", "10e99999999999999998",
         "1.0e99999999999999999"},
    };

    for (size_t i = 0; i < 3 * ARRAY_COUNT(rows); i++) {
        for (size_t k = 0; k < 3 * ARRAY_COUNT(rows); k++) {
            int order = decimal_compare(str_of(rows[i / 3][i % 3]),
                                        str_of(rows[k / 3][k % 3]));

            if ((order < 0) != (i / 3 < k / 3) ||
                (order > 0) != (i / 3 > k / 3)) {
                fail_msg("%s and %s", rows[i / 3][i % 3], rows[k / 3][k % 3]);
            }
        }
    }
}

static void printed_floats_keep_their_order(void **state)
{
    char texts[2][DECIMAL_BYTES_MAX] = {"0", "0"};
    double before = 0;
    uint64_t seed = 22;

    for (int i = 0; i < 2000; i++) {
        double number = ldexp((double)(int64_t)fixture_random(&seed),
                              (int)(fixture_random(&seed) % 8) - 64);
        int order;

        decimal_print_shortest(number, texts[i % 2]);
        assert_true(decimal_is_shortest(str_of(texts[i % 2]), number));
        order = decimal_compare(str_of(texts[i % 2]), str_of(texts[1 - i % 2]));
        assert_int_equal(order < 0, number < before);
        before = number;
    }
    decimal_print_shortest(0.1, texts[0]);
    assert_string_equal(texts[0], "0.1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_are_ordered_by_their_exact_values),
        cmocka_unit_test(printed_floats_keep_their_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
