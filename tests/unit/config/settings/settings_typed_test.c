/* Configs as people save and type them: the result of the clean file, or one
 * line that names the place, the cause and what to write. */
#include "config/settings/settings.h"
#include "base/mem.h"
#include "base/must.h"

#include "lib/fixture.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[FIXTURE_PATH_BYTES];

static int setup(void **state)
{
    fixture_folder(folder);
    return chdir(folder);
}

static int teardown(void **state)
{
    assert_int_equal(chdir("/"), 0);
    fixture_remove(folder);
    return 0;
}

static void write_bytes(const char *path, struct str bytes)
{
    FILE *file = fopen(path, "w");

    must(file != NULL);
    assert_int_equal(fwrite(bytes.ptr, 1, bytes.len, file), bytes.len);
    assert_int_equal(fclose(file), 0);
}

static const char *ada(const char *name)
{
    return strcmp(name, "HOME") == 0 ? "/home/ada" : NULL;
}

static const char *nobody(const char *name)
{
    return NULL;
}

/* Loads config.lua with a --set, NULL for none; the report is from mem_. */
static struct settings *load(struct str config, const char *set,
                             const char *(*env)(const char *name),
                             char **report)
{
    struct settings_input input = {.config_path = "config.lua",
                                   .sets = &set,
                                   .set_count = set == NULL ? 0 : 1,
                                   .machine_bytes = UINT64_C(8) << 30,
                                   .env = env};
    struct settings *settings;

    write_bytes("config.lua", config);
    if (settings_load(&input, &settings, report)) {
        assert_null(settings);
    }
    return settings;
}

static struct settings *accepted(struct str config, const char *set)
{
    char *report;
    struct settings *settings = load(config, set, ada, &report);

    assert_string_equal(report, "");
    mem_free(report);
    return settings;
}

#define ACCEPTED(config) accepted(STR_LIT(config), NULL)

static void refused(struct str config, const char *set, const char *expected)
{
    char *report;

    assert_null(load(config, set, ada, &report));
    assert_string_equal(report, expected);
    mem_free(report);
}

#define REFUSED(config, expected) refused(STR_LIT(config), NULL, expected)

/* Whether the file has this id and this rack. */
static void says(struct str config, int32_t id, const char *rack)
{
    struct settings *s = accepted(config, NULL);

    assert_int_equal(s->node.id, id);
    assert_string_equal(s->node.rack, rack);
    settings_free(s);
}

static void a_file_may_be_saved_in_many_ways(void **state)
{
    struct str utf8 = STR_LIT("node = {\r\n  id = 7, -- \xe2\x82\xac\r\n"
                              "  rack = 'Z\xc3\xbcrich' }\r\n");
    char utf16[256] = "\xff\xfe";
    size_t bytes = 2;

    says(utf8, 7, "Z\xc3\xbcrich");
    says(STR_LIT("\xef\xbb\xbfnode = { id = 7 }"), 7, "");
    says(STR_LIT("-- one\rnode = { id = 7 }\r"), 7, "");
    for (const char *at = "node = { id = 7, rack = 'Z\xfcrich' }"; *at; at++) {
        utf16[bytes++] = *at; /* Latin-1 has the code points of Unicode */
        utf16[bytes++] = '\0';
    }
    says(str_sub(utf16, bytes), 7, "Z\xc3\xbcrich");
    /* A comment reaches no client. */
    says(STR_LIT("node = { id = 7 } -- f\xfcr"), 7, "");
    REFUSED("\r\n\r\nnode = { id = 'x' }\r\n",
            "config.lua:3: node.id: expected an integer >= 0, got \"x\"\n");
}

static void text_that_is_not_utf_8_is_refused(void **state)
{
    REFUSED("node = {\n  rack = 'M\xfcnchen' }",
            "config.lua:2: node.rack: \"M\\xfcnchen\" is not UTF-8: save the "
            "file with the encoding UTF-8\n");
    REFUSED("listeners = { { bind = '127.0.0.1:1', name = '\xe9' } }",
            "config.lua:1: listeners.1.name: \"\\xe9\" is not UTF-8: save the "
            "file with the encoding UTF-8\n");
    REFUSED("topics = { st\xe4"
            "dte = {} }",
            "config.lua:1: the byte 0xE4 is not UTF-8: save the file with the "
            "encoding UTF-8\n");
    refused(STR_LIT(""), "node.rack=\xfc",
            "--set: node.rack: \"\\xfc\" is not UTF-8: type it in a terminal "
            "that uses UTF-8\n");
    REFUSED("n\0o\0d\0e\0",
            "config.lua:1: the file is not text, or is UTF-16 without a "
            "byte-order mark: save it with the encoding UTF-8\n");
}

