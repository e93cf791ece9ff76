/* Topics that change while they live: commands in, rows and results out. */
#include "unit/metadata/state/script.h"

#include "metadata/model/mirror_core.h"

struct world {
    struct state state;
    struct arena arena;
    struct str text;
};

/* Applies a line at the next index, and writes down what came of it. */
static void world_say(struct world *w, const char *line)
{
    struct rows rows = {0};
    struct state_result result;
    struct why why;
    uint64_t index = w->state.index + 1;
    struct str command = script_encode(line, (int64_t)index * 1000, &w->arena);

    assert_int_equal(state_apply(&w->state,
                                 &(struct state_entry){index, 1, command},
                                 &rows, &result, &why),
                     ERR_NONE);
    w->text = arena_printf(&w->arena, "%.*s%s\n%.*s", STR_ARG(w->text), line,
                           STR_ARG(script_rows_text(&rows, &w->arena)));
    if (result.err != ERR_NONE) {
        w->text = arena_printf(&w->arena, "%.*s= %s: %s\n", STR_ARG(w->text),
                               err_name(result.err), result.why.text);
    }
    state_result_fini(&result);
    rows_fini(&rows);
}

static void world_expect(struct world *w, const char *text)
{
    assert_string_equal(w->text.ptr, text);
    w->text = STR_LIT("");
}

static void world_init(struct world *w)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    *w = (struct world){.text = STR_LIT("")};
    state_init(&w->state, &defaults);
    world_say(w, "migrate 1");
    world_say(w, "migrate 2");
    world_say(w, "migrate 3");
    world_say(w, "topic t A 1 retention.ms=5 flush.ms=7");
    w->text = STR_LIT("");
}

static void world_fini(struct world *w)
{
    state_fini(&w->state);
    arena_reset(&w->arena);
}

static void configs_change_one_by_one_and_the_history_says_who(void **unused)
{
    struct world w;
    const struct topic *topic;

    world_init(&w);
    world_say(&w, "alter A retention.ms=9 by=User:ann");
    world_expect(&w, "alter A retention.ms=9 by=User:ann\n"
                     "  topic_configs put 't' 'retention.ms' '9'\n"
                     "  config_history put 3 5000 5 't' 'retention.ms' '5' '9' "
                     "'test'\n"
                     "  config_history author 'User:ann' null '10.0.0.7:5' "
                     "null null 3\n");
    topic = topics_find(&w.state.topics, STR_LIT("t"));
    assert_int_equal(topic->settings.retention_ms, 9);
    assert_int_equal(topic->settings.flush_ms, 7);

    world_say(&w, "alter A flush.ms segment.ms=8");
    world_expect(&w, "alter A flush.ms segment.ms=8\n"
                     "  topic_configs delete 't' 'flush.ms'\n"
                     "  config_history put 4 6000 6 't' 'flush.ms' '7' null "
                     "'test'\n"
                     "  topic_configs put 't' 'segment.ms' '8'\n"
                     "  config_history put 5 6000 6 't' 'segment.ms' null '8' "
                     "'test'\n");
    topic = topics_find(&w.state.topics, STR_LIT("t"));
    assert_int_equal(topic->settings.flush_ms, INT64_MAX);
    assert_int_equal(topic->settings.segment_ms, 8);
    assert_int_equal(topic->overrides_count, 2);
    world_fini(&w);
}

static void a_change_that_changes_nothing_writes_nothing(void **unused)
{
    struct world w;
    const struct topic *before;

    world_init(&w);
    before = topics_find(&w.state.topics, STR_LIT("t"));
    world_say(&w, "alter A retention.ms=5 segment.ms");
    world_expect(&w, "alter A retention.ms=5 segment.ms\n");
    assert_ptr_equal(topics_find(&w.state.topics, STR_LIT("t")), before);
    world_say(&w, "alter A retention.ms=6 retention.ms=7");
    world_say(&w, "alter B retention.ms=6");
    world_expect(&w, "alter A retention.ms=6 retention.ms=7\n"
                     "= INVALID_CONFIG: the config \"retention.ms\" is changed "
                     "twice\n"
                     "alter B retention.ms=6\n"
                     "= UNKNOWN_TOPIC_ID: no topic has this id\n");
    world_fini(&w);
}

static void a_topic_grows_and_its_lanes_with_it(void **unused)
{
    struct world w;
    const struct topic *topic;

    world_init(&w);
    world_say(&w, "topic __lanes.t B 1");
    world_say(&w, "plugin p 1 text");
    world_say(&w, "attach A p 1 live");
    w.text = STR_LIT("");
    world_say(&w, "grow A 1 2 7");
    world_expect(&w, "grow A 1 2 7\n"
                     "  topics grow 3 '__lanes.t'\n"
                     "  partitions put '__lanes.t' 1 7 0 0 '[7]' '[7]'\n"
                     "  partitions put '__lanes.t' 2 7 0 0 '[7]' '[7]'\n"
                     "  topics grow 3 't'\n"
                     "  partitions put 't' 1 7 0 0 '[7]' '[7]'\n"
                     "  partitions put 't' 2 7 0 0 '[7]' '[7]'\n"
                     "  config_history put 3 8000 8 't' 'partitions' '1' '3' "
                     "'test'\n");
    topic = topics_find(&w.state.topics, STR_LIT("t"));
    assert_int_equal(topic->partitions_count, 3);
    assert_int_equal(topic->partitions[0].leader, 1);
    assert_int_equal(topic->partitions[2].replicas[0], 7);
    assert_true(uuid_eq(topic->lanes_id, script_uuid(STR_LIT("B"))));
    assert_int_equal(
        topics_find(&w.state.topics, STR_LIT("__lanes.t"))->partitions_count,
        3);
    assert_int_equal(topics_partitions_count(&w.state.topics), 6);
    world_fini(&w);
}

