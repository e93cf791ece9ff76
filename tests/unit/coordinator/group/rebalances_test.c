/* The list of the last rebalances. */
#include "coordinator/group/rebalances.h"

#include "lib/fixture.h"

#include <string.h>

static void a_rebalance_is_told_when_it_begins_and_when_it_ends(void **state)
{
    static struct rebalances all;
    struct str id = STR_LIT("g");
    uint64_t number = rebalances_begin(&all, id, "why", 2, 100, 5100);
    uint64_t at = 0;
    const struct rebalance *told = rebalances_next(&all, &at);

    assert_int_equal(told->at_ms, 5100);
    assert_int_equal(told->generation, -1);
    assert_int_equal(told->duration_ms, -1);
    assert_null(rebalances_next(&all, &at));
    rebalances_finish(&all, number, 7, 3, 350);
    assert_int_equal(told->generation, 7);
    assert_int_equal(told->members, 3);
    assert_int_equal(told->duration_ms, 250);
    rebalances_fini(&all);
}

/* One that is older than the list ends without a trace. */
static void the_last_thousand_are_kept(void **state)
{
    static struct rebalances all;
    struct str id = STR_LIT("g");
    uint64_t oldest = rebalances_begin(&all, id, "why", 2, 0, 1);
    uint64_t at = 0;
    int64_t expected = 1001;

    for (int64_t i = 2; i <= 2000; i++) {
        rebalances_begin(&all, id, "why", 2, 0, i);
    }
    rebalances_finish(&all, oldest, 7, 3, 5);
    for (const struct rebalance *told = rebalances_next(&all, &at);
         told != NULL; told = rebalances_next(&all, &at)) {
        assert_int_equal(told->at_ms, expected++);
        assert_int_equal(told->duration_ms, -1);
    }
    assert_int_equal(expected, 2001);
    rebalances_fini(&all);
}

static void long_names_leave_room_for_fewer(void **state)
{
    static struct rebalances all;
    static char name[32000];
    struct str id = str_sub(name, sizeof(name));
    uint64_t at = 0;
    int count = 0;

    memset(name, 'g', sizeof(name));
    for (int i = 0; i < 500; i++) {
        rebalances_begin(&all, id, "why", 2, 0, i);
    }
    while (rebalances_next(&all, &at) != NULL) {
        count++;
    }
    assert_int_equal(count, REBALANCES_BYTES_MAX / sizeof(name));
    rebalances_fini(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rebalance_is_told_when_it_begins_and_when_it_ends),
        cmocka_unit_test(the_last_thousand_are_kept),
        cmocka_unit_test(long_names_leave_room_for_fewer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
