/* A query may skip events only if it cannot match them. */
#include "tools/sql/audit_scope.h"

#include "lib/fixture.h"

static struct arena arena;

static struct audit_scope scope(const char *query)
{
    return audit_scope_of(str_of(query), &arena);
}

static void only_a_necessary_condition_narrows_a_query(void **state)
{
    static const char *const narrow[] = {
        "select * from audit where event = 'change'",
        "SELECT 1 FROM Audit WHERE event='change' AND at > 1 order by at;",
        "select * from audit where (count > 1 or at > 1) and event = 'change'",
        "select * from audit where at between 1 and 2 and event = 'change'",
        "select * from (select at from audit where event = 'change')"};
    static const char *const wide[] = {
        "select * from audit",
        "select * from audit where not event = 'change'",
        "select * from audit where count between 0 and event = 'change'",
        "select * from audit where not (at > 1 and event = 'change' and 1)",
        "select * from audit where case when 1 and event = 'change' and 1 "
        "then 0 else 1 end",
        "select 1 from audit where 1 union select 2 from t where 1 and "
        "event = 'change'",
        "select * from audit where event = 'change' and at > 1 or count > 1",
        "select * from audit where event = 'change' = 0",
        "select * from audit where event = 'Change' collate nocase",
        "select * from audit where event = \"request\"",
        "select * from t left join audit where event = 'change'",
        "select (select count(*) from [audit]) from audit where event = "
        "'change'",
        "select * from audit where event = 'change"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(narrow); i++) {
        assert_true(str_eq(scope(narrow[i]).event, STR_LIT("change")));
    }
    for (size_t i = 0; i < ARRAY_COUNT(wide); i++) {
        assert_true(str_is_null(scope(wide[i]).event));
    }
    arena_reset(&arena);
}

static void a_principal_and_a_time_narrow_it_too(void **state)
{
    struct audit_scope both = scope("select * from audit where at >ago('1h') "
                                    "and principal = 'User:o''b' limit 1");

    (void)state;
    assert_true(str_eq(both.principal, STR_LIT("User:o'b")));
    assert_true(str_eq(both.since, STR_LIT("ago('1h')")));
    assert_true(str_is_null(
        scope("select * from audit where at > ago('1h') - count").since));
    assert_true(str_is_null(scope("select * from audit where at < 5").since));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_necessary_condition_narrows_a_query),
        cmocka_unit_test(a_principal_and_a_time_narrow_it_too),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
