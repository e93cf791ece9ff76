/* Settings: the plugins of topics, as they are found, loaded and refused. */
#include "config/settings/settings.h"
#include "base/mem.h"
#include "base/must.h"

#include "lib/fixture.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[FIXTURE_PATH_BYTES];

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    must(file != NULL);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    fixture_folder(folder);
    assert_int_equal(chdir(folder), 0);
    assert_int_equal(mkdir("plugins", 0700), 0);
    assert_int_equal(mkdir("plugins/lib", 0700), 0);
    write_file("plugins/by-country.lua",
               "return function(key, all) return all[1] end\n");
    write_file("plugins/picky.lua",
               "return { api = 1,\n"
               "  options = { n = { type = 'integer' },\n"
               "    on = { type = 'boolean' },\n"
               "    map = { type = 'map<string,number[]>' } },\n"
               "  init = function(o) if o.n ~= 3 then error('n is ' .. "
               "tostring(o.n)) end end,\n"
               "  partition = function() end,\n"
               "}\n");
    write_file("plugins/spread.lua",
               "return { api = 1, version = '1.2.0', deterministic = 'key',\n"
               "  options = { regions = { type = 'map<string,partition[]>',\n"
               "    required = true } },\n"
               "  partition = function() end }\n");
    write_file("plugins/broken.lua", "return {\n  partition =\n}\n");
    return 0;
}

static int teardown(void **state)
{
    assert_int_equal(chdir("/"), 0);
    fixture_remove(folder);
    return 0;
}

static struct settings *load(const char *path, const char *config,
                             const char *set, char **report)
{
    struct settings_input input = {.config_path = path,
                                   .sets = &set,
                                   .set_count = set == NULL ? 0 : 1,
                                   .machine_bytes = UINT64_C(8) << 30};
    struct settings *settings;

    write_file(path, config);
    if (settings_load(&input, &settings, report)) {
        assert_null(settings);
    }
    return settings;
}

static struct settings *accepted(const char *config, const char *set)
{
    char *report;
    struct settings *settings = load("config.lua", config, set, &report);

    assert_string_equal(report, "");
    mem_free(report);
    return settings;
}

static void refused(const char *config, const char *set, const char *expected)
{
    char *report;

    assert_null(load("config.lua", config, set, &report));
    assert_string_equal(report, expected);
    mem_free(report);
}

static const struct settings_plugin *first(const struct settings *settings)
{
    return settings->topics[0].partitioner;
}

static void a_name_is_a_file_beside_the_config(void **state)
{
    struct settings *s =
        accepted("\ntopics = { users = { partitioner = 'by-country' } }", NULL);
    const struct settings_plugin *p = first(s);

    assert_string_equal(p->spec.plugin.ptr, "by-country");
    assert_int_equal(p->spec.files_count, 1);
    assert_true(str_eq(p->files[0].name, STR_LIT("plugins/by-country.lua")));
    assert_true(str_eq(p->files[0].text,
                       STR_LIT("return function(key, all) return all[1] "
                               "end\n")));
    assert_string_equal(p->spec.options.ptr, "{}");
    assert_string_equal(p->spec.keep.ptr, "{}");
    assert_string_equal(p->spec.words.mode.ptr, "live");
    assert_string_equal(p->spec.words.on_error.ptr, "reject");
    assert_string_equal(p->spec.words.apply_to.ptr, "all");
    assert_string_equal(p->spec.by.file.ptr, "config.lua");
    assert_int_equal(p->spec.by.line, 2);
    settings_free(s);
}

