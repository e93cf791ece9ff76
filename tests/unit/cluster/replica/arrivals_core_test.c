/* When offsets became readable. */
#include "cluster/replica/arrivals_core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Each mark's end is its time, so a result shows its own error. */
static void an_offset_seems_at_most_a_third_younger(void **state)
{
    struct arrivals arrivals = {0};

    for (int64_t now = 1; now < 4 * (int64_t)ARRIVALS_SPAN_MS;
         now += ARRIVALS_SLOT_MS) {
        arrivals_add(&arrivals, (struct arrival){now, now, false});
        for (int64_t age = 30000; age < now && age <= ARRIVALS_SPAN_MS;
             age += age / 10) {
            const struct arrival *mark = arrivals_find(&arrivals, now - age);

            assert_non_null(mark);
            assert_in_range(now - mark->end, age, age * 3 / 2);
        }
    }
}

static void a_clock_that_is_set_back_replaces_the_later_marks(void **state)
{
    struct arrivals arrivals = {0};

    arrivals_add(&arrivals, (struct arrival){10, 1, false});
    arrivals_add(&arrivals, (struct arrival){90, 2, false});
    arrivals_add(&arrivals, (struct arrival){20, 3, false});
    assert_null(arrivals_find(&arrivals, 9));
    assert_int_equal(arrivals_find(&arrivals, 19)->end, 1);
    assert_int_equal(arrivals_find(&arrivals, 99)->end, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_offset_seems_at_most_a_third_younger),
        cmocka_unit_test(a_clock_that_is_set_back_replaces_the_later_marks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
