/* trial_test.c - a plugin's test file, without a broker. */
#include "base/mem.h"
#include "lib/fixture.h"
#include "plugin/host/trial.h"

static const char plugin[] =
    "local opt\n"
    "return { api = 1, name = 'by-region',\n"
    "  options = { regions = { type = 'map<string,partition[]>', default = {} "
    "} },\n"
    "  init = function(o) opt = o end,\n"
    "  partition = function(key, all, available, record, ctx)\n"
    "    if ctx.client_id == 'x' then error('no x') end\n"
    "    local lanes = opt.regions[record:json('region') or "
    "record.headers.region]\n"
    "    if lanes then return lanes[tm.hash.kafka(key, #lanes) + 1] end\n"
    "  end }\n";

/* Adds "name\n" or "name: why\n". */
static void note(void *arg, const struct trial_case *result)
{
    char **all = arg;
    char *longer = mem_printf(
        "%s%.*s%s%.*s\n", *all, STR_ARG(result->name),
        str_is_null(result->why) ? "" : ": ",
        STR_ARG(str_is_null(result->why) ? STR_LIT("") : result->why));

    mem_free(*all);
    *all = longer;
}

/* Runs the test file; the last line is why it failed as a whole. */
static void expect(const char *source, const char *wanted)
{
    const struct plugin_file file = {STR_LIT("by-region.lua"), str_of(plugin)};
    const struct trial_spec spec = {
        .plugin = {.files = &file, .files_count = 1, .limits = PLUGIN_LIMITS},
        .test = {STR_LIT("by-region_test.lua"), str_of(source)}};
    char *all = mem_dupz("");
    struct why why;

    if (trial_run(&spec, note, &all, &why) != ERR_NONE) {
        note(&all, &(struct trial_case){str_of(why.text), STR_NULL});
    }
    assert_string_equal(all, wanted);
    mem_free(all);
}

static void a_plugin_is_tested_without_a_broker(void **state)
{
    (void)state;
    expect(
        "local p = t.plugin({ regions = { eu = { 0, 1 }, us = { 2, 3 } } })\n"
        "t.test('us goes to its lane', function()\n"
        "  for i = 1, 100 do t.one_of(p:partition(t.record{ key = 'k' .. i,\n"
        "    json = { region = 'us' } }, 12), { 2, 3 }) end\n"
        "end)\n"
        "t.test('headers count', function()\n"
        "  t.eq(p:partition(t.record { key = '21', value = '{}',\n"
        "    headers = { region = 'eu', x = 'y' } }),\n"
        "    tm.hash.kafka('21', 2)) end)\n"
        "t.test('bad JSON stays', function()\n"
        "  t.eq(p:partition(t.record{ key = 'k', value = '{' }, 12), nil)\n"
        "end)\n"
        "t.fails('an error is one', function()\n"
        "  p:partition({ key = 'k' }, 12, { client_id = 'x' }) end, 'no x')\n"
        "t.fails('unknown option', function() t.plugin({ regoins = {} }) "
        "end,\n"
        "  'did you mean \"regions\"')\n",
        "us goes to its lane\nheaders count\nbad JSON stays\n"
        "an error is one\nunknown option\n");
}

static void what_fails_says_where_and_why(void **state)
{
    (void)state;
    expect("t.test('ok', function()\n  t.ok(nil, 'home') end)\n"
           "t.test('eq', function()\n  t.eq({ 1, { a = 2 } }, { 1, { a = 3 } })"
           " end)\n"
           "t.test('same', function() t.eq({ 1, { a = 2 } }, { 1, { a = 2 } }) "
           "end)\n"
           "t.test('one', function()\n  t.one_of(5, { 1, 2 }) end)\n"
           "t.fails('fails', function() end)\n"
           "t.fails('text', function() error('a', 0) end, 'b')\n"
           "t.test('table', function() error({}) end)\n"
           "t.test('record', function()\n  t.record { valeu = 1 } end)\n",
           "ok: by-region_test.lua:2: home: expected a value, got nil\n"
           "eq: by-region_test.lua:4: expected [1,{\"a\":3}], got "
           "[1,{\"a\":2}]\n"
           "same\n"
           "one: by-region_test.lua:7: expected one of [1,2], got 5\n"
           "fails: nothing failed\n"
           "text: failed with \"a\", without \"b\"\n"
           "table: an error that is not text\n"
           "record: by-region_test.lua:12: a record has no \"valeu\"; did you "
           "mean \"value\"?\n");
}

static void a_file_that_cannot_run_says_so(void **state)
{
    (void)state;
    expect("", "by-region_test.lua has no t.test()\n");
    expect("t.tset('x')", "by-region_test.lua:1: t has no \"tset\"; did you "
                          "mean \"test\"?\n");
    expect("\nfoo()", "by-region_test.lua:2: \"foo\" is not defined\n");
    expect("t.test('a', function() end) error('b')",
           "a\nby-region_test.lua:1: b\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_plugin_is_tested_without_a_broker),
        cmocka_unit_test(what_fails_says_where_and_why),
        cmocka_unit_test(a_file_that_cannot_run_says_so),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