static void a_table_has_options_and_what_the_host_does(void **state)
{
    struct settings *s =
        accepted("topics = { users = { partitioner = { 'picky', n = 3,\n"
                 "  map = { eu = { 0, 1.5 }, ['a\"b\\n'] = {} }, on = true,\n"
                 "  mode = 'shadow', on_error = 'reject', apply_to = 'keyed',\n"
                 "  keep = { client_ids = { 'mirror*' } } } } }",
                 NULL);
    const struct settings_plugin *p = first(s);

    assert_string_equal(p->spec.options.ptr,
                        "{\"map\":{\"a\\\"b\\u000a\":{},\"eu\":[0,1.5]},"
                        "\"n\":3,\"on\":true}");
    assert_string_equal(p->spec.keep.ptr, "{\"client_ids\":[\"mirror*\"]}");
    assert_string_equal(p->spec.words.mode.ptr, "shadow");
    assert_string_equal(p->spec.words.on_error.ptr, "reject");
    assert_string_equal(p->spec.words.apply_to.ptr, "keyed");
    settings_free(s);
}

static void false_detaches_and_nothing_changes_nothing(void **state)
{
    struct settings *s =
        accepted("topics = { a = { partitioner = false }, b = {} }", NULL);

    assert_null(s->topics[0].partitioner->spec.plugin.ptr);
    assert_null(s->topics[1].partitioner);
    settings_free(s);
    s = accepted("topics = { a = { partitioner = 'by-country' } }",
                 "topics.a.partitioner=false");
    assert_null(first(s)->spec.plugin.ptr);
    settings_free(s);
    s = accepted("", "topics.a.partitioner=by-country");
    assert_string_equal(first(s)->spec.plugin.ptr, "by-country");
    settings_free(s);
}

static void a_source_in_the_config_keeps_its_lines(void **state)
{
    struct settings *s =
        accepted("topics = { a = { partitioner = { mode = 'live',\n"
                 "  inline 'return function() return 0 end' } } }",
                 NULL);

    assert_string_equal(first(s)->spec.plugin.ptr, "inline:a");
    assert_true(str_eq(first(s)->files[0].text,
                       STR_LIT("\nreturn function() return 0 end")));
    settings_free(s);
    refused("topics = { a = {\n"
            "  partitioner = inline [[\n"
            "    return function(key, all)\n"
            "      return all[1\n"
            "    end ]] } }",
            NULL,
            "config.lua:2: topics.a.partitioner: config.lua:5: ']' expected "
            "near 'end'\n");
    refused(
        "topics = { a = {\n"
        "  partitioner = inline [==[return 5]==] } }",
        NULL,
        "config.lua:2: topics.a.partitioner: config.lua: returned a number: a "
        "plugin returns a function, or a table with a function "
        "\"partition\"\n");
}

static void what_a_plugin_requires_comes_with_it(void **state)
{
    struct settings *s;

    write_file("plugins/geo.lua",
               "-- require 'lib.not'\n"
               "if false then require('lib.a'); require \"lib.b.c\" end\n"
               "return function() end\n");
    write_file("plugins/lib/a.lua", "return require 'lib.b.c'");
    assert_int_equal(mkdir("plugins/lib/b", 0700), 0);
    write_file("plugins/lib/b/c.lua", "return require 'lib.a'");
    s = accepted("topics = { a = { partitioner = 'geo' } }", NULL);
    assert_int_equal(first(s)->spec.files_count, 3);
    assert_true(str_eq(first(s)->files[1].name, STR_LIT("plugins/lib/a.lua")));
    assert_true(
        str_eq(first(s)->files[2].name, STR_LIT("plugins/lib/b/c.lua")));
    settings_free(s);
    write_file("plugins/lib/b/c.lua", "\nreturn require 'lib.d'");
    refused("topics = { a = { partitioner = 'geo' } }", NULL,
            "config.lua:1: topics.a.partitioner: plugins/lib/b/c.lua:2: "
            "require \"lib.d\": plugins/lib/d.lua: no such file\n");
}

