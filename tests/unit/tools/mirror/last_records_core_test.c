/* Which last records confirm that a copy has the source's history. */
#include "tools/mirror/last_records_core.h"

#include "lib/fixture.h"

/* A letter is a key, a capital has another value, and '-' is compacted. */
static void fill(struct last_records *side, const char *records)
{
    side->count = (int32_t)strlen(records);
    for (int32_t i = 0; i < side->count; i++) {
        uint64_t letter = (uint64_t)records[i];

        side->records[i] =
            (struct last_record){letter == '-' ? 0 : letter | ' ', letter};
    }
}

static bool confirms(const char *ours, const char *theirs, bool is_masked)
{
    static struct last_records sides[2];

    fill(&sides[0], ours);
    fill(&sides[1], theirs);
    sides[0].is_masked = is_masked;
    return last_records_compare(&sides[0], &sides[1], NULL) == ERR_NONE;
}

static void only_common_offsets_count(void **state)
{
    assert_true(confirms("a-c", "-bc", false));
    assert_false(confirms("abc", "xbc", false));
}

static void the_source_must_have_the_last_record(void **state)
{
    assert_true(confirms("ab-", "-bc", false));
    assert_false(confirms("abc", "ab-", false));
    assert_false(confirms("---", "abc", false));
}

static void masked_values_do_not_count(void **state)
{
    assert_false(confirms("ab", "aB", false));
    assert_true(confirms("ab", "aB", true));
    assert_false(confirms("ab", "ac", true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_common_offsets_count),
        cmocka_unit_test(the_source_must_have_the_last_record),
        cmocka_unit_test(masked_values_do_not_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
