/* The steps of a plan: what a broker understands, and what it refuses. */
#include "server/admin/steps_read.h"

#include "lib/fixture.h"

#define ID "\"topic_id\":\"i-6IizK4QKC58LLR9-2uOw\""
#define BY "\"file\":\"config.lua\",\"line\":12"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static enum err read_all(const char *steps, struct step **out, size_t *count,
                         struct why *why)
{
    struct str text = arena_printf(&arena, "{\"steps\":%s}", steps);
    struct jsontree *tree;

    assert_int_equal(jsontree_parse(text, &arena, &tree, why), ERR_NONE);
    return steps_read(tree, (struct author){0}, &arena, out, count, why);
}

static struct step read_one(const char *step)
{
    struct why why = {{0}};
    struct step *steps;
    size_t count;

    if (read_all(arena_printf(&arena, "[%s]", step).ptr, &steps, &count,
                 &why) != ERR_NONE) {
        fail_msg("%s", why.text);
    }
    assert_int_equal(count, 1);
    assert_true(str_eq(steps[0].topic, STR_LIT("a")));
    assert_true(str_eq(steps[0].by.file, STR_LIT("config.lua")));
    assert_int_equal(steps[0].by.line, 12);
    return steps[0];
}

static void a_topic_is_created_with_its_configs(void **state)
{
    struct step step = read_one(
        "{\"do\":\"topic.create\",\"topic\":\"a\",\"partitions\":6,"
        "\"replication_factor\":-1,\"configs\":{\"retention.ms\":\"5\"}," BY
        "}");

    assert_int_equal(step.kind, STEP_CREATE);
    assert_int_equal(step.to.create.partitions, 6);
    assert_int_equal(step.to.create.replication_factor, -1);
    assert_int_equal(step.to.create.configs_count, 1);
    assert_true(str_eq(step.to.create.configs[0].value, STR_LIT("5")));
    assert_string_equal(step.to.create.source, "config.lua");
    assert_int_equal(step.to.create.by.line, 12);
}

static void a_config_that_becomes_null_is_deleted(void **state)
{
    struct step step =
        read_one("{\"do\":\"topic.configs\",\"topic\":\"a\"," ID ",\"set\":{"
                 "\"x\":{\"from\":null,\"to\":\"2\"},"
                 "\"y\":{\"from\":\"1\",\"to\":null}}," BY "}");

    assert_int_equal(step.kind, STEP_CONFIGS);
    assert_int_equal(step.to.alter.configs_count, 2);
    assert_int_equal(step.to.alter.configs[0].operation, TOPIC_ALTER_SET);
    assert_true(str_is_null(step.from.configs[0]));
    assert_int_equal(step.to.alter.configs[1].operation, TOPIC_ALTER_DELETE);
    assert_true(str_eq(step.from.configs[1], STR_LIT("1")));
    assert_false(step.to.alter.replaces);
}

static void a_plugin_brings_its_source_or_is_null(void **state)
{
    struct step step =
        read_one("{\"do\":\"plugin.attach\",\"topic\":\"a\",\"topic_id\":null,"
                 "\"plugin\":\"p\",\"kind\":\"partitioner\",\"version\":\"1\","
                 "\"is_by_key\":true,\"options\":\"{}\",\"keep\":\"{}\","
                 "\"mode\":\"live\",\"on_error\":\"keep\",\"apply_to\":\"all\","
                 "\"files\":[{\"name\":\"p.lua\",\"text\":\"return 1\"},"
                 "{\"name\":\"l.lua\",\"text_base64\":\"LS3/\"}],"
                 "\"from\":{\"plugin\":\"q\",\"generation\":3}," BY "}");

    assert_int_equal(step.kind, STEP_ATTACH);
    assert_true(uuid_is_zero(step.topic_id));
    assert_int_equal(step.to.attach.wanted.files_count, 2);
    assert_true(
        str_eq(step.to.attach.wanted.files[0].text, STR_LIT("return 1")));
    assert_true(str_eq(step.to.attach.wanted.files[1].text, STR_LIT("--\xff")));
    assert_true(step.to.attach.wanted.is_by_key);
    assert_true(str_eq(step.from.plugin.name, STR_LIT("q")));
    assert_int_equal(step.from.plugin.generation, 3);

    step = read_one("{\"do\":\"plugin.attach\",\"topic\":\"a\"," ID
                    ",\"plugin\":null,\"from\":null," BY "}");
    assert_true(str_is_null(step.to.attach.wanted.plugin));
    assert_true(str_is_null(step.from.plugin.name));
}

