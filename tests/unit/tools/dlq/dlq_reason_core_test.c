/* dlq_reason_core_test.c - the patterns of reasons, and their groups. */
#include "tools/dlq/dlq_reason_core.h"

#include "base/text.h"
#include "lib/fixture.h"

static void assert_pattern(const char *reason, const char *expected)
{
    struct dlq_pattern once;
    struct dlq_pattern twice;
    struct str pattern = dlq_pattern_of(str_of(reason), &once);

    assert_int_equal(pattern.len, strlen(expected));
    assert_memory_equal(pattern.ptr, expected, pattern.len);
    assert_true(str_eq(dlq_pattern_of(pattern, &twice), pattern));
}

static void a_pattern_keeps_the_place_and_hides_values(void **state)
{
    (void)state;
    assert_pattern("plugins/v2.lua:31: order 17 has no \"id\"",
                   "plugins/v2.lua:31: order * has no \"*\"");
    assert_pattern("items[12].count: 1.5 is below 2.",
                   "items[*].count: * is below *.");
    assert_pattern("id 3f2a-bcde-77 isn't known", "id * isn't known");
    assert_pattern("cut \"within a quote", "cut \"*\"");
    assert_pattern("caf\xc3\xa9 \xff", "caf\xc3\xa9 ?");
    assert_pattern(".lua", ".lua");
    assert_pattern(NULL, "");
}

static void a_long_reason_is_cut_between_characters(void **state)
{
    char reason[3 * DLQ_PATTERN_BYTES_MAX];
    struct dlq_pattern pattern;
    struct str text;

    (void)state;
    for (size_t i = 0; i < sizeof(reason); i++) {
        reason[i] = "\xe2\x82\xac"[i % 3];
    }
    text = dlq_pattern_of(str_sub(reason, sizeof(reason)), &pattern);
    assert_int_equal(text.len, DLQ_PATTERN_BYTES_MAX / 3 * 3);
    assert_true(text_is_utf8(text));
}

static void the_largest_group_comes_first(void **state)
{
    struct dlq_groups groups = {.count = 0};

    (void)state;
    dlq_groups_add(&groups, STR_LIT("rare"), 5);
    dlq_groups_add(&groups, STR_LIT("bad 1"), 9);
    dlq_groups_add(&groups, STR_LIT("bad 2"), 7);
    assert_int_equal(groups.count, 2);
    assert_int_equal(groups.items[0].letters, 2);
    assert_int_equal(groups.items[0].first_at_ms, 7);
    assert_int_equal(groups.items[0].last_at_ms, 9);
    assert_int_equal(groups.items[1].letters, 1);
    assert_int_equal(groups.items[1].last_at_ms, 5);
}

static void patterns_beyond_the_limit_are_only_counted(void **state)
{
    struct dlq_groups groups = {.count = 0};
    char reason[DLQ_GROUPS_MAX + 3];

    (void)state;
    memset(reason, 'x', sizeof(reason));
    for (size_t i = 1; i <= sizeof(reason); i++) {
        dlq_groups_add(&groups, str_sub(reason, i), 0);
    }
    dlq_groups_add(&groups, str_sub(reason, DLQ_GROUPS_MAX), 0);
    assert_int_equal(groups.count, DLQ_GROUPS_MAX);
    assert_int_equal(groups.others, 3);
    assert_int_equal(groups.items[0].letters, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pattern_keeps_the_place_and_hides_values),
        cmocka_unit_test(a_long_reason_is_cut_between_characters),
        cmocka_unit_test(the_largest_group_comes_first),
        cmocka_unit_test(patterns_beyond_the_limit_are_only_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
