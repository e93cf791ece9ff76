/* throttle_config_core_test.c - lists of throttled replicas. */
#include "lib/fixture.h"

#include "wire/throttle_config_core.h"

static void kafkas_lists_are_valid_and_others_are_not(void **unused)
{
    static const char *const good[] = {
        "", "*", " * ", "0:1", "0:1,12:3", "0:1, 2:3", "0:1,", "2147483647:0"};
    static const char *const bad[] = {
        "0",    "0:",    ":1",  "0:1,,2:3",     "0:1 2:3",
        "-1:2", "*,0:1", "a:b", "2147483648:0", "99999999999999999999999:1"};

    for (size_t i = 0; i < ARRAY_COUNT(good); i++) {
        assert_true(throttle_config_list_is_valid(str_of(good[i])));
    }
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        assert_false(throttle_config_list_is_valid(str_of(bad[i])));
    }
}

static void a_list_has_exactly_its_pairs(void **unused)
{
    struct str list = STR_LIT("0:1, 12:3");

    assert_true(throttle_config_list_has(list, 0, 1));
    assert_true(throttle_config_list_has(list, 12, 3));
    assert_false(throttle_config_list_has(list, 2, 3));
    assert_false(throttle_config_list_has(list, 1, 0));
    assert_true(throttle_config_list_has(STR_LIT("*"), 7, 7));
    assert_false(throttle_config_list_has(STR_NULL, 0, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kafkas_lists_are_valid_and_others_are_not),
        cmocka_unit_test(a_list_has_exactly_its_pairs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
