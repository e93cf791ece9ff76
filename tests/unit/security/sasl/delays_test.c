/* The delay after a failed login. */
#include "security/sasl/delays_core.h"

#include "lib/fixture.h"

static int64_t fail_at(struct delays *delays, const char *user,
                       const char *address, int64_t now_ms)
{
    return delays_fail(delays, str_of(user), str_of(address), now_ms);
}

static void the_delay_doubles_up_to_its_limit_and_is_forgotten(void **state)
{
    static const int64_t grown[] = {200, 400, 800, 1600, 3200, 5000, 5000};
    struct delays delays = {0};

    for (int i = 0; i < DELAYS_SHORT_COUNT; i++) {
        assert_int_equal(fail_at(&delays, "a", "here", 1), 100);
    }
    for (size_t i = 0; i < ARRAY_COUNT(grown); i++) {
        assert_int_equal(fail_at(&delays, "a", "here", 1), grown[i]);
    }
    assert_int_equal(fail_at(&delays, "a", "here", DELAYS_FORGET_MS), 5000);
    assert_int_equal(
        fail_at(&delays, "a", "here", 3 * (int64_t)DELAYS_FORGET_MS), 100);
}

static void other_users_and_addresses_are_not_delayed(void **state)
{
    struct delays delays = {0};

    for (int i = 0; i < 100; i++) {
        fail_at(&delays, "a", "here", 1);
    }
    assert_int_equal(fail_at(&delays, "b", "here", 1), 100);
    assert_int_equal(fail_at(&delays, "a", "there", 1), 100);
    assert_int_equal(fail_at(&delays, NULL, "here", 1), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_delay_doubles_up_to_its_limit_and_is_forgotten),
        cmocka_unit_test(other_users_and_addresses_are_not_delayed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
