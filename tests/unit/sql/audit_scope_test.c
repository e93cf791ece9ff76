/* A query may skip events only if it cannot match them. */
#include "sql/audit_scope.h"

#include "lib/fixture.h"

static void only_a_leading_condition_narrows_a_query(void **state)
{
    static const char *const narrow[] = {
        "select * from audit where event = 'change'",
        "SELECT 1 FROM Audit WHERE event='change' AND at > 1 order by at;",
        "select * from (select at from audit where event = 'change')"};
    static const char *const wide[] = {
        "select * from audit",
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
        assert_true(
            str_eq(audit_scope_event(str_of(narrow[i])), STR_LIT("change")));
    }
    for (size_t i = 0; i < ARRAY_COUNT(wide); i++) {
        assert_true(str_is_null(audit_scope_event(str_of(wide[i]))));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_leading_condition_narrows_a_query),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