static void bad_steps_are_refused_with_their_place(void **state)
{
    static const char *const bad[][2] = {
        {"{}", "request.steps: expected an array of steps"},
        {"[1]", "steps[0].do: expected"},
        {"[{\"do\":\"topic.rename\"}]", "steps[0].do: expected"},
        {"[{\"do\":\"topic.delete\"}]", "steps[0].topic: expected a text"},
        {"[{\"do\":\"topic.delete\",\"topic\":7}]", "steps[0].topic: "},
        {"[{\"do\":\"topic.delete\",\"topic\":\"a\"," BY "}]",
         "steps[0].topic_id: expected a text"},
        {"[{\"do\":\"topic.delete\",\"topic\":\"a\",\"topic_id\":\"x\"," BY
         "}]",
         "steps[0].topic_id: expected the id of a topic"},
        {"[{\"do\":\"topic.delete\",\"topic\":\"a\","
         "\"topic_id\":\"AAAAAAAAAAAAAAAAAAAAAA\"," BY "}]",
         "steps[0].topic_id: expected the id of a topic"},
        {"[{\"do\":\"topic.delete\",\"topic\":\"a\"," ID ",\"wet\":1," BY "}]",
         "steps[0].wet: this broker does not know it"},
        {"[{\"do\":\"topic.delete\",\"topic\":\"a\"," ID "," BY
         "},{\"do\":\"topic.delete\",\"topic\":\"a\"," ID
         ",\"file\":null,\"line\":-1}]",
         "steps[1].line: expected 0 to"},
        {"[{\"do\":\"topic.partitions\",\"topic\":\"a\"," ID
         ",\"from\":1,\"to\":2147483648," BY "}]",
         "steps[0].to: expected 1 to 2147483647"},
        {"[{\"do\":\"topic.partitions\",\"topic\":\"a\"," ID
         ",\"from\":1.5,\"to\":2," BY "}]",
         "steps[0].from: expected a whole number"},
        {"[{\"do\":\"topic.create\",\"topic\":\"a\",\"partitions\":1,"
         "\"replication_factor\":1,\"configs\":{\"x\":null}," BY "}]",
         "steps[0].configs: expected an object of texts"},
        {"[{\"do\":\"topic.configs\",\"topic\":\"a\"," ID
         ",\"set\":{\"x\":{\"to\":\"1\"}}," BY "}]",
         "steps[0].set.x.from: expected a text or null"},
        {"[{\"do\":\"topic.configs\",\"topic\":\"a\"," ID
         ",\"set\":{\"x\":{\"from\":null,\"to\":\"1\",\"was\":2}}," BY "}]",
         "steps[0].set.x.was: this broker does not know it"},
        {"[{\"do\":\"plugin.attach\",\"topic\":\"a\"," ID ",\"plugin\":null," BY
         "}]",
         "steps[0].from: expected an object or null"},
        {"[{\"do\":\"plugin.attach\",\"topic\":\"a\"," ID
         ",\"plugin\":\"p\",\"kind\":\"partitioner\",\"version\":\"1\","
         "\"is_by_key\":true,\"options\":\"{}\",\"keep\":\"{}\","
         "\"mode\":\"live\",\"on_error\":\"keep\",\"apply_to\":\"all\","
         "\"files\":[],\"from\":null," BY "}]",
         "steps[0].files: expected at least one file"},
        {"[{\"do\":\"plugin.attach\",\"topic\":\"a\"," ID
         ",\"plugin\":\"p\",\"kind\":\"partitioner\",\"version\":\"1\","
         "\"is_by_key\":true,\"options\":\"{}\",\"keep\":\"{}\","
         "\"mode\":\"live\",\"on_error\":\"keep\",\"apply_to\":\"all\","
         "\"files\":[{\"name\":\"p\",\"text_base64\":\"*\"}],\"from\":null," BY
         "}]",
         "steps[0].files.text_base64: expected base64"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        struct why why = {{0}};
        struct step *steps;
        size_t count;

        assert_int_equal(read_all(bad[i][0], &steps, &count, &why),
                         ERR_INVALID);
        if (strstr(why.text, bad[i][1]) != why.text) {
            fail_msg("%s: %s", bad[i][0], why.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_topic_is_created_with_its_configs,
                                  teardown),
        cmocka_unit_test_teardown(a_config_that_becomes_null_is_deleted,
                                  teardown),
        cmocka_unit_test_teardown(a_plugin_brings_its_source_or_is_null,
                                  teardown),
        cmocka_unit_test_teardown(bad_steps_are_refused_with_their_place,
                                  teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
