/* older_core_test.c - tells an older folder from a damaged list of epochs. */
#include "storage/offline/older_core.h"

#include "base/crc32c.h"
#include "lib/fixture.h"

static void a_list_has_an_epoch_only_at_its_offsets(void **state)
{
    struct epochs list = {0};

    assert_false(older_list_has(&list, 0, 0));
    assert_false(epochs_decode(&list, STR_LIT("0\n2\n3 10\n5 20\n")));
    assert_true(older_list_has(&list, 19, 3));
    assert_false(older_list_has(&list, 20, 3));
    assert_false(older_list_has(&list, 30, 6));
    assert_true(older_list_has(&list, 9, 2));
    assert_false(older_list_has(&list, 9, 4));
    epochs_fini(&list);
}

static void the_segment_overrules_the_list(void **state)
{
    static const struct {
        struct older_facts facts;
        bool is_older;
    } cases[] = {
        {{5, 5, 1, false}, false},   /* a wrong list */
        {{5, 4, 1, true}, false},    /* and a lost first batch of the epoch */
        {{5, -1, -1, false}, false}, /* an empty folder */
        {{5, 4, 4, false}, true},    /* from before the election */
        {{5, 4, -1, false}, true},   /* and without a list */
        {{5, -1, 4, false}, true},   /* or without the segment */
        {{5, 6, 6, true}, true},     /* with an epoch that was cut since */
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(older_judge(cases[i].facts), cases[i].is_older);
    }
}

static void a_list_may_have_grown_above_the_point(void **state)
{
    struct str stored = STR_LIT("0\n1\n3 10\n");
    uint32_t crc = crc32c(0, stored.ptr, stored.len);
    struct epochs list = {0};

    assert_false(epochs_decode(&list, STR_LIT("0\n2\n3 10\n5 20\n")));
    assert_true(epochs_extend(&list, crc, 20));
    assert_false(epochs_extend(&list, crc, 21));
    assert_false(epochs_extend(&list, ~crc, 0));
    epochs_fini(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_has_an_epoch_only_at_its_offsets),
        cmocka_unit_test(the_segment_overrules_the_list),
        cmocka_unit_test(a_list_may_have_grown_above_the_point),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
