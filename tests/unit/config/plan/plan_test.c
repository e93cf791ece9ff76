/* Plans: a config, a cluster, and all that `tidemark plan` prints of it.
 *
 * A cluster is a line for each topic: its name, its partitions, its configs. */
#include "config/plan/plan_steps.h"
#include "config/plan/plan_text.h"

#include "base/mem.h"
#include "base/must.h"
#include "cluster/controller/plugin_attach_core.h"
#include "lib/fixture.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[FIXTURE_PATH_BYTES];

/* What a test compares. */
struct world {
    struct settings *settings;
    struct state state;
    struct plan_input input;
    struct plan *plan;
    struct arena arena;
    char *text;
    size_t bytes;
    FILE *out;
};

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

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    must(file != NULL);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void declare(struct world *w, const char *config)
{
    struct settings_input input = {.config_path = "config.lua"};
    char *report;

    write_file("config.lua", config);
    settings_free(w->settings);
    if (settings_load(&input, &w->settings, &report) != ERR_NONE) {
        print_error("%s", report);
        fail();
    }
    mem_free(report);
}

/* "orders 4 retention.ms=1 cleanup.policy=compact" */
static void add_topic(struct world *w, char *line)
{
    static const int32_t brokers[] = {0};
    struct topic_partition partitions[16];
    struct topic_override configs[8];
    struct topic_parts parts = {.partitions = partitions,
                                .overrides = configs,
                                .source = STR_LIT("client"),
                                .defaults = &w->state.topics.defaults};
    char *rest;

    parts.name = str_of(strtok_r(line, " ", &rest));
    parts.partitions_count =
        (int32_t)strtol(strtok_r(NULL, " ", &rest), NULL, 10);
    parts.id.bytes[0] = (uint8_t)(topics_count(&w->state.topics) + 1);
    for (int32_t i = 0; i < parts.partitions_count; i++) {
        partitions[i] = (struct topic_partition){.replicas = brokers,
                                                 .replicas_count = 1,
                                                 .isr = brokers,
                                                 .isr_count = 1};
    }
    for (char *config; (config = strtok_r(NULL, " ", &rest)) != NULL;) {
        char *value = strchr(config, '=');

        *value = '\0';
        configs[parts.overrides_count++] =
            (struct topic_override){str_of(config), str_of(value + 1)};
    }
    must(topics_load(&w->state.topics, topic_new(&parts)) == ERR_NONE);
}