static void blanks_of_other_programs_are_blanks(void **state)
{
    says(STR_LIT("node\xc2\xa0=\xe3\x80\x80{ i\xe2\x80\x8b"
                 "d = 7 }"),
         7, "");
    says(STR_LIT("node = { id = ' 7\\r\\n', rack = ' a\xc2\xa0z ' }"), 7,
         "a\xc2\xa0z");
}

static void a_table_that_is_assigned_again_is_joined(void **state)
{
    struct settings *s =
        ACCEPTED("topics = { users = { partitions = 2 } }\n"
                 "limits = { connections = 5, groups = 1 }\n"
                 "defaults = { config = { ['retention.ms'] = '1d' } }\n"
                 "topics = { orders = { partitions = 3 } }\n"
                 "limits = { connections = 6 }\n"
                 "defaults = { config = { ['segment.bytes'] = '1MiB' } }\n"
                 "topics = { users = { partitions = 2, }, }\n");

    assert_int_equal(s->topic_count, 2);
    assert_int_equal(s->topics[0].partitions, 3);
    assert_int_equal(s->topics[1].partitions, 2);
    assert_int_equal(s->limits.connections, 6);
    assert_int_equal(s->limits.groups, 1);
    assert_int_equal(s->defaults.configs.count, 2);
    settings_free(s);
}

static void each_of_several_files_may_say_topics(void **state)
{
    struct settings *s;

    assert_int_equal(mkdir("topics", 0777), 0);
    write_bytes("topics/a.lua", STR_LIT("topics = { a = { partitions = 1 } }"));
    write_bytes("topics/b.lua", STR_LIT("topics = { b = { partitions = 2 } }"));
    write_bytes("topics/c.lua", STR_LIT("return { topics = { c = {} } }"));
    s = ACCEPTED("topics = { z = {} }\ninclude 'topics/*.lua'\n");
    assert_int_equal(s->topic_count, 4);
    settings_free(s);
    s = ACCEPTED("include 'topics/c.lua'\nnode = { id = 3 }\n");
    assert_int_equal(s->topic_count, 1);
    settings_free(s);
    REFUSED("include 'topics/*.lua'\n\ntopics = { b = { partitions = 3 } }\n",
            "topics/b.lua:1: topics.b: is given twice with different values, "
            "first at config.lua:3: remove one of them\n");
}

static void two_values_of_a_name_are_an_error(void **state)
{
    REFUSED("topics = {\n  a = { partitions = 1 },\n"
            "  ['a'] = { partitions = 2 },\n}\n",
            "config.lua:3: topics.a: is given twice with different values, "
            "first at config.lua:2: remove one of them\n");
    REFUSED("topics = {}\ntopics.a = { partitions = 1 }\n"
            "topics['a'] = { partitions = 2 }\n",
            "config.lua:3: topics.a: is given twice with different values, "
            "first at config.lua:2: remove one of them\n");
    REFUSED("limits = { groups = 1,\n  groups = 2 }\n",
            "config.lua:2: limits.groups: is given twice with different "
            "values, first at config.lua:1: remove one of them\n");
    REFUSED("listeners = { { bind = '127.0.0.1:1' } }\n"
            "listeners = { { bind = '127.0.0.1:2' } }\n",
            "config.lua:2: listeners: is given twice with different values, "
            "first at config.lua:1: remove one of them\n");
    /* What a condition or a loop decides is meant. */
    settings_free(ACCEPTED("topics = { a = { partitions = 1 } }\n"
                           "if env('X', '') == '' then\n"
                           "  topics = { a = { partitions = 2 } }\nend\n"
                           "for i = 1, 2 do topics['t' .. i] = {} end\n"
                           "for i = 1, 2 do topics['t' .. i] = { } end\n"
                           "auto_create = false\nauto_create = true\n"
                           "local hosts = {}\nhosts = { 'a' }\n"
                           "hosts = { 'b' }\n"));
}

