/* A create_topic or add_partitions with a partitioner stores all of its parts,
 * or none. A partitioner outlives its topic. */
#include "unit/metadata/state/script.h"

static struct state state;
static struct arena arena;

/* Gives the refusal. */
static enum err apply(struct str command)
{
    struct state_entry entry = {state.index + 1, 1, command};
    struct state_result result;
    struct rows rows = {0};
    struct why why;
    enum err err;

    assert_int_equal(state_apply(&state, &entry, &rows, &result, &why),
                     ERR_NONE);
    err = result.err;
    state_result_fini(&result);
    rows_fini(&rows);
    return err;
}

static struct str line(const char *text)
{
    return script_encode(text, 1000, &arena);
}

static enum err create(const char *topic, struct str attach, struct str put)
{
    struct command c;
    struct str bytes;

    assert_false(command_decode(line(topic), &arena, &c, NULL));
    c.create_topic.partitioner = attach;
    c.create_topic.plugin = put;
    assert_false(command_encode(&c, STATE_SCHEMA_VERSION, &arena, &bytes));
    return apply(bytes);
}

static const struct topic *find(const char *name)
{
    return topics_find(&state.topics, str_of(name));
}

static void begin(void)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    for (int level = 1; level <= STATE_SCHEMA_VERSION; level++) {
        assert_false(
            apply(line(arena_printf(&arena, "migrate %d", level).ptr)));
    }
    assert_false(apply(line("broker 1 r host:1")));
}

static void end(void)
{
    state_fini(&state);
    arena_reset(&arena);
}

static void the_state_picks_the_generation(void **unused)
{
    struct str attach = line("attach A p 0 live");

    begin();
    assert_false(create("topic a A 1", attach, line("plugin p 1 old")));
    assert_false(create("topic b B 1", attach, line("plugin p 1 new")));
    assert_false(create("topic c C 1", attach, line("plugin p 1 old")));
    assert_true(create("topic c D 1", attach, line("plugin p 1 refused")));
    assert_int_equal(state.plugins->count, 2);
    assert_int_equal(find("b")->partitioner->generation, 2);
    assert_int_equal(find("c")->partitioner->generation, 1);

    assert_true(topic_awaits_lanes(find("a")) && topic_awaits_lanes(find("b")));
    assert_false(apply(line("topic __lanes.a L 1")));
    assert_false(apply(line("detach B")));
    assert_false(topic_awaits_lanes(find("a")) ||
                 topic_awaits_lanes(find("b")));
    end();
}

static void any_flipped_bit_stores_all_or_nothing(void **unused)
{
    for (size_t bit = 0, bits = 1; bit < bits; bit++) {
        struct str attach = line("attach A p 0 live");
        struct str put = line("plugin p 1 text");
        char *both = arena_alloc(&arena, attach.len + put.len);
        int64_t digest;

        bits = 8 * (attach.len + put.len);
        memcpy(both, attach.ptr, attach.len);
        memcpy(both + attach.len, put.ptr, put.len);
        ((uint8_t *)both)[bit / 8] ^= (uint8_t)(1 << bit % 8);
        begin();
        digest = state_digest(&state);
        if (create("topic a A 1", str_sub(both, attach.len),
                   str_sub(both + attach.len, put.len))) {
            assert_int_equal(state_digest(&state), digest);
        } else {
            assert_int_equal(find("a")->partitioner->generation, 1);
            assert_int_equal(state.plugins->count, 1);
        }
        end();
    }
}

static enum err grow(const char *text, const char *attach)
{
    struct command c;
    struct str bytes;

    assert_false(command_decode(line(text), &arena, &c, NULL));
    c.add_partitions.partitioner = line(attach);
    assert_false(command_encode(&c, STATE_SCHEMA_VERSION, &arena, &bytes));
    return apply(bytes);
}

static void a_refused_half_of_a_growth_changes_nothing(void **unused)
{
    int64_t digest;

    begin();
    assert_false(create("topic a A 1", line("attach A p 0 live"),
                        line("plugin p 1 old")));
    assert_false(apply(line("topic __lanes.a L 1")));
    assert_false(apply(line("plugin p 2 new")));
    digest = state_digest(&state);
    assert_true(grow("grow A 1 1", "attach A p 3 live"));
    assert_true(grow("grow A 1 1", "attach B p 2 live"));
    assert_true(grow("grow A 2 1", "attach A p 2 live"));
    assert_int_equal(state_digest(&state), digest);
    assert_false(grow("grow A 1 1", "attach A p 2 live"));
    assert_int_equal(find("a")->partitions_count, 2);
    assert_int_equal(find("a")->partitioner->generation, 2);
    end();
}

static void a_kept_partitioner_keeps_its_source(void **unused)
{
    begin();
    assert_false(create("topic a A 1", line("attach A p 0 live"),
                        line("plugin p 1 old")));
    assert_false(apply(line("untopic A")));
    for (int i = 2; i < 2 * PLUGIN_GENERATIONS_KEPT; i++) {
        assert_false(apply(line(arena_printf(&arena, "plugin p %d x", i).ptr)));
    }
    assert_false(apply(line("topic a B 1")));
    assert_true(topic_awaits_lanes(find("a")));
    assert_int_equal(find("a")->partitioner->generation, 1);
    assert_non_null(plugin_sources_find(state.plugins, STR_LIT("p"), 1));
    assert_null(topics_find_kept(&state.topics, STR_LIT("a")));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_state_picks_the_generation),
        cmocka_unit_test(any_flipped_bit_stores_all_or_nothing),
        cmocka_unit_test(a_refused_half_of_a_growth_changes_nothing),
        cmocka_unit_test(a_kept_partitioner_keeps_its_source),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
