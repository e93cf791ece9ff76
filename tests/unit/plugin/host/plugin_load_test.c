/* plugin_load_test.c - what is wrong with a plugin is told before it runs. */
#include "lib/fixture.h"
#include "base/mem.h"
#include "base/version.h"
#include "plugin/host/plugin.h"
#include "plugin/lua/complaint.h"

/* What the host says about the files and options: a line each. */
static char *load(const struct plugin_file *files, int32_t count,
                  const char *options, struct plugin_program **program)
{
    struct arena arena = {0};
    struct complaints complaints = {.arena = &arena};
    const struct plugin_spec spec = {.files = files,
                                     .files_count = count,
                                     .options = str_of(options),
                                     .topic = STR_LIT("orders"),
                                     .partitions = 12,
                                     .complaints = &complaints,
                                     .limits = PLUGIN_LIMITS};
    struct plugin_program *out = NULL;
    enum err err = plugin_program_new(&spec, &out, NULL);
    char *report = complaint_report(&complaints);

    assert_int_equal(err != ERR_NONE, complaints.count > 0);
    if (program != NULL) {
        *program = out;
    } else {
        plugin_program_unref(out);
    }
    arena_reset(&arena);
    return report;
}

struct told {
    const char *source;
    const char *options;
    const char *report;
};

static void tells(const struct told *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct plugin_file file = {STR_LIT("plugins/p.lua"),
                                         str_of(cases[i].source)};
        char *report = load(&file, 1, cases[i].options, NULL);

        if (strcmp(report, cases[i].report) != 0) {
            fail_msg("%s\n%s\nnot\n%s", cases[i].source, report,
                     cases[i].report);
        }
        mem_free(report);
    }
}

static void names_that_are_not_there_are_found_before_a_run(void **state)
{
    static const struct told cases[] = {
        {"local country = 1\nreturn function()\n  return contry\nend", NULL,
         "plugins/p.lua:3: \"contry\" is not defined; did you mean "
         "\"country\"?\n"},
        {"return function()\n  count = 1\nend", NULL,
         "plugins/p.lua:2: \"count\" is assigned, but not declared; write "
         "\"local\" where it is used first\n"},
        {"function f() end return f", NULL,
         "plugins/p.lua:1: \"f\" is assigned, but not declared; write "
         "\"local\" where it is used first\n"
         "plugins/p.lua:1: \"f\" is not defined\n"},
        {"return function() return os.time() end", NULL,
         "plugins/p.lua:1: \"os\" is not there for plugins: tm.time has the "
         "time\n"},
        {"local x = x\nreturn function() end", NULL,
         "plugins/p.lua:1: \"x\" is not defined\n"},
        {"do local a end\nfor i = 1, 2 do end\nreturn function() return a, i "
         "end",
         NULL,
         "plugins/p.lua:3: \"a\" is not defined\n"
         "plugins/p.lua:3: \"i\" is not defined\n"},
        {"local a <close> = nil return function() end", NULL,
         "plugins/p.lua:1: \"<close>\" cannot be used in plugins\n"},
        {"local t = {} t.__gc = 1 return function() end", NULL,
         "plugins/p.lua:1: \"__gc\" cannot be used in plugins\n"},
        {"local _ENV = {} return function() end", NULL,
         "plugins/p.lua:1: \"_ENV\" cannot be used in plugins\n"},
    };

    (void)state;
    tells(cases, ARRAY_COUNT(cases));
}