static void open_world(struct world *w, const char *config, const char *cluster)
{
    struct topic_settings defaults;
    char *lines = mem_dupz(cluster);
    char *rest;

    *w = (struct world){0};
    declare(w, config);
    defaults = settings_topic_defaults(w->settings);
    state_init(&w->state, &defaults);
    for (char *line = strtok_r(lines, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        add_topic(w, line);
    }
    mem_free(lines);
}

static void add_line(void *arg, const struct plan_line *line)
{
    struct world *w = arg;

    fprintf(w->out, "%c %.*s: %.*s%s%.*s\n", line->mark, STR_ARG(line->what),
            STR_ARG(line->text), line->note.len > 0 ? " " : "",
            STR_ARG(line->note));
}

/* The plan as text. */
static void expect(struct world *w, const char *expected)
{
    w->input.settings = w->settings;
    w->input.state = &w->state;
    plan_free(w->plan);
    w->plan = plan_new(&w->input);
    free(w->text);
    w->out = open_memstream(&w->text, &w->bytes);
    for (size_t i = 0; i < w->plan->count; i++) {
        plan_tell(&w->plan->items[i], &w->arena, add_line, w);
    }
    fprintf(w->out, "%s\n", plan_summary(w->plan, &w->arena).ptr);
    fclose(w->out);
    assert_string_equal(w->text, expected);
}

/* Steps name their file by its full path, which differs in each run. */
static void remove_folder(char *text)
{
    char here[PATH_MAX] = "";
    size_t bytes;

    assert_non_null(getcwd(here, sizeof(here)));
    bytes = strlen(here) + 1;
    while ((text = strstr(text, here)) != NULL) {
        memmove(text, text + bytes, strlen(text + bytes) + 1);
    }
}

/* The steps of the last plan. */
static void expect_steps(struct world *w, const char *expected)
{
    free(w->text);
    w->out = open_memstream(&w->text, &w->bytes);
    for (size_t i = 0; i < w->plan->count; i++) {
        if (plan_step_write(&w->plan->items[i], w->out)) {
            fputc('\n', w->out);
        }
    }
    fclose(w->out);
    remove_folder(w->text);
    assert_string_equal(w->text, expected);
}

static void close_world(struct world *w)
{
    plan_free(w->plan);
    state_fini(&w->state);
    settings_free(w->settings);
    arena_reset(&w->arena);
    free(w->text);
}

static void creates_topics_and_changes_configs_and_partitions(void **state)
{
    struct world w;

    open_world(
        &w,
        "topics = {\n"
        "  orders = { partitions = 6, config = {\n"
        "    ['retention.ms'] = '3d', ['cleanup.policy'] = 'compact' } },\n"
        "  clicks = { partitions = 2,\n"
        "    config = { ['segment.bytes'] = '64MiB' } },\n"
        "  views = {} }\n",
        "orders 4 retention.ms=604800000\n");
    expect(&w, "+ topic clicks: 2 partitions, segment.bytes 67108864 (64MiB)\n"
               "+ topic views: 1 partition\n"
               "~ topic orders: cleanup.policy delete by default -> compact\n"
               "~ topic orders: retention.ms 604800000 (7d) -> 259200000 (3d)\n"
               "~ topic orders partitions: 4 -> 6\n"
               "Plan: 2 to create, 1 to change.\n");
    expect_steps(
        &w,
        "{\"do\":\"topic.create\",\"topic\":\"clicks\",\"partitions\":2,"
        "\"replication_factor\":-1,\"configs\":{\"segment.bytes\":"
        "\"67108864\"},\"file\":\"config.lua\",\"line\":4}\n"
        "{\"do\":\"topic.create\",\"topic\":\"views\",\"partitions\":1,"
        "\"replication_factor\":-1,\"configs\":{},\"file\":\"config.lua\","
        "\"line\":6}\n"
        "{\"do\":\"topic.configs\",\"topic\":\"orders\",\"topic_id\":"
        "\"AQAAAAAAAAAAAAAAAAAAAA\",\"set\":{\"cleanup.policy\":{\"from\":null,"
        "\"to\":\"compact\"},\"retention.ms\":{\"from\":\"604800000\",\"to\":"
        "\"259200000\"}},\"file\":\"config.lua\",\"line\":2}\n"
        "{\"do\":\"topic.partitions\",\"topic\":\"orders\",\"topic_id\":"
        "\"AQAAAAAAAAAAAAAAAAAAAA\",\"from\":4,\"to\":6,\"file\":"
        "\"config.lua\",\"line\":2}\n");
    close_world(&w);
}

static void sees_no_difference_where_only_the_writing_differs(void **state)
{
    struct world w;

    open_world(&w,
               "defaults = { config = { ['retention.ms'] = '2d' } }\n"
               "topics = {\n"
               "  a = { partitions = 1, replication_factor = 1, config = {\n"
               "    ['retention.ms'] = '7d', ['segment.bytes'] = '1GiB',\n"
               "    ['cleanup.policy'] = { 'compact', 'delete' } } },\n"
               /* The topic has what it would have been given. */
               "  b = { config = { ['retention.ms'] = '48h',\n"
               "    ['min.insync.replicas'] = 1, ['segment.ms'] = '7d' } } }\n",
               "a 1 retention.ms=604800000 segment.bytes=1073741824 "
               "cleanup.policy=delete,compact\n"
               "b 3\n");
    expect(&w, "Nothing to do.\n");
    close_world(&w);
}

static void refuses_fewer_partitions_and_does_the_rest(void **state)
{
    struct world w;

    open_world(&w,
               "topics = { a = { partitions = 3,\n"
               "  config = { ['retention.ms'] = '1s' } } }\n",
               "a 4\n");
    expect(&w,
           "~ topic a: retention.ms 604800000 (7d) by default -> 1000 (1s)\n"
           "! topic a partitions: 4 -> 3: Kafka cannot remove partitions: "
           "declare 4, and use fewer with active_partitions = 3 and a "
           "partitioner [error]\n"
           "Plan: 1 to change, 1 refused.\n");
    assert_int_equal(w.plan->kinds[PLAN_ERROR], 1);
    close_world(&w);
}

static void leaves_alone_what_the_file_does_not_mention(void **state)
{
    struct world w;

    open_world(&w, "topics = { a = {} }\n",
               "a 1 max.message.bytes=2000000\n"
               "b 1 retention.ms=1\n"
               "__consumer_offsets 1\n"
               "__lanes.a 1\n");
    expect(&w, "? topic a: max.message.bytes 2000000 (2MB): not in the file, "
               "unmanaged; to remove it, write \"default\" (strict = true "
               "removes it with its line)\n"
               "? topic b: not in the file, unmanaged\n"
               "Nothing to do: 2 unmanaged.\n");
    expect_steps(&w, "");
    close_world(&w);
}

/* What a look at the broker's files finds, in the place of one. */
static void find_a_reader(void *arg, struct plan_item *items, size_t count,
                          struct arena *arena)
{
    assert_int_equal(count, 1);
    items[0].bytes = 3 << 20;
    items[0].groups = 2;
    items[0].last_read_ms = *(const int64_t *)arg;
}

static void deletes_a_topic_only_with_its_flags(void **state)
{
    enum { DAY_MS = 86400000 };
    static const char *const needs[] = {"[needs --allow-delete --force]",
                                        "[needs --force]", NULL};
    int64_t read_ms = 1;
    struct world w;

    open_world(&w, "topics = { a = { state = 'absent' } }\n", "a 1\n");
    w.input.look = find_a_reader;
    w.input.arg = &read_ms;
    w.input.now_ms = DAY_MS;
    for (size_t i = 0; i < ARRAY_COUNT(needs); i++) {
        bool is_blocked = needs[i] != NULL;

        w.input.allow_delete = i >= 1;
        w.input.force = i >= 2;
        expect(&w,
               arena_printf(&w.arena,
                            "- topic a: state = \"absent\"; 3.0 MiB, 2 "
                            "consumer groups, last read at "
                            "1970-01-01T00:00:00Z%s%s\nPlan: 1 %s.\n",
                            is_blocked ? " " : "", is_blocked ? needs[i] : "",
                            is_blocked ? "blocked" : "to delete")
                   .ptr);
        if (is_blocked) {
            expect_steps(&w, "");
        }
    }
    expect_steps(&w, "{\"do\":\"topic.delete\",\"topic\":\"a\",\"topic_id\":"
                     "\"AQAAAAAAAAAAAAAAAAAAAA\",\"file\":\"config.lua\","
                     "\"line\":1}\n");
    w.input.force = false;
    w.input.now_ms = DAY_MS + 1; /* nobody has read it within a day */
    expect(&w, "- topic a: state = \"absent\"; 3.0 MiB, 2 consumer groups, "
               "last read at 1970-01-01T00:00:00Z\nPlan: 1 to delete.\n");
    close_world(&w);
}

static void is_the_same_in_any_order_of_the_file(void **state)
{
    static const char *const files[] = {
        "topics = { a = {}, b = { partitions = 2 }, c = { partitions = 3 } }\n",
        "topics = { c = { partitions = 3 }, b = { partitions = 2 } }\n"
        "topics.a = {}\n"};
    struct world w;

    open_world(&w, "", "c 1\n");
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        declare(&w, files[i]);
        expect(&w, "+ topic a: 1 partition\n"
                   "+ topic b: 2 partitions\n"
                   "~ topic c partitions: 1 -> 3\n"
                   "Plan: 2 to create, 1 to change.\n");
    }
    close_world(&w);
}

