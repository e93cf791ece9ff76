/* Options of a plugin on a command line, as JSON. */
#include "tools/plugin/option_json.h"

#include "lib/fixture.h"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static void options_become_an_object(void **state)
{
    static const char *const given[] = {"regions.eu=0,1",
                                        "field=country",
                                        "n=12",
                                        "regions.us=[2]",
                                        "on=true",
                                        "text=\"12\"",
                                        "list=[\"a\",{\"b\":1}]",
                                        "comma=a,b",
                                        "empty=",
                                        "equal=a=b",
                                        "quote=say \"x\"",
                                        "time=10m"};
    struct str out;
    struct why why = {{0}};

    assert_int_equal(option_json(given, ARRAY_COUNT(given), &arena, &out, &why),
                     ERR_NONE);
    assert_string_equal(
        out.ptr, "{\"regions\":{\"eu\":[0,1],\"us\":[2]},\"field\":\"country\","
                 "\"n\":12,\"on\":true,\"text\":\"12\","
                 "\"list\":[\"a\",{\"b\":1}],\"comma\":\"a,b\",\"empty\":\"\","
                 "\"equal\":\"a=b\",\"quote\":\"say \\\"x\\\"\","
                 "\"time\":\"10m\"}");
    assert_int_equal(option_json(given, 0, &arena, &out, &why), ERR_NONE);
    assert_string_equal(out.ptr, "{}");
}

static void mistakes_are_named(void **state)
{
    static const struct {
        const char *given[2];
        size_t count;
        const char *why;
    } cases[] = {
        {{"field"}, 1, "expected NAME=VALUE, got \"field\""},
        {{"a=1", "a=2"}, 2, "\"a\" is given twice"},
        {{"a.b=1", "a=2"}, 2, "\"a\" is given twice"},
        {{"a..b=1"}, 1, "a part of the name is empty"},
        {{"=1"}, 1, "a part of the name is empty"},
        {{"a=[1,"}, 1, "the value [1, begins like JSON, but is not JSON"},
        {{"a.a.a.a.a.a.a.a.a.a=1"}, 1, "a name has at most 8 dots"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct str out;
        struct why why = {{0}};

        assert_int_equal(
            option_json(cases[i].given, cases[i].count, &arena, &out, &why),
            ERR_INVALID);
        assert_string_equal(why.text, cases[i].why);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(options_become_an_object, teardown),
        cmocka_unit_test_teardown(mistakes_are_named, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