/* All of Lua's grammar, with names that are all there. */
static void good_lua_has_no_complaints(void **state)
{
    static const struct told cases[] = {
        {"local a <const>, b = 1, { 2, x = 3; ['y'] = .5, [1 + 3] = 4 } ;;\n"
         "local function f(...) local n = select('#', ...) return n, ... end\n"
         "local M = {} M.a = {} function M.a.g(x) return x end\n"
         "function M:h(y) return self, y end M.i, a_b = 1, 2\n",
         NULL,
         "plugins/p.lua:4: \"a_b\" is assigned, but not declared; write "
         "\"local\" where it is used first\n"},
        {"local t, a = {}, 5 t[a], t.x = 1, 2 (print or f)(t)\n"
         "return function() end",
         NULL, "plugins/p.lua:1: \"f\" is not defined\n"},
        {"local function fib(n) return n < 2 and n or fib(n-1)+fib(n-2) end\n"
         "local s, n = [[x]], 0x1p-3 + 1e-5 - -3 // 2\n"
         "local b = 2 ~ ~1 << 2 >> 1 & 7 | 8 n = n + b\n"
         "local u = not (s == 'a' .. 1 .. \"b\") and #s >= 0 or s ~= nil\n"
         "for k, v in pairs({ s, u }) do if k == 1 then goto next elseif v "
         "then\n"
         "n = n + 1 else break end ::next:: end\n"
         "repeat local done = n > 0 until done or true\n"
         "while n > 1e9 do n = n - 1 end\n"
         "local o = { f = function(self, z) return z end } o:f { 1 } o:f 'x'\n"
         "o.f(o, fib(3), (s):rep(2), ('%d'):format(3), o['f'](o, -n ^ 2))\n"
         "do local n <const> = 1; assert(n == 1) end -- a comment\n"
         "return function(...) local x, y = ... return nil, x and y end",
         NULL, ""},
    };

    (void)state;
    tells(cases, ARRAY_COUNT(cases));
}

static void manifests_are_checked(void **state)
{
#define REST "partition = function() end }"
    static const struct told cases[] = {
        {"return {\n  api = 1,\n  partiton = print }", NULL,
         "plugins/p.lua:3: partiton: a plugin has no such key; did you mean "
         "\"partition\"?\n"
         "plugins/p.lua: partition: is missing: the function that is called "
         "for each record\n"},
        {"return { api = 3, " REST, NULL,
         "plugins/p.lua:1: api: this Tidemark knows only api = 1 and api = "
         "2\n"},
        {"return { " REST, NULL,
         "plugins/p.lua: api: is missing: write api = 1\n"},
        {"return { api = 1,\nkind = 'view',\nname = 'By_Region',\n"
         "version = '1', needs = { 'sql' },\ndeterministic = 'yes',\n"
         "requires = '>= 99', init = 5, " REST,
         NULL,
         "plugins/p.lua:2: kind: is not supported yet: view\n"
         "plugins/p.lua:3: name: expected small letters, digits and \"-\", got "
         "\"By_Region\"\n"
         "plugins/p.lua:4: needs: a plugin can need \"time\", \"random\" and "
         "\"kv\", not sql\n"
         "plugins/p.lua:4: version: expected three numbers such as \"1.0.0\", "
         "got \"1\"\n"
         "plugins/p.lua:5: deterministic: expected \"key\", \"record\" or "
         "false\n"
         "plugins/p.lua:6: init: expected a function, got a number\n"
         "plugins/p.lua:6: requires: this is Tidemark " TIDEMARK_VERSION
         ", the plugin needs >= 99\n"},
        {"return { api = 1, needs = { 'kv' }, deterministic = 'key', " REST,
         NULL,
         "plugins/p.lua:1: deterministic: contradicts needs: remove one of the "
         "two, for results vary with kv\n"},
        {"return { api = 1, options = {\n  a = { type = 'strin' },\n"
         "  mode = { type = 'string' }, c = { type = 'integer', defualt = 1 "
         "},\n"
         "  d = { type = 'duration', default = 5 },\n"
         "  e = { type = 'enum' }, f = 'string' }, " REST,
         NULL,
         "plugins/p.lua:2: options.a: there is no type \"strin\"; write one "
         "such as \"string\", \"integer[]\" or \"map<string,partition>\"\n"
         "plugins/p.lua:3: options.c: a declaration has no \"defualt\"; did "
         "you mean \"default\"?\n"
         "plugins/p.lua:3: options.mode: is a name of Tidemark's own settings; "
         "choose another\n"
         "plugins/p.lua:4: options.d.default: expected a duration such as "
         "\"10s\", got 5\n"
         "plugins/p.lua:5: options.e: an enum needs its values: add values = "
         "{ \"a\", \"b\" }\n"
         "plugins/p.lua:5: options.f: is declared by a table such as { type = "
         "\"string\" }\n"},
    };

    (void)state;
    tells(cases, ARRAY_COUNT(cases));
}