static void everything_wrong_is_told_at_once(void **state)
{
    refused("topics = {\n"
            "  a = { partitioner = 'by-contry' },\n"
            "  b = { partitioner = 'broken' },\n"
            "  c = { partitioner = { 'picky', n = 4 } },\n"
            "  d = { partitioner = { 'by-country', mode = 'off' } },\n"
            "  e = { partitioner = { 'by-country', recompress = 'auto',\n"
            "        f = function() end } },\n"
            "  f = { partitioner = { 'by-country', 'picky' } },\n"
            "  g = { partitioner = true },\n"
            "  h = { partitioner = { 'picky', n = 1 / 0 } },\n"
            "  i = { partitioner = { 'picky', n = secret 'env:NONE' } },\n"
            "  j = { partitioner = 'by-country.lua' },\n"
            "}\n",
            NULL,
            "config.lua:2: topics.a.partitioner: no plugin \"by-contry\" in"
            " the folder plugins; did you mean \"by-country\"?\n"
            "config.lua:3: topics.b.partitioner: plugins/broken.lua:3: "
            "unexpected symbol near '}'\n"
            "config.lua:4: topics.c.partitioner: plugins/picky.lua:5: "
            "init failed: n is 4\n"
            "config.lua:5: topics.d.partitioner.mode: expected \"live\" or "
            "\"shadow\" or \"guard\", got \"off\"\n"
            "config.lua:6: topics.e.partitioner.recompress: is not "
            "supported yet\n"
            "config.lua:7: topics.e.partitioner: a plugin's option cannot"
            " be a function: write text, a number, true, false or a table"
            " of these\n"
            "config.lua:8: topics.f.partitioner: \"picky\" has no name: an "
            "option is name = value\n"
            "config.lua:9: topics.g.partitioner: expected a plugin such "
            "as \"by-country\", or a table of a plugin and its options such"
            " as { \"by-region\", field = \"region\" }, or false\n"
            "config.lua:10: topics.h.partitioner: a plugin's option "
            "cannot be inf: write text, a number, true, false or a table "
            "of these\n"
            "config.lua:11: topics.i.partitioner: plugins/picky.lua: cannot "
            "read the secret env:NONE: set this environment variable\n"
            "config.lua:12: topics.j.partitioner: \"by-country.lua\" is "
            "not the name of a plugin: write \"by-country\" for the file by-"
            "country.lua\n");
}

static void a_wrong_option_is_told_at_its_own_line(void **state)
{
    struct settings *s;

    refused(
        "topics = {\n"
        "  a = { partitions = 3, partitioner = { 'spread', regions = {\n"
        "    eu = { 0, 2 }, ['us-1'] = { 1,\n"
        "      3 } } } },\n"
        "  b = { partitioner = { 'spread',\n"
        "    regoins = {} } },\n"
        "}\n",
        NULL,
        "config.lua:4: topics.a.partitioner.regions[\"us-1\"][2]: partition "
        "3 does not exist (a has 3: 0-2)\n"
        "config.lua:6: topics.b.partitioner.regoins: spread has no option "
        "\"regoins\"; did you mean \"regions\"? (plugins/spread.lua:2)\n"
        "config.lua:5: topics.b.partitioner.regions: is missing; spread "
        "needs it: map<string,partition[]>\n");
    s = accepted("topics = { a = { partitioner = { 'spread', regions = {\n"
                 "  eu = { 0 } } } } }",
                 NULL);
    assert_string_equal(first(s)->spec.version.ptr, "1.2.0");
    assert_true(first(s)->spec.is_by_key);
    settings_free(s);
}

static void topics_that_can_have_no_partitioner(void **state)
{
    char config[400];
    char expected[800];
    char name[243] = "";

    memset(name, 'x', 242);
    snprintf(config, sizeof(config),
             "topics = { ['%s'] = { partitioner = 'by-country' } }", name);
    snprintf(expected, sizeof(expected),
             "config.lua:1: topics.%s.partitioner: a topic with a partitioner "
             "has a name of at most 241 characters, \"%s\" has 242: create a "
             "topic with a shorter name\n",
             name, name);
    refused(config, NULL, expected);
    name[241] = '\0';
    snprintf(config, sizeof(config),
             "topics = { ['%s'] = { partitioner = 'by-country' } }", name);
    settings_free(accepted(config, NULL));
    refused(
        "topics = { ['app-KTABLE-changelog'] = { partitioner = "
        "'by-country' } }",
        NULL,
        "config.lua:1: topics.app-KTABLE-changelog.partitioner: topic "
        "\"app-KTABLE-changelog\" belongs to Kafka Streams, which looks for "
        "each record in the partition that it chose: remove the partitioner, "
        "and choose partitions in the application, with repartition()\n");
}

