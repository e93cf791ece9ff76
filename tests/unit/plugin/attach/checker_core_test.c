/* checker_core_test.c - which serializers only check. */
#include "plugin/attach/checker_core.h"

#include "lib/fixture.h"

#define HOOK(body) "return { api = 1, on_produce = function(r) " body " end }"

static bool checks(const char *source)
{
    return checker_only_checks(
        &(struct plugin_source_file){.text = str_of(source)}, 1);
}

static void verdicts_change_no_record(void **state)
{
    (void)state;
    assert_true(checks(HOOK("")));
    assert_true(checks(HOOK("if a then return elseif b then return nil "
                            "else return tm.reject(f(')')) end")));
    assert_true(checks(HOOK("for _ in x do return tm.drop(); end "
                            "repeat return tm.mark 'odd' until a")));
    assert_true(checks(HOOK("local function f() if a then return 1 end "
                            "return 2 end -- return r.value\n")));
    assert_true(checks("local p = {} local function f() return 1 end "
                       "function p.on_produce(r) return tm.dead_letter() end "
                       "return p"));
}

static void any_other_result_may_change_it(void **state)
{
    (void)state;
    assert_false(checks(HOOK("return r.value")));
    assert_false(checks(HOOK("return check(r)")));
    assert_false(checks(HOOK("return tm.json.edit(r.value, {})")));
    assert_false(checks(HOOK("return nil or 'x'")));
    assert_false(checks(HOOK("return tm.reject('a') and 'x'")));
    assert_false(checks(HOOK("if a then return tm.reject() end return {}")));
    assert_false(checks(HOOK("f(function() do end end) return 'x'")));
}

static void a_hook_that_is_not_found_may_change_it(void **state)
{
    (void)state;
    assert_false(checks(""));
    assert_false(checks("return { on_produce = rename }"));
    assert_false(checks("return { on_produce = function(r) if a then"));
    assert_false(checks("p = { on_produce = function() end } "
                        "p['on_produce'] = rename"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts_change_no_record),
        cmocka_unit_test(any_other_result_may_change_it),
        cmocka_unit_test(a_hook_that_is_not_found_may_change_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
