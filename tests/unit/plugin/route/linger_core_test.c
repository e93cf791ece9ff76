/* linger_core_test.c - when parts wait for others, and for how long. */
#include "plugin/route/linger_core.h"

#include "lib/fixture.h"

enum { SMALL = 200, NOW_MS = 5000 };

/* Adds small parts, and returns the wait after the last one. */
static int64_t add(struct linger *linger, int32_t count, int64_t now_ms)
{
    int64_t wait_ms = -1;

    for (int32_t i = 0; i < count; i++) {
        wait_ms = linger_add(linger, SMALL, now_ms);
    }
    return wait_ms;
}

static void commit(struct linger *linger)
{
    linger_release(linger);
    while (linger->open > 0) {
        linger_finish(linger);
    }
}

/* The state after so many parts were written together. */
static struct linger after(int32_t count)
{
    struct linger linger = {0};

    assert_int_equal(add(&linger, count, NOW_MS), 0);
    commit(&linger);
    return linger;
}

static void no_part_waits_under_a_light_load(void **state)
{
    struct linger linger = after(LINGER_PARTS_PER_MS - 1);

    assert_int_equal(add(&linger, 1, NOW_MS), 0);
}

static void parts_wait_until_most_of_the_expected_ones_are_there(void **state)
{
    struct linger linger = after(320);

    assert_int_equal(add(&linger, 239, NOW_MS), 320 / LINGER_PARTS_PER_MS);
    assert_int_equal(add(&linger, 1, NOW_MS), 0);
}

static void parts_that_are_not_committed_count_as_expected(void **state)
{
    struct linger linger = {0};

    assert_int_equal(add(&linger, 60, NOW_MS), 0);
    linger_release(&linger);
    assert_int_equal(add(&linger, 240, NOW_MS), 0);
    commit(&linger);
    assert_true(add(&linger, 224, NOW_MS) > 0);
    assert_int_equal(add(&linger, 1, NOW_MS), 0);
}

static void the_wait_is_bounded(void **state)
{
    struct linger linger = after(100000);

    assert_int_equal(add(&linger, 1, NOW_MS), LINGER_MS_MAX);
}

static void a_trickle_of_parts_does_not_prolong_the_wait(void **state)
{
    struct linger linger = after(320);

    for (int64_t ms = 0; ms < LINGER_MS_MAX; ms++) {
        assert_int_equal(add(&linger, 1, NOW_MS + ms),
                         MIN(INT64_C(2), LINGER_MS_MAX - ms));
    }
    assert_int_equal(add(&linger, 1, NOW_MS + LINGER_MS_MAX + 1), 0);
}

static void parts_wait_longer_in_a_cluster(void **state)
{
    struct linger linger = after(320);

    linger.is_in_cluster = true;
    assert_int_equal(add(&linger, 1, NOW_MS), 10);
}

static void one_small_group_does_not_shrink_the_next(void **state)
{
    struct linger linger = after(320);

    assert_true(add(&linger, 100, NOW_MS) > 0);
    commit(&linger);
    assert_true(add(&linger, 200, NOW_MS) > 0);
}

static void a_large_part_ends_the_wait(void **state)
{
    struct linger linger = after(320);

    assert_int_equal(linger_add(&linger, LINGER_PART_BYTES_MAX + 1, NOW_MS), 0);
}

static void a_load_that_has_ended_delays_parts_at_most_once(void **state)
{
    struct linger linger = after(320);

    assert_true(add(&linger, 1, NOW_MS) > 0);
    commit(&linger);
    assert_int_equal(add(&linger, 1, NOW_MS), 0);
    linger = after(320);
    assert_int_equal(add(&linger, 1, NOW_MS + LINGER_FORGET_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_part_waits_under_a_light_load),
        cmocka_unit_test(parts_wait_until_most_of_the_expected_ones_are_there),
        cmocka_unit_test(parts_that_are_not_committed_count_as_expected),
        cmocka_unit_test(the_wait_is_bounded),
        cmocka_unit_test(a_trickle_of_parts_does_not_prolong_the_wait),
        cmocka_unit_test(parts_wait_longer_in_a_cluster),
        cmocka_unit_test(one_small_group_does_not_shrink_the_next),
        cmocka_unit_test(a_large_part_ends_the_wait),
        cmocka_unit_test(a_load_that_has_ended_delays_parts_at_most_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