static void the_home_folder_is_meant_by_a_tilde(void **state)
{
    struct settings *s = ACCEPTED("node = { data_dir = '~/x' }");
    char *report;

    assert_string_equal(s->node.data_dir, "/home/ada/x");
    settings_free(s);
    s = accepted(STR_LIT(""), "node.data_dir=~/x");
    assert_string_equal(s->node.data_dir, "/home/ada/x");
    settings_free(s);
    REFUSED("\nnode = { data_dir = '~eve/x' }",
            "config.lua:2: node.data_dir: ~ is only known as the beginning of "
            "\"~/...\", with HOME set: write the whole path\n");
    REFUSED("node = { data_dir = '$HOME/x' }",
            "config.lua:1: node.data_dir: $HOME/x: variables have no value "
            "here: write env(\"NAME\") .. \"/folder\"\n");
    REFUSED("include '~/none.lua'",
            "config.lua:1: /home/ada/none.lua: no such file\n");
    assert_null(load(STR_LIT("include '~/x/*.lua'"), NULL, nobody, &report));
    assert_string_equal(report,
                        "config.lua:1: ~/x/*.lua: ~ is only known as the "
                        "beginning of \"~/...\", with HOME set: write the "
                        "whole path\n");
    mem_free(report);
}

static void a_table_that_is_returned_holds_settings(void **state)
{
    says(STR_LIT("return { node = { id = 7 } }"), 7, "");
    says(STR_LIT("node = { id = 7 }\nreturn node"), 7, "");
    REFUSED("return {\n  node = { id = 'x' } }",
            "config.lua:2: node.id: expected an integer >= 0, got \"x\"\n");
    REFUSED("local topics = { a = {} }",
            "config.lua:1: \"local\" hides topics from the broker: remove "
            "it\n");
    settings_free(ACCEPTED("local defaults = { partitions = 3 }\n"
                           "topics = { a = defaults }"));
}

struct typed {
    const char *config;
    const char *said; /* behind "config.lua:" */
};

