/* backup_holds_core_test.c - the table of holds, and a replica's limit. */
#include "metadata/model/backup_holds_core.h"
#include "lib/fixture.h"

static void the_order_of_slots_does_not_count(void **state)
{
    struct backup_holds a = {{{9, 9, 100}, {0}, {7, 12, 100}}};
    struct backup_holds b = {{{7, 12, 100}, {9, 9, 100}}};

    assert_int_equal(backup_holds_oldest(&a), 7);
    assert_int_equal(backup_holds_find(&a, 0), 1);
    assert_int_equal(backup_holds_find(&a, 8), -1);
    assert_int_equal(backup_holds_digest(&a), backup_holds_digest(&b));
    assert_int_equal(backup_holds_digest(&(struct backup_holds){0}), 0);
}

static void the_limit_is_older_than_all_holds(void **state)
{
    static const struct {
        int64_t oldest, index, stable_end, limit;
    } steps[] = {
        {3, 5, 50, 0},      /* a start under a hold */
        {0, 6, 60, 60},     /* no hold */
        {7, 7, 70, 60},     /* a new hold */
        {7, 8, 80, 60},     /* a second one */
        {8, 10, 100, 70},   /* the first one has ended */
        {10, 11, 110, 70},  /* 100 is younger than this hold */
        {12, 13, 130, 100}, /* but older than this one */
    };
    struct backup_bound bound = {0};

    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        assert_int_equal(backup_holds_limit(&bound, steps[i].oldest,
                                            steps[i].index,
                                            steps[i].stable_end),
                         steps[i].limit);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_order_of_slots_does_not_count),
        cmocka_unit_test(the_limit_is_older_than_all_holds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