/* These would fail later, on the broker. */
static void finds_what_the_broker_would_refuse(void **state)
{
    struct world w;

    open_world(&w,
               "limits = { partitions = 8 }\n"
               "topics = { a_b = {}, big = { partitions = 5 },\n"
               "  grows = { partitions = 4 }, lag = { config = {\n"
               "    ['min.compaction.lag.ms'] = '2d' } } }\n",
               "a.b 1\ngrows 2\nlag 1 max.compaction.lag.ms=1000\n");
    expect(&w,
           "~ topic grows partitions: 2 -> 4\n"
           "! topic a_b: collides with the existing topic \"a.b\": names must "
           "differ in more than \".\" and \"_\" [error]\n"
           "! topic big partitions: with these the cluster would have 9 "
           "partitions, limits.partitions allows 8: raise it and restart the "
           "broker [error]\n"
           "! topic lag config: min.compaction.lag.ms (172800000) is above "
           "max.compaction.lag.ms (1000) [error]\n"
           "? topic a.b: not in the file, unmanaged\n"
           "? topic lag: max.compaction.lag.ms 1000 (1s): not in the file, "
           "unmanaged; to remove it, write \"default\" (strict = true removes "
           "it with its line)\n"
           "Plan: 1 to change, 3 refused, 2 unmanaged.\n");
    close_world(&w);
}