/* Two who add partitions at the same time: the second one is refused, instead
 * of adding twice as many as he wanted. */
static void a_topic_that_has_grown_meanwhile_does_not_grow_again(void **unused)
{
    struct world w;

    world_init(&w);
    world_say(&w, "grow A 1 1");
    w.text = STR_LIT("");
    world_say(&w, "grow A 1 1");
    world_say(&w, "grow A 2 0");
    world_say(&w, "grow A 2 1 -5");
    world_say(&w, "grow C 2 1");
    world_expect(&w, "grow A 1 1\n"
                     "= INVALID_PARTITIONS: topic \"t\" has 2 partitions by "
                     "now, not 1\n"
                     "grow A 2 0\n"
                     "= INVALID_PARTITIONS: at least one partition must be "
                     "added to topic \"t\"\n"
                     "grow A 2 1 -5\n"
                     "= INVALID_REPLICA_ASSIGNMENT: the replicas of partition "
                     "2 of topic \"t\" cannot be\n"
                     "grow C 2 1\n"
                     "= UNKNOWN_TOPIC_ID: no topic has this id\n");
    world_fini(&w);
}

static void lanes_change_with_their_topic_only(void **unused)
{
    struct world w;

    world_init(&w);
    world_say(&w, "topic __lanes.t B 1");
    w.text = STR_LIT("");
    world_say(&w, "alter B retention.ms=5");
    world_say(&w, "grow B 1 1");
    world_expect(&w, "alter B retention.ms=5\n"
                     "= UNKNOWN_TOPIC_ID: no topic has this id\n"
                     "grow B 1 1\n"
                     "= UNKNOWN_TOPIC_ID: no topic has this id\n");
    world_fini(&w);
}

/* Applies a change of topic A: its TOPIC_MIRROR, or without a state a config.
 */
static enum err world_mirror(struct world *w, const char *source,
                             const char *state)
{
    struct command_alter_topic_config config = {STR_LIT("flush.ms"),
                                                STR_LIT("1")};
    struct command c = {.type = COMMAND_ALTER_TOPIC,
                        .alter_topic = {.topic_id = script_uuid(STR_LIT("A")),
                                        .configs = &config,
                                        .configs_count = 1,
                                        .source = str_of(source)}};
    struct state_entry entry = {.index = w->state.index + 1, .term = 1};
    struct state_result result;
    struct rows rows = {0};
    enum err err;

    if (state != NULL) {
        config.name = STR_LIT(TOPIC_MIRROR);
        config.value =
            arena_printf(&w->arena, "m AAAAAAAAAAAAAAAAAAAAAQ %s", state);
    }
    assert_false(command_encode(&c, 9, &w->arena, &entry.command));
    assert_false(state_apply(&w->state, &entry, &rows, &result, NULL));
    err = result.err;
    state_result_fini(&result);
    rows_fini(&rows);
    return err;
}

static void late_commands_of_a_mirror_are_refused(void **unused)
{
    static const char adopting[] =
        "stopped the mirror is adopting the empty topic";
    static const struct {
        const char *source;
        const char *state;
        bool is_taken;
    } steps[] = {{"mirror m", NULL, false},
                 {"mirror m", "copying", false},
                 {"mirror m", adopting, true},
                 {"mirror m", NULL, false},
                 {"promote", "promoted", false},
                 {"mirror m", "copying", true},
                 {"mirror m", adopting, false},
                 {"mirror m", NULL, true},
                 {"mirror x", NULL, false},
                 {"mirror m", "stopped why", true},
                 {"mirror m", "copying", false},
                 {"promote", "promoted", false},
                 {"promote --force", "promoted", true},
                 {"mirror m", "stopped why", false},
                 {"mirror m", adopting, false},
                 {"mirror m", NULL, false},
                 {"client", NULL, true}};
    struct world w;

    world_init(&w);
    for (int level = 4; level <= 9; level++) {
        assert_int_equal(world_mirror(&w, "mirror m", adopting),
                         ERR_UNSUPPORTED_VERSION);
        world_say(&w, arena_printf(&w.arena, "migrate %d", level).ptr);
    }
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        assert_int_equal(world_mirror(&w, steps[i].source, steps[i].state),
                         steps[i].is_taken ? ERR_NONE : ERR_POLICY_VIOLATION);
    }
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(configs_change_one_by_one_and_the_history_says_who),
        cmocka_unit_test(a_change_that_changes_nothing_writes_nothing),
        cmocka_unit_test(a_topic_grows_and_its_lanes_with_it),
        cmocka_unit_test(a_topic_that_has_grown_meanwhile_does_not_grow_again),
        cmocka_unit_test(lanes_change_with_their_topic_only),
        cmocka_unit_test(late_commands_of_a_mirror_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
