/* holdup_core_test.c - a leader's judgement of its partition. */
#include "cluster/replica/holdup_core.h"
#include "lib/fixture.h"

enum { NOW_MS = 100000 };

static void each_fact_has_its_cause(void **state)
{
    const struct {
        struct holdup_facts facts;
        enum holdup_cause cause;
        int64_t behind_ms;
    } cases[] = {
        {{0}, HOLDUP_NONE, 0},
        {{.lacks_replicas = true}, HOLDUP_REPLICAS, 0},
        {{.uncommitted_ms = NOW_MS - 4999}, HOLDUP_UNCOMMITTED, 4999},
        {{.uncommitted_ms = NOW_MS - 5000}, HOLDUP_STALL, 5000},
        {{.refusal = HOLDUP_DISK, .refused_ms = NOW_MS - 14999},
         HOLDUP_DISK,
         0},
        {{.refusal = HOLDUP_DISK, .refused_ms = NOW_MS - 15000},
         HOLDUP_NONE,
         0},
        {{.is_at_barrier = true}, HOLDUP_BARRIER, INT64_MAX},
        {{.is_copy = true}, HOLDUP_MIRROR, INT64_MAX},
        {{.is_copy = true, .copied_ms = NOW_MS - 7, .lacks_replicas = true},
         HOLDUP_MIRROR,
         7},
        {{.copied_ms = 1}, HOLDUP_NONE, 0},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct holdup holdup = holdup_judge(&cases[i].facts, NOW_MS);

        assert_int_equal(holdup.cause, cases[i].cause);
        assert_int_equal(holdup.behind_ms, cases[i].behind_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_fact_has_its_cause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
