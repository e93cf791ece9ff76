/* The refusal of a feature below its level. */
#include "lib/fixture.h"
#include "metadata/model/feature_core.h"

static void it_has_remedies_and_the_words_that_older_programs_read(void **state)
{
    struct why why;

    assert_int_equal(feature_require(8, 8, &why, "it needs"), ERR_NONE);
    assert_int_equal(feature_require(7, 8, &why, "it needs"),
                     ERR_UNSUPPORTED_VERSION);
    assert_int_equal(feature_suggest(&why, ERR_INVALID, "wait"), ERR_INVALID);
    assert_string_equal(
        why.text,
        "it needs feature level 8, and the cluster is at 7: " FEATURE_REMEDY
        ", or wait");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            it_has_remedies_and_the_words_that_older_programs_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
