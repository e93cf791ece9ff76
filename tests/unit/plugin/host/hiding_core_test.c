/* hiding_core_test.c - which paths a mask concerns. test_fields_agree.py
 * compares this with `redact` itself. */
#include "plugin/host/hiding_core.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_mask_covers_whole_names(void **state)
{
    static const struct {
        const char *mask, *field;
        bool covers;
    } rows[] = {
        {"a", "a", true},
        {"a", "a.b", true},
        {"a", "ab", false},
        {"a.b", "a", false},
        {"answers.1", "answers.1", true},
        {"answers.1", "answers.2", false},
        {"a.b", "a.1.b", false},
        {"a.b", "\"a.b\".c", true},
        {"a.b.c", "\"a.b\".c", true},
        {"a", "\"a.b\".c", false},
        {"a.b", "a.fields.b", false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (hiding_covers(str_of(rows[i].mask), str_of(rows[i].field), false) !=
            rows[i].covers) {
            fail_msg("%s and %s", rows[i].mask, rows[i].field);
        }
    }
    assert_true(hiding_covers(STR_LIT("a.b"), STR_LIT("a.fields.b"), true));
}

static void a_path_reaches_a_field_in_any_notation(void **state)
{
    static const struct {
        const char *path, *field;
        enum hiding_reach reach;
    } rows[] = {
        {"a.0.b", "a.b", HIDING_WITHIN},
        {"$.a[0].b.c", "a.b", HIDING_WITHIN},
        {"a.0", "a.b", HIDING_AROUND},
        {"a.c", "a.b", HIDING_APART},
        {"a.1", "a.1", HIDING_WITHIN},
        {"\"a.b\".c", "a.b.c", HIDING_WITHIN},
        {"a.b.c", "\"a.b\".c", HIDING_WITHIN},
        {"a.b", "\"a.b\".c", HIDING_AROUND},
        {"a", "\"a.b\".c", HIDING_APART},
        {"\"a.b\".c", "a", HIDING_APART},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (hiding_reach(str_of(rows[i].path), str_of(rows[i].field)) !=
            rows[i].reach) {
            fail_msg("%s and %s", rows[i].path, rows[i].field);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mask_covers_whole_names),
        cmocka_unit_test(a_path_reaches_a_field_in_any_notation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