/* Gives topic "a" the plugin that the settings name, as a broker would. */
static void attach(struct world *w)
{
    const struct settings_plugin *from = w->settings->topics[0].partitioner;
    struct attachment_words words = {from->spec.words.mode,
                                     from->spec.words.on_error,
                                     from->spec.words.apply_to, STR_NULL};
    struct plugin_source_file file = {from->files[0].name, from->files[0].text};
    struct attachment attachment = {.plugin = from->spec.plugin,
                                    .generation = 1,
                                    .options = from->spec.options,
                                    .keep = from->spec.keep};
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];
    struct plugin_source source = {.generation = 1,
                                   .name = from->spec.plugin,
                                   .kind = STR_LIT("partitioner"),
                                   .version = from->spec.version,
                                   .files = &file,
                                   .files_count = 1};
    struct topic *after;

    plugin_attach_digest(&file, 1, digest);
    source.sha256 = str_of(digest);
    w->state.plugins = plugin_sources_with(NULL, plugin_source_new(&source));
    must(attachment_read_words(&words, &attachment, NULL) == ERR_NONE);
    topic_unref(topics_attach(&w->state.topics,
                              topics_find(&w->state.topics, STR_LIT("a")),
                              &attachment, &after));
}

#define PLUGIN                                                                 \
    "return { api = 1, kind = 'partitioner', version = '%s',\n"                \
    "  deterministic = 'key', options = {\n"                                   \
    "    field = { type = 'string' }, token = { type = 'secret' } },\n"        \
    "  partition = function() return 0 end }\n"

static void shows_what_changes_about_a_plugin(void **state)
{
    struct world w;
    char text[400];

    mkdir("plugins", 0700);
    snprintf(text, sizeof(text), PLUGIN, "1.0.0");
    write_file("plugins/mine.lua", text);
    open_world(&w,
               "topics = { a = { partitioner = { 'mine', field = 'x',\n"
               "  token = 'hush' } } }\n",
               "a 1\n__lanes.a 1\n");
    expect(&w, "~ topic a partitioner: none -> mine 1.0.0@ed31ec29, mode live, "
               "field \"x\", token ***\n"
               "Plan: 1 to change.\n");
    attach(&w);
    expect(&w, "Nothing to do.\n");
    snprintf(text, sizeof(text), PLUGIN, "1.1.0");
    write_file("plugins/mine.lua", text);
    declare(&w, "topics = { a = { partitioner = { 'mine', field = 'y',\n"
                "  token = 'secret', mode = 'shadow' } } }\n");
    expect(&w, "~ topic a partitioner: mine 1.0.0@ed31ec29 -> mine "
               "1.1.0@f6b4dc63, mode live -> shadow, field \"x\" -> \"y\", "
               "token *** -> ***; warning: routing stops, because mode = "
               "\"shadow\" replaces the live partitioner: to compare a plugin "
               "with it, declare that plugin as shadow_partitioner\n"
               "Plan: 1 to change.\n");
    declare(&w, "topics = { a = { partitioner = false,\n"
                "  config = { ['cleanup.policy'] = 'compact' } } }\n");
    expect(&w, "~ topic a partitioner: mine 1.0.0@ed31ec29 -> none\n"
               "~ topic a: cleanup.policy delete by default -> compact\n"
               "Plan: 1 to change.\n");
    declare(&w, "topics = { a = { partitioner = false } }\n");
    expect(&w, "~ topic a partitioner: mine 1.0.0@ed31ec29 -> none\n"
               "Plan: 1 to change.\n");
    expect_steps(&w, "{\"do\":\"plugin.attach\",\"topic\":\"a\",\"topic_id\":"
                     "\"AQAAAAAAAAAAAAAAAAAAAA\",\"plugin\":null,\"from\":{"
                     "\"plugin\":\"mine\",\"generation\":1},\"file\":"
                     "\"config.lua\",\"line\":1}\n");
    declare(&w, "topics = { a = {} }\n");
    expect(&w, "? topic a partitioner: mine: not in the file, unmanaged\n"
               "Nothing to do: 1 unmanaged.\n");
    close_world(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(creates_topics_and_changes_configs_and_partitions),
        cmocka_unit_test(sees_no_difference_where_only_the_writing_differs),
        cmocka_unit_test(refuses_fewer_partitions_and_does_the_rest),
        cmocka_unit_test(leaves_alone_what_the_file_does_not_mention),
        cmocka_unit_test(deletes_a_topic_only_with_its_flags),
        cmocka_unit_test(is_the_same_in_any_order_of_the_file),
        cmocka_unit_test(finds_what_the_broker_would_refuse),
        cmocka_unit_test(shows_what_changes_about_a_plugin),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
