/* compact_core_test.c - when a log is compacted, and how segments are merged.
 */
#include "lib/fixture.h"
#include "storage/log/compact_core.h"

/* Four segments of a hundred bytes; the last one is active. */
static const struct compact_segment segments[] = {
    {0, 10, 100, 8, .first_timestamp = 500, .max_timestamp = 1000},
    {10, 20, 100, 8, .first_timestamp = 1500, .max_timestamp = 2000},
    {20, 30, 100, 8, .first_timestamp = 2500, .max_timestamp = 3000},
    {30, 40, 100, 8, .first_timestamp = 3500, .max_timestamp = 4000},
};

static struct compact_limits limits(void)
{
    return (struct compact_limits){.safe_end = 30,
                                   .lag_ms_max = INT64_MAX,
                                   .dirty_millionths_min = 500000};
}

static bool is_due(struct compact_limits l, int64_t wall_ms,
                   struct compact_choice *choice)
{
    return compact_is_due(segments, 4, &l, wall_ms, choice);
}

static void compact_takes_all_closed_segments_at_first(void **state)
{
    struct compact_choice choice;

    assert_true(is_due(limits(), 5000, &choice));
    assert_int_equal(choice.from, 0);
    assert_int_equal(choice.end, 30);
    assert_true(choice.due_ms == INT64_MAX);
}

static void compact_waits_until_enough_is_dirty(void **state)
{
    struct compact_limits l = limits();
    struct compact_choice choice;

    l.clean_end = 20; /* a third is dirty */
    assert_false(is_due(l, 5000, &choice));
    l.dirty_millionths_min = 333333;
    assert_true(is_due(l, 5000, &choice));
    assert_int_equal(choice.from, 20);
    l.dirty_millionths_min = 333334;
    assert_false(is_due(l, 5000, &choice));
    l.clean_end = 30;
    l.dirty_millionths_min = 0;
    assert_false(is_due(l, 5000, &choice));
}

/* A run whose map was full ends inside a segment, which is dirty still. */
static void compact_goes_on_inside_a_segment(void **state)
{
    struct compact_limits l = limits();
    struct compact_choice choice;

    l.clean_end = 15;
    assert_true(is_due(l, 5000, &choice));
    assert_int_equal(choice.from, 15);
    assert_int_equal(choice.end, 30);
}

static void compact_leaves_young_records_alone(void **state)
{
    struct compact_limits l = limits();
    struct compact_choice choice;

    l.lag_ms_min = 1000;
    assert_true(is_due(l, 3000, &choice));
    assert_int_equal(choice.end, 20);
    assert_int_equal(choice.due_ms, 1000);
    assert_false(is_due(l, 1999, &choice));
    assert_int_equal(choice.due_ms, 1);
    l.lag_ms_min = INT64_MAX;
    assert_false(is_due(l, 5000, &choice));
    assert_true(choice.due_ms == INT64_MAX);
}

static void compact_does_not_wait_longer_than_the_longest_lag(void **state)
{
    struct compact_limits l = limits();
    struct compact_choice choice;

    l.clean_end = 20;
    l.lag_ms_max = 3000;
    assert_false(is_due(l, 5000, &choice));
    assert_int_equal(choice.due_ms, 500);
    assert_true(is_due(l, 5500, &choice));
    assert_int_equal(choice.from, 20);
    assert_int_equal(choice.end, 30);
}

/* Retention has taken the segments that were clean. */
static void compact_begins_where_the_log_does(void **state)
{
    struct compact_limits l = limits();
    struct compact_choice choice;

    l.clean_end = 5;
    assert_true(compact_is_due(segments + 1, 3, &l, 5000, &choice));
    assert_int_equal(choice.from, 10);
}

static void compact_merges_what_fits_into_a_segment(void **state)
{
    const struct compact_group group = {.base = 0,
                                        .count = 1,
                                        .bytes = 60,
                                        .index_bytes = 4,
                                        .bytes_max = 160,
                                        .index_bytes_max = 12};
    struct compact_group g = group;
    struct compact_segment next = segments[1];

    assert_true(compact_fits(&g, &next));
    g.bytes++;
    assert_false(compact_fits(&g, &next));
    g = group;
    g.index_bytes++;
    assert_false(compact_fits(&g, &next));
    g = group;
    g.count = 32; /* each keeps files open */
    assert_false(compact_fits(&g, &next));
    next.end_offset = INT32_MAX;
    assert_true(compact_fits(&group, &next));
    next.end_offset++;
    assert_false(compact_fits(&group, &next));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compact_takes_all_closed_segments_at_first),
        cmocka_unit_test(compact_waits_until_enough_is_dirty),
        cmocka_unit_test(compact_goes_on_inside_a_segment),
        cmocka_unit_test(compact_leaves_young_records_alone),
        cmocka_unit_test(compact_does_not_wait_longer_than_the_longest_lag),
        cmocka_unit_test(compact_begins_where_the_log_does),
        cmocka_unit_test(compact_merges_what_fits_into_a_segment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
