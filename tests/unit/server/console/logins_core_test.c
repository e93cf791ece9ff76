/* Tests the table of logins: lookups, expiry and eviction. */
#include "server/console/logins_core.h"

#include "lib/fixture.h"

#include <stdio.h>

static const char site;
static const char other_site;

static struct login model(const char *name, int number)
{
    struct login login = {
        .name = str_of(name), .site = &site, .ends_ms = LOGIN_MS};

    snprintf(login.csrf, sizeof(login.csrf), "%048d", number);
    return login;
}

static struct login *add(struct logins *logins, const char *name, int number)
{
    struct login login = model(name, number);

    return logins_add(logins, &login, 0);
}

static bool has(struct logins *logins, int number, int64_t now_ms)
{
    struct login login = model("", number);

    return logins_find(logins, &site, str_of(login.csrf), now_ms) != NULL;
}

static void a_login_is_found_at_its_site_for_twelve_hours(void **state)
{
    struct logins logins;
    struct login *login;

    list_init(&logins.list);
    login = add(&logins, "User:ann", 1);
    assert_true(str_eq(login->name, STR_LIT("User:ann")));
    assert_true(has(&logins, 1, 12 * 3600 * 1000 - 1));
    assert_false(has(&logins, 1, 12 * 3600 * 1000));
    assert_false(has(&logins, 2, 0));
    assert_null(logins_find(&logins, &other_site, str_of(login->csrf), 0));
    assert_null(logins_find(&logins, &site, str_sub(login->csrf, 10), 0));
    assert_null(logins_find(&logins, &site, STR_NULL, 0));
    logins_remove(login);
    assert_false(has(&logins, 1, 0));
}

static void a_user_with_many_logins_displaces_only_its_own(void **state)
{
    struct logins logins;

    list_init(&logins.list);
    add(&logins, "User:boss", 0);
    for (int i = 1; i <= 2 * LOGINS_MAX; i++) {
        add(&logins, "User:ann", i);
        assert_true(has(&logins, 1, 0)); /* it is in use */
    }
    assert_true(has(&logins, 0, 0));
    assert_false(has(&logins, 2 * LOGINS_MAX - LOGINS_OF_USER_MAX + 1, 0));
    assert_true(has(&logins, 2 * LOGINS_MAX - LOGINS_OF_USER_MAX + 2, 0));
    logins_clear(&logins);
}

static void a_full_table_drops_the_login_that_was_unused_longest(void **state)
{
    struct logins logins;

    list_init(&logins.list);
    for (int i = 0; i <= LOGINS_MAX; i++) {
        char name[32];

        snprintf(name, sizeof(name), "User:%d", i);
        add(&logins, name, i);
        assert_true(has(&logins, 0, 0));
    }
    assert_false(has(&logins, 1, 0));
    assert_true(has(&logins, 2, 0));
    logins_clear(&logins);
}

static void a_query_is_audited_again_after_an_hour_or_many_others(void **state)
{
    struct login login = {0};
    struct login_query first = login_query_of(STR_LIT("select 1"));
    struct login_query other = login_query_of(STR_LIT("select 2"));

    assert_false(login_has_audited(&login, first, 0));
    login_note_audited(&login, first, 0);
    assert_true(login_has_audited(&login, first, LOGIN_QUERY_MS - 1));
    assert_false(login_has_audited(&login, first, LOGIN_QUERY_MS));
    assert_false(login_has_audited(&login, other, 0));
    for (int i = 1; i <= LOGIN_QUERIES; i++) {
        assert_true(login_has_audited(&login, first, i));
        login_note_audited(&login, other, i);
    }
    assert_false(login_has_audited(&login, first, LOGIN_QUERIES));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_login_is_found_at_its_site_for_twelve_hours),
        cmocka_unit_test(a_user_with_many_logins_displaces_only_its_own),
        cmocka_unit_test(a_full_table_drops_the_login_that_was_unused_longest),
        cmocka_unit_test(a_query_is_audited_again_after_an_hour_or_many_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
