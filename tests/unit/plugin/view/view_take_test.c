/* view_take_test.c - views from a config file, and their stored form. */
#include "plugin/view/view_take.h"

#include "base/mem.h"
#include "base/must.h"
#include "quoted.h"
#include "plugin/lua/evaluate.h"
#include "plugin/view/view_read.h"
#include "plugin/view/view_write.h"
#include <stdio.h>

struct taken {
    struct view_declared *views;
    size_t count;
    const char *report; /* without the folder of the file */
};

static const char *no_variable(const char *name)
{
    return NULL;
}

static struct taken take(const char *lua)
{
    char folder[FIXTURE_PATH_BYTES];
    struct complaints complaints = {.arena = &arena};
    struct evaluate_input input = {.disk = disk_real(), .env = no_variable};
    struct taken taken;
    struct value root;
    char *report;
    FILE *file;

    fixture_folder(folder);
    input.path = arena_printf(&arena, "%s/config.lua", folder).ptr;
    file = fopen(input.path, "w");
    must(file != NULL);
    fprintf(file, "views = %s", lua);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(evaluate_file(&input, &complaints, &root), ERR_NONE);
    fixture_remove(folder);
    taken.count =
        view_take_all(&root.table.items[0], &complaints, &arena, &taken.views);
    report = complaint_report(&complaints);
    taken.report = arena_str(&arena, str_of(report)).ptr +
                   (report[0] == '\0' ? 0 : strlen(folder) + 1);
    mem_free(report);
    return taken;
}

static struct taken take_keys(const char *keys)
{
    return take(arena_printf(&arena, "{ v = { from = 't', %s } }", keys).ptr);
}

/* Also checks that the stored form gives the same view again. */
static const char *stored(const char *keys)
{
    struct taken taken = take_keys(keys);
    struct topic_view loaded;
    struct str text;

    assert_string_equal(taken.report, "");
    text = view_write(&taken.views[0].view, &arena);
    assert_int_equal(view_read(text, &arena, &loaded, NULL), ERR_NONE);
    assert_string_equal(view_write(&loaded, &arena).ptr, text.ptr);
    return text.ptr;
}

static void all_keys_are_taken(void **state)
{
    struct taken taken = take(
        "{ ['orders.eu'] = { from = 'orders', select = { 'id', 'country' },\n"
        "    where = { ['value.country'] = { 'DE', 'FR' } } },\n"
        "  ['orders.large'] = { from = 'orders', serializers = { 'large' },\n"
        "    on_error = 'stop', tombstones = true, state = 'present' },\n"
        "  old = { state = 'absent' } }");

    assert_string_equal(taken.report, "");
    assert_int_equal(taken.count, 3);
    assert_true(taken.views[0].is_absent);
    assert_string_equal(taken.views[1].name.ptr, "orders.eu");
    assert_null(taken.views[1].serializers);
    assert_string_equal(
        view_write(&taken.views[1].view, &arena).ptr,
        quoted("{'from':'orders','on_error':'stop','select':['country','id'],"
               "'tombstones':false,'where':{'value.country':['DE','FR']}}")
            .ptr);
    assert_false(taken.views[2].is_absent);
    assert_int_equal(taken.views[2].place.line, 3);
    assert_int_equal(taken.views[2].serializers->kind, VALUE_LIST);
    assert_string_equal(
        view_write(&taken.views[2].view, &arena).ptr,
        quoted("{'from':'orders','on_error':'stop','tombstones':true}").ptr);
}

static void every_test_is_stored(void **state)
{
    assert_has(
        stored(
            "where = { key = { min = 'a', max = 'b', prefix = 'a', "
            "contains = '\\0\"é', exists = true, user = true, role = true },"
            "['header.h'] = { exists = false }, value = 'x',"
            "['value.a'] = { true, 'x', 0.1, math.mininteger, 1e300, false },"
            "['value.b'] = { min = 1 / 3, max = math.maxinteger } }"),
        quoted("'where':{'header.h':{'exists':false},'key':{'contains':"
               "'\\u0000\\'é','exists':true,'max':'b','min':'a','prefix':'a',"
               "'role':true,'user':true},'value':['x'],'value.a':[false,true,"
               "-9223372036854775808,0.1,1e+300,'x'],'value.b':{'max':"
               "9223372036854775807,'min':0.3333333333333333}}}")
            .ptr);
}

