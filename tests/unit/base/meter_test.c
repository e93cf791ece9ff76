/* The rate that a meter shows. */
#include "base/meter.h"

#include "lib/fixture.h"

static void it_shows_a_steady_rate_and_forgets_it(void **state)
{
    struct meter meter = {0};
    int64_t now_ms = 0;

    assert_int_equal((int)meter_rate(&meter, now_ms), 0);
    for (; now_ms < 200000; now_ms += 100) {
        if (now_ms >= METER_WINDOW_MS) {
            assert_in_range((int)meter_rate(&meter, now_ms), 499, 501);
        }
        meter_add(&meter, now_ms, 50);
    }
    assert_in_range((int)meter_rate(&meter, now_ms + 20000), 100, 300);
    assert_int_equal((int)meter_rate(&meter, now_ms + 60000), 0);
}

static void a_span_counts_no_earlier_event(void **state)
{
    struct meter meter = {0};

    meter_start(&meter, 100300);
    meter_add(&meter, 100400, 9000);
    assert_true(meter_rate_within(&meter, 101200, INT64_MAX) < 0);
    assert_int_equal((int)meter_rate_within(&meter, 101300, INT64_MAX), 9000);
    for (int64_t now_ms = 100500; now_ms < 105000; now_ms += 100) {
        meter_add(&meter, now_ms, 5);
    }
    assert_int_equal((int)meter_rate_within(&meter, 105000, 4550), 50);
    assert_true(meter_rate_within(&meter, 105000, 999) < 0);
    assert_true(meter_rate_within(&meter, 135000, INT64_MAX) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_shows_a_steady_rate_and_forgets_it),
        cmocka_unit_test(a_span_counts_no_earlier_event),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