static void a_manifest_can_be_read(void **state)
{
    const struct plugin_file file = {
        STR_LIT("plugins/by-region.lua"),
        STR_LIT("return { api = 1, version = '1.2.3', doc = 'Regions',\n"
                "deterministic = 'record', options = {\n"
                "  regions = { type = 'map<string,integer[]>', required = true,"
                " doc = 'where' },\n"
                "  field = { type = 'string', default = 'region' } }, " REST)};
    struct plugin_program *program;
    const struct plugin_manifest *manifest;
    char *report = load(&file, 1, "{\"regions\": {}}", &program);

    (void)state;
    assert_string_equal(report, "");
    mem_free(report);
    manifest = plugin_program_manifest(program);
    assert_string_equal(manifest->name.ptr, "by-region");
    assert_string_equal(manifest->version.ptr, "1.2.3");
    assert_string_equal(manifest->doc.ptr, "Regions");
    assert_int_equal(manifest->steadiness, PLUGIN_BY_RECORD);
    assert_int_equal(manifest->options_count, 2);
    assert_string_equal(manifest->options[0].name.ptr, "field");
    assert_string_equal(manifest->options[0].initial.ptr, "\"region\"");
    assert_string_equal(manifest->options[1].type.ptr, "map<string,integer[]>");
    assert_string_equal(manifest->options[1].doc.ptr, "where");
    assert_true(manifest->options[1].is_required);
    assert_int_equal(manifest->options[1].line, 3);
    plugin_program_unref(program);
}

/* Declares an option x of each type. */
#define OPTION(declaration)                                                    \
    "return { api = 1, options = { x = { " declaration " } }, " REST

static void options_are_checked(void **state)
{
    static const struct told cases[] = {
        {"return { api = 1, options = {\n"
         "  regions = { type = 'map<string,partition[]>', required = true, "
         "doc = 'partitions of each region' } }, " REST,
         "{\"regoins\": {}}",
         "regoins: p has no option \"regoins\"; did you mean \"regions\"? "
         "(plugins/p.lua:2)\n"
         "regions: is missing; p needs it: map<string,partition[]>, partitions "
         "of each region\n"},
        {OPTION("type = 'map<string,partition[]>'"),
         "{\"x\": {\"eu\": [0, 14], \"a.b\": 5, \"us\": [11]}}",
         "x[\"a.b\"]: expected a list, got 5\n"
         "x.eu[2]: partition 14 does not exist (orders has 12: 0-11)\n"},
        {OPTION("type = 'integer', min = 1, max = 5"), "{\"x\": 0}",
         "x: expected at least 1, got 0\n"},
        {OPTION("type = 'integer', min = 1, max = 5"), "{\"x\": 6}",
         "x: expected at most 5, got 6\n"},
        {OPTION("type = 'integer'"), "{\"x\": \"12x\"}",
         "x: expected a whole number, got \"12x\"\n"},
        {OPTION("type = 'integer'"), "{\"x\": 1.5}",
         "x: expected a whole number, got 1.5\n"},
        {OPTION("type = 'duration', min = '1s'"), "{\"x\": \"10ms\"}",
         "x: expected at least \"1s\", got \"10ms\"\n"},
        {OPTION("type = 'bytes'"), "{\"x\": \"much\"}",
         "x: expected a size such as \"64KiB\", got \"much\"\n"},
        {OPTION("type = 'enum', values = { 'strict', 'lax' }"),
         "{\"x\": \"loose\"}",
         "x: expected one of \"strict\", \"lax\", got \"loose\"\n"},
        {OPTION("type = 'pattern'"), "{\"x\": \"[a\"}",
         "x: expected a pattern of Lua such as \"^eu%-\", got \"[a\"\n"},
        {OPTION("type = 'topic'"), "{\"x\": \"a b\"}",
         "x: expected the name of a topic, got \"a b\"\n"},
        {OPTION("type = 'boolean'"), "{\"x\": null}",
         "x: expected true or false, got null\n"},
        {OPTION("type = 'string'"), "[1]",
         "plugins/p.lua: the options are not a JSON object\n"},
        {OPTION("type = 'string'"), "{",
         "plugins/p.lua: the options are not a JSON object\n"},
        {"return function() end", "{\"x\": 1}",
         "x: p has no option \"x\"; it has none\n"},
    };

    (void)state;
    tells(cases, ARRAY_COUNT(cases));
}

