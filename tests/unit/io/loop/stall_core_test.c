/* stall_core_test.c - the cause of a stall. */
#include "io/loop/stall_core.h"

#include "lib/fixture.h"

static enum stall_cause judge(int64_t running_ms, int64_t runnable_ms,
                              int64_t disk_ms, bool was_stopped)
{
    return stall_core_judge(
        4000, (struct stall_times){running_ms, runnable_ms, disk_ms},
        was_stopped);
}

static void the_largest_share_of_the_time_is_the_cause(void **state)
{
    assert_int_equal(judge(300, 700, 3000, false), STALL_BY_DISK);
    assert_int_equal(judge(300, 3500, 0, false), STALL_BY_STARVATION);
    assert_int_equal(judge(3500, 900, 0, false), STALL_BY_WORK);
    assert_int_equal(judge(300, 100, 200, false), STALL_BY_OTHER);
}

static void a_disk_call_is_not_blamed_for_an_interruption(void **state)
{
    assert_int_equal(judge(0, 0, 4000, true), STALL_BY_SIGNAL);
    assert_int_equal(judge(100, 3800, 4000, false), STALL_BY_STARVATION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_share_of_the_time_is_the_cause),
        cmocka_unit_test(a_disk_call_is_not_blamed_for_an_interruption),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