static void two_spellings_have_the_same_stored_form(void **state)
{
    static const char *const rows[][2] = {
        {"", "on_error = 'stop', tombstones = true, state = 'present'"},
        {"where = { key = 'a' }", "where = { key = { 'a', 'a' } }"},
        {"where = { key = { 1, 2 } }", "where = { key = { '2', 1.0 } }"},
        {"where = { ['value.a'] = 100 }", "where = { ['value.a'] = 1e2 }"},
        {"select = 'a'", "select = { 'a.b', 'a', 'a' }"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_string_equal(stored(rows[i][0]), stored(rows[i][1]));
    }
    assert_string_not_equal(stored("where = { ['value.a'] = 1 }"),
                            stored("where = { ['value.a'] = '1' }"));
}

static void a_mistake_has_its_line_its_key_and_a_remedy(void **state)
{
    struct taken taken = take("{ good = { from = 't' },\n"
                              "  bad = { from = 't', where = {\n"
                              "    ['value.total'] = { mim = 1 } } } }");

    assert_string_equal(
        taken.report, "config.lua:3: views.bad.where.value.total.mim: unknown "
                      "key; did you mean \"min\"?\n");
    assert_int_equal(taken.count, 1);
    assert_string_equal(taken.views[0].name.ptr, "good");
}

/* A view without its wrong part would show too much. */
static void check_refused(struct taken taken, const char *part)
{
    assert_has(taken.report, part);
    assert_int_equal(taken.count, 0);
}

static void a_wrong_key_refuses_the_view(void **state)
{
    static const char *const rows[][2] = {
        {"were = { key = 'a' }",
         "v.were: unknown key; did you mean \"where\"?"},
        {"partitions = 3", "partitions and configs are those of its source"},
        {"where = 'key=a'", "v.where: expected a table such as"},
        {"where = { 'key=a' }", "v.where: expected a table such as"},
        {"where = function() end", "not a function"},
        {"where = {}", "remove where to show all records"},
        {"select = {}", "not an empty table"},
        {"select = { id = true }", "expected JSON paths"},
        {"select = { 'a', 1 }", "v.select.2: expected JSON paths"},
        {"select = { '' }", "write it like \"items.0.sku\""},
        {"select = '$.a'", "without \"$\""},
        {"select = 'a[0]'", "or brackets"},
        {"select = 'a.*.b'", "\"*\""},
        {"select = 'a..b'", "one dot"},
        {"select = ('a'):rep(257)", "256 bytes, not 257"},
        {"select = '\\xff'", "must be UTF-8"},
        {"on_error = 'pass'", "expected \"skip\" or \"stop\", not \"pass\""},
        {"tombstones = 'false'", "expected true or false, not \"false\""},
        {"state = false", "expected \"present\" or \"absent\", not false"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_refused(take_keys(rows[i][0]), rows[i][1]);
    }
}

static void a_wrong_condition_refuses_the_view(void **state)
{
    static const char *const rows[][2] = {
        {"country = 'DE'", "such as \"value.country\""},
        {"['headers.a'] = 1", "did you mean \"header.a\"?"},
        {"['header.'] = 1", "unknown field"},
        {"['header.\\xff'] = 1", "must be UTF-8"},
        {"['key.id'] = 1", "only `consume --where` can test"},
        {"['value.'] = 1", "one dot"},
        {"value = { country = 'DE' }", "written as [\"value.customer.id\"]"},
        {"value = { exists = false }", "name a field"},
        {"key = {}", "the table is empty"},
        {"key = { 'a', prefix = 'b' }", "but not both"},
        {"key = { 'a', nil, 'b' }", "without gaps"},
        {"key = { 'a', { 'b' } }", "key.2: expected text, a number"},
        {"key = secret('env:A')", "not a secret"},
        {"key = env('UNSET')", "UNSET"},
        {"key = { prefix = env('UNSET', '') }", "the text is empty"},
        {"key = { contains = 5 }", "expected text in quotes, not 5"},
        {"key = { min = true }", "expected a number or text"},
        {"key = { min = 2, max = 1 }", "swap them"},
        {"key = { min = 1, max = 'z' }", "both be numbers"},
        {"key = { max = math.huge }", "leave out min or max"},
        {"key = { min = 0 / 0 }", "finite"},
        {"key = 18446744073709551615", "too large to be exact"},
        {"key = { exists = false, min = 1 }", "remove exists = false"},
        {"key = { exists = 0 }", "expected true or false"},
        {"key = { user = false }", "expected true, not false"},
        {"key = { role = 'eu' }", "the reader's own roles"},
        {"key = '\\xff'", "not UTF-8"},
        {"key = ('a'):rep(1025)", "1024 bytes, not 1025"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_refused(
            take_keys(arena_printf(&arena, "where = { %s }", rows[i][0]).ptr),
            rows[i][1]);
    }
}

static void names_and_sources_are_checked(void **state)
{
    static const char *const rows[][2] = {
        {"{ { from = 't' } }", "views: expected a table such as"},
        {"{ v = 't' }", "views.v: expected a table such as"},
        {"{ v = {} }", "add from = \"TOPIC\""},
        {"{ v = { from = { 'a', 'b' } } }", "the name of one topic"},
        {"{ v = { from = 'a*' } }", "views.v.from: a topic's name can have"},
        {"{ v = { from = '__lanes.t' } }", "reserved"},
        {"{ ['a b'] = { from = 't' } }", "a topic's name can have"},
        {"{ __consumer_offsets = { from = 't' } }", "reserved"},
        {"{ v = { from = 'v' } }", "its source \"v\" is a view"},
        {"{ a = { from = 'b' }, b = { from = 'a' } }", "\"b\" is a view"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_refused(take(rows[i][0]), rows[i][1]);
    }
}

static void sizes_are_bounded(void **state)
{
    static const char *const rows[][3] = {
        {"where = t", "65 do t['header.' .. i] = 1", "64 conditions, not 65"},
        {"select = t", "257 do t[i] = 'n' .. i", "256 paths, not 257"},
        {"where = { key = t }", "9999 do t[i] = 'id' .. i", "can have 65536"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_refused(
            take(arena_printf(&arena,
                              "(function() local t = {} for i = 1, %s end "
                              "return { v = { from = 't', %s } } end)()",
                              rows[i][1], rows[i][0])
                     .ptr),
            rows[i][2]);
    }
}

/* A later version may store a test that this one does not know. */
static void a_stored_form_is_loaded_whole_or_not_at_all(void **state)
{
    static const char *const texts[] = {
        "",
        "{'from':'t'",
        "{'from':'t'}x",
        "['t']",
        "{}",
        "{'state':'absent'}",
        "{'from':'t','serializers':['a']}",
        "{'from':'t','unless':{'key':['a']}}",
        "{'from':'t','where':{'key':{'suffix':'a'}}}",
        "{'from':'t','where':{'key':['a']},'where':{'key':['b']}}",
        "{'from':'t','where':null}",
        "{'from':'t','where':{'key':[]}}",
        "{'from':'t','where':{'key':[[['a']]]}}",
        "{'from':'t','where':{'key':['\\ud800']}}",
        "{'from':'t','where':{'value.a':[1.00000000000000000001]}}",
    };
    struct topic_view view;
    struct why why;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (view_read(quoted(texts[i]), &arena, &view, &why) != ERR_INVALID) {
            fail_msg("%s", texts[i]);
        }
        assert_has(why.text, "cannot read the definition of the view: ");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_keys_are_taken),
        cmocka_unit_test(every_test_is_stored),
        cmocka_unit_test(two_spellings_have_the_same_stored_form),
        cmocka_unit_test(a_mistake_has_its_line_its_key_and_a_remedy),
        cmocka_unit_test(a_wrong_key_refuses_the_view),
        cmocka_unit_test(a_wrong_condition_refuses_the_view),
        cmocka_unit_test(names_and_sources_are_checked),
        cmocka_unit_test(sizes_are_bounded),
        cmocka_unit_test(a_stored_form_is_loaded_whole_or_not_at_all),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