static void folders_are_beside_the_file_that_names_them(void **state)
{
    char *report;
    struct settings *s;

    assert_int_equal(mkdir("etc", 0700), 0);
    assert_int_equal(mkdir("etc/more", 0700), 0);
    write_file("etc/more/here.lua", "return function() end");
    s = load("etc/config.lua",
             "plugins = { path = { 'none', './more/' } }\n"
             "topics = { a = { partitioner = 'here' } }",
             NULL, &report);
    assert_string_equal(report, "");
    mem_free(report);
    assert_true(str_eq(first(s)->files[0].name, STR_LIT("more/here.lua")));
    settings_free(s);
    s = load("etc/config.lua",
             "topics = { a = { partitioner = 'by-country' } }",
             "plugins.path=plugins", &report);
    assert_string_equal(report, "");
    mem_free(report);
    settings_free(s);
    assert_null(load("etc/config.lua",
                     "plugins = { path = { 'none', 'more' } }\n"
                     "topics = { a = { partitioner = 'her' } }",
                     NULL, &report));
    assert_string_equal(report,
                        "etc/config.lua:2: topics.a.partitioner: no plugin "
                        "\"her\" in the folder etc/none (which does not "
                        "exist), etc/more; did you mean \"here\"?\n");
    mem_free(report);
    refused("plugins = { path = { 3 } }", NULL,
            "config.lua:1: plugins.path: expected a folder such as "
            "\"plugins\", or a list of them, got 3\n");
}

static void note_path(void *arg, const char *path)
{
    char *text = arg;

    must(strlen(text) + strlen(path) + 2 < 1000);
    snprintf(text + strlen(text), 1000 - strlen(text), "%s ", path);
}

/* What the second config changes that needs a restart. */
static void changes(const char *before, const char *after, const char *expected)
{
    struct settings *a = accepted(before, NULL);
    struct settings *b = accepted(after, NULL);
    char text[1000] = "";

    settings_compare(a, b, note_path, text);
    assert_string_equal(text, expected);
    settings_free(a);
    settings_free(b);
}

static void what_needs_a_restart_is_known_by_its_name(void **state)
{
    const char *all =
        "node = { rack = 'a' }; limits = { memory = '1GiB', frame = '1MiB' }\n"
        "storage = { segment = '64MiB' }\n"
        "defaults = { config = { ['retention.ms'] = '1d' } }\n"
        "topics = { b = { partitions = 2 } }\n";

    changes(all, all, "");
    changes("limits = { memory = '1GiB' }", "limits = { memory = 1073741824 }",
            "");
    changes("", all,
            "node.rack limits.memory limits.frame defaults.config.retention.ms "
            "storage.segment ");
    changes(all, "", /* no topic is deleted */
            "node.rack limits.memory limits.frame defaults.config.retention.ms "
            "storage.segment ");
    changes("listeners = { { bind = '127.0.0.1:1' } }",
            "listeners = { { bind = '127.0.0.1:2' } }", "listeners ");
    changes("topics = { a = { state = 'absent' }, b = {} }",
            "topics = { a = {}, b = { partitioner = 'by-country' }, c = {} }",
            ""); /* SIGHUP creates topics */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_name_is_a_file_beside_the_config),
        TEST(a_table_has_options_and_what_the_host_does),
        TEST(false_detaches_and_nothing_changes_nothing),
        TEST(a_source_in_the_config_keeps_its_lines),
        TEST(what_a_plugin_requires_comes_with_it),
        TEST(everything_wrong_is_told_at_once),
        TEST(a_wrong_option_is_told_at_its_own_line),
        TEST(topics_that_can_have_no_partitioner),
        TEST(what_needs_a_restart_is_known_by_its_name),
        TEST(folders_are_beside_the_file_that_names_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
