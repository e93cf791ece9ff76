/* When a login fetches the issuer's keys. */
#include "security/sasl/refresh_core.h"

#include "lib/fixture.h"

enum { THEN = 1000000, OLD = THEN + REFRESH_AGE_MS };

static void keys_are_fetched_first_and_when_they_are_old(void **state)
{
    struct refresh fetched = {.tried_ms = THEN, .fetched_ms = THEN};

    assert_true(refresh_is_due(&(struct refresh){0}, true, THEN));
    assert_false(refresh_is_due(&fetched, false, OLD - 1));
    assert_true(refresh_is_due(&fetched, false, OLD));
    assert_true(refresh_is_due(&fetched, false, THEN - 1));
    fetched.is_fetching = true;
    assert_true(refresh_is_due(&fetched, false, OLD));
}

static void an_unknown_key_causes_a_fetch_only_after_a_pause(void **state)
{
    struct refresh fetched = {.tried_ms = THEN, .fetched_ms = THEN};

    assert_false(refresh_is_due(&fetched, true, THEN + REFRESH_PAUSE_MS - 1));
    assert_true(refresh_is_due(&fetched, true, THEN + REFRESH_PAUSE_MS));
}

static void only_one_login_waits_for_a_failing_server(void **state)
{
    struct refresh failed = {.tried_ms = OLD, .fetched_ms = THEN};

    assert_false(refresh_is_due(&failed, false, OLD + 1));
    assert_true(refresh_is_due(&failed, false, OLD + REFRESH_PAUSE_MS));
    failed.is_fetching = true;
    assert_false(refresh_is_due(&failed, false, OLD + REFRESH_PAUSE_MS));
    assert_true(refresh_is_due(&failed, true, OLD + REFRESH_PAUSE_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_fetched_first_and_when_they_are_old),
        cmocka_unit_test(an_unknown_key_causes_a_fetch_only_after_a_pause),
        cmocka_unit_test(only_one_login_waits_for_a_failing_server),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