/* What people type who do not know Lua. */
static void usual_mistakes_are_named_with_their_remedy(void **state)
{
    static const struct typed typed[] = {
        {"topics = {\n  my-topic = {} }",
         "2: a name such as my-topic needs brackets and quotes: write "
         "[\"my-topic\"] = ..."},
        {"defaults = { config = { retention.ms = '7d' } }",
         "1: a name such as retention.ms needs brackets and quotes: write "
         "[\"retention.ms\"] = ..."},
        {"topics = { 2024 = {} }",
         "1: a name such as 2024 needs brackets and quotes: write [\"2024\"] "
         "= ..."},
        {"node = { rack = \xe2\x80\x9c"
         "eu\xe2\x80\x9d }",
         "1: \xe2\x80\x9c only looks like \": type \" instead"},
        {"node \xef\xbc\x9d { id = 1 }",
         "1: \xef\xbc\x9d only looks like =: type = instead"},
        {"n\xd0\xbe"
         "de = { id = 1 }",
         "1: \xd0\xbe only looks like o: type o instead"},
        {" \x1b[32mnode = {}", "1: the byte 0x1B is not text: remove it"},
        {"topics = { st\xc3\xa4"
         "dte = {} }",
         "1: st\xc3\xa4"
         "dte needs quotes: write \"st\xc3\xa4"
         "dte\", or "
         "[\"st\xc3\xa4"
         "dte\"] before ="},
        {"limits = {\n  groups = 1\n  partitions = 2\n}",
         "2: a comma is missing between 1 and partitions"},
        {"topics = {\n  a = {}\n  ['b'] = {}\n}",
         "2: a comma is missing between } and ["},
        {"node: {\n  id = 1\n}", "1: write node = ..., not node:"},
        {"node = { id: 1 }", "1: write id = ..., not id:"},
        {"node = { \"id\": 1 }", "1: write id = ..., not \"id\":"},
        {"node = { id => 1 }", "1: write =, not =>"},
        {"node = { id == 1 }",
         "1: unknown name \"id\"; write id = ..., not =="},
        {"{ \"node\": { \"id\": 1 } }",
         "1: a table needs a name: write node = { ... }"},
        {"[node]\nid = 1", "1: write node = { ... }, not [node]"},
        {"// the node\nnode = {}", "1: a comment begins with --"},
        {"# the node\nnode = {}", "1: a comment begins with --"},
        {"/* the node */\nnode = {}", "1: a comment begins with --"},
        {"node = { id = 1, # one\n  rack = 'x' }",
         "1: a comment begins with --"},
        {"node = { id = 1 // one\n}",
         "1: unknown name \"one\"; a comment begins with --"},
        {"limits = { memory = 1GiB }", "1: text needs quotes: write \"1GiB\""},
        {"limits = { memory = 1 GiB }",
         "1: text needs quotes: write \"1 GiB\""},
        {"limits = { memory = 25% }", "1: text needs quotes: write \"25%\""},
        {"node = { data_dir = /srv/x }",
         "1: text needs quotes: write \"/srv/x\""},
        {"listeners = { { bind = 127.0.0.1:9092 } }",
         "1: text needs quotes: write \"127.0.0.1:9092\""},
        {"auto_create = loopback",
         "1: unknown name \"loopback\"; text needs quotes: write \"loopback\""},
        {"auto_create = ture",
         "1: unknown name \"ture\"; did you mean \"true\"?"},
        {"auto-create = true",
         "1: auto-create is not a name in Lua: write _ instead of -"},
        {"num.partitions = 3",
         "1: unknown name \"num\"; in node = { config = { ... } }, write "
         "[\"num.partitions\"] = ..."},
        {"limits.groups = 3",
         "1: limits has no value yet: write limits = {} first"},
        {"node = { rack = \"eu }\n",
         "1: the closing quote is missing near '\"eu }'"},
        {"node = { data_dir = \"C:\\data\" }",
         "1: \\ in a text needs another one: write \\\\, or / in a path"},
        {"node = { data_dir = `x` }",
         "1: ` is not a quote here: type \" instead"},
        {"node = { rack = 'it's' }",
         "1: the quote before s ends the text: write \\' for one in it"},
        {"export NODE_ID=1", "1: remove export: a setting is name = value"},
        {"topics = { a = { ['retention.ms'] = '7d' } }",
         "1: topics.a: write config = { [\"retention.ms\"] = ... }"},
        {"defaults = { ['retention.ms'] = '7d' }",
         "1: defaults: write config = { [\"retention.ms\"] = ... }"},
        {"return\nnode = { id = 1 }",
         "2: \"return\" ends a file: remove it, or what follows it"},
        {"Topics = { a = {} }",
         "1: unknown setting \"Topics\"; did you mean \"topics\"?"},
        {"limits = { groups = 10.000 }",
         "1: limits.groups: 10.000 means 10 here: write 10 or 10000"},
        {"limits = { groups = 10,000 }",
         "1: limits: 0 has no name: write name = value, and 10000 instead of "
         "10,000"},
        {"node = { rack = '\"eu\"' }",
         "1: node.rack: the quotes are part of the text \"\"eu\"\": remove "
         "them"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(typed); i++) {
        char *expected = mem_printf("config.lua:%s\n", typed[i].said);

        refused(str_of(typed[i].config), NULL, expected);
        mem_free(expected);
    }
}

static void values_may_be_written_as_people_say_them(void **state)
{
    struct settings *s =
        accepted(STR_LIT("limits = { idle = '7 days', frame = '1 MB',\n"
                         "  groups = '12', connections = 2^4 }\n"
                         "allow_insecure = 'True'\n"),
                 " limits.slow_request = 90 Seconds ");

    assert_int_equal(s->limits.idle_ms, 7 * 86400000);
    assert_int_equal(s->limits.frame_bytes, 1000000);
    assert_int_equal(s->limits.groups, 12);
    assert_int_equal(s->limits.connections, 16);
    assert_int_equal(s->limits.slow_request_ms, 90000);
    settings_free(s);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_may_be_saved_in_many_ways),
        TEST(text_that_is_not_utf_8_is_refused),
        TEST(blanks_of_other_programs_are_blanks),
        TEST(a_table_that_is_assigned_again_is_joined),
        TEST(each_of_several_files_may_say_topics),
        TEST(two_values_of_a_name_are_an_error),
        TEST(the_home_folder_is_meant_by_a_tilde),
        TEST(a_table_that_is_returned_holds_settings),
        TEST(usual_mistakes_are_named_with_their_remedy),
        TEST(values_may_be_written_as_people_say_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