static void init_gets_options_in_one_form(void **state)
{
    static const struct told cases[] = {
        {"return { api = 1, name = 'all', options = {\n"
         "  d = { type = 'duration' }, b = { type = 'bytes', default = '1KiB' "
         "},\n"
         "  i = { type = 'integer' }, m = { type = 'map<integer,string>' },\n"
         "  l = { type = 'string[]', default = {} }, s = { type = 'secret' },\n"
         "  n = { type = 'number' }, t = { type = 'table' } },\n"
         "init = function(o, env)\n"
         "  assert(o.d == 10000 and o.b == 1024 and o.i == 2 and #o.l == 0)\n"
         "  assert(math.type(o.i) == 'integer' and o.m[7] == 'x')\n"
         "  assert(tostring(o.s) == '***' and o.n == nil and o.t.a[1] == 1)\n"
         "  assert(tm.hash.hmac_sha256(o.s, 'x') ==\n"
         "    tm.hash.hmac_sha256('key', 'x'))\n"
         "  assert(not pcall(function() return o.s.text or #o.s end))\n"
         "  assert(env.topic == 'orders' and env.partitions == 12)\n"
         "end, " REST,
         "{\"d\": \"10s\", \"i\": 2.0, \"m\": {\"7\": \"x\"}, \"s\": \"key\", "
         "\"t\": {\"a\": [1]}}",
         ""},
    };

    (void)state;
    tells(cases, ARRAY_COUNT(cases));
}

static void files_can_require_each_other(void **state)
{
    static const struct {
        const char *body;
        const char *report;
    } cases[] = {
        {"assert(require('lib.a') == require 'lib.a')\n"
         "assert(require('lib.a').n == 5)",
         ""},
        {"require 'lib.b'",
         "lib/c.lua:1: \"lib.b\" requires itself, by way of others\n"},
        {"require 'lib.d'",
         "plugins/p.lua:1: the plugin has no file \"lib/d.lua\"; there are "
         "plugins/lib/a.lua, lib/b.lua, lib/c.lua; files are found by the text "
         "in require(\"...\")\n"},
    };
    struct plugin_file files[] = {
        {STR_LIT("plugins/p.lua"), STR_NULL},
        {STR_LIT("plugins/lib/a.lua"), STR_LIT("return { n = 5 }")},
        {STR_LIT("lib/b.lua"), STR_LIT("return require 'lib.c'")},
        {STR_LIT("lib/c.lua"), STR_LIT("return require 'lib.b'")},
    };
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char *report;

        files[0].text =
            arena_printf(&arena, "%s\nreturn function() end", cases[i].body);
        report = load(files, ARRAY_COUNT(files), NULL, NULL);
        assert_string_equal(report, cases[i].report);
        mem_free(report);
    }
    files[1].text = STR_LIT("return contry");
    mem_free(load(files, 2, NULL, NULL));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_that_are_not_there_are_found_before_a_run),
        cmocka_unit_test(good_lua_has_no_complaints),
        cmocka_unit_test(manifests_are_checked),
        cmocka_unit_test(a_manifest_can_be_read),
        cmocka_unit_test(options_are_checked),
        cmocka_unit_test(init_gets_options_in_one_form),
        cmocka_unit_test(files_can_require_each_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
