/* jsonpath_test.c - the field that a path names, for each kind of reader. */
#include "base/jsonpath.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void check(const char *reader, const char *json, const char *path,
                  const struct jsonpath_search *found, const char *wanted)
{
    if (!str_eq(found->value.text, str_of(wanted))) {
        fail_msg("%s: %s in %s is %.*s", reader, path, json,
                 STR_ARG(found->value.text));
    }
}

static void each_reader_gets_its_released_value(void **state)
{
    static const struct {
        const char *json, *path, *plugin, *legacy, *sql;
    } rows[] = {
        {"{\"a\":[{\"b\":1}]}", "a.0.b", "1", "1", "1"},
        {"{\"a\":[{\"b\":1}]}", "a[0].b", "1", "1", "1"},
        {"{\"a\":[{\"b\":1}]}", "$.a[0].b", "1", "1", "1"},
        {"{\"a\":[{\"b\":1}]}", "$.a.0.b", "1", "1", NULL},
        {"{\"a\":[{\"b\":1}]}", "$.a[0]b", "1", "1", NULL},
        {"{\"a\":{\"0\":1}}", "$.a[0]", "1", "1", NULL},
        {"{\"a\":{\"b\":1}}", "$['a'].'b'", "1", "1", NULL},
        {"{\"a[0]\":1,\"a\":[2]}", "a[0]", "1", "1", "1"},
        {"{\"$\":{\"a\":1},\"a\":2}", "$.a", "1", "1", "2"},
        {"{\"a\":1,\"a\":2}", "a", "1", "1", "1"},
        {"{\"a.b\":{\"c\":1}}", "a.b.c", "1", NULL, "1"},
        {"{\"a.b\":{\"c\":1}}", "\"a.b\".c", "1", NULL, "1"},
        {"{\"a.b\":{\"c\":1}}", "$.\"a.b\".c", "1", NULL, "1"},
        {"{\"a.b\":{\"c\":1}}", "$.a.b.c", NULL, NULL, NULL},
        {"{\"a.b\":[{\"c.d\":1}]}", "a.b[0].c.d", "1", NULL, "1"},
        {"{\"a.b\":{},\"a\":{\"b.c\":1}}", "a.b.c", "1", NULL, "1"},
        {"{\"a.b\":1,\"a\":{\"b\":2}}", "a.b", "2", "2", "1"},
        {"{\"a.bc\":1}", "a.b", NULL, NULL, NULL},
        {"{\"a\":1}", "a.", NULL, NULL, NULL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct str json = str_of(rows[i].json);
        struct str path = str_of(rows[i].path);
        struct jsonpath_search plugin = {0};
        struct jsonpath_search legacy = {.is_exact = true};
        struct jsonpath_search sql = {.is_sql = true};

        (void)jsonpath_find(&plugin, json, path);
        (void)jsonpath_find(&legacy, json, path);
        jsonpath_search(&sql, json, path);
        check("plugin", json.ptr, path.ptr, &plugin, rows[i].plugin);
        check("legacy", json.ptr, path.ptr, &legacy, rows[i].legacy);
        check("SQL", json.ptr, path.ptr, &sql, rows[i].sql);
    }
}

static void a_second_reading_adds_no_failure(void **state)
{
    struct jsonpath_search found = {0};

    (void)state;
    assert_false(jsonpath_find(&found, STR_LIT("{\"a\":{},x"), STR_LIT("a.b")));
    assert_false(found.failed);
    assert_false(jsonpath_find(&found, STR_LIT("{\"c\":{},x"), STR_LIT("a.b")));
    assert_true(found.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reader_gets_its_released_value),
        cmocka_unit_test(a_second_reading_adds_no_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
