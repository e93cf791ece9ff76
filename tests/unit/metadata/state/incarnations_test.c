/* The numbers of topics that share one NAME.dlq. */
#include "unit/metadata/state/script.h"

static struct state state;

static void say(const char *line)
{
    struct arena arena = {0};
    struct state_entry entry = {state.index + 1, 1,
                                script_encode(line, 1000, &arena)};
    struct rows rows = {0};
    struct state_result result;

    assert_int_equal(state_apply(&state, &entry, &rows, &result, NULL),
                     ERR_NONE);
    assert_int_equal(result.err, ERR_NONE);
    state_result_fini(&result);
    rows_fini(&rows);
    arena_reset(&arena);
}

/* Starts at the level before incarnations. */
static int begin(void **arg)
{
    struct topic_settings defaults;
    struct arena arena = {0};

    (void)arg;
    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    for (int i = 1; i < STATE_SCHEMA_OF_FEATURES; i++) {
        say(arena_printf(&arena, "migrate %d", i).ptr);
    }
    say("broker 1 - h:1");
    arena_reset(&arena);
    return 0;
}

static int end(void **arg)
{
    (void)arg;
    state_fini(&state);
    return 0;
}

static int64_t incarnation(void)
{
    return topics_find(&state.topics, STR_LIT("t"))->incarnation;
}

static void a_topic_keeps_its_number_when_the_level_rises(void **arg)
{
    (void)arg;
    say("topic t.dlq D 1");
    say("topic t A 1");
    say("migrate 8");
    say("grow A 1 1");
    assert_int_equal(incarnation(), 0);
    say("untopic A");
    say("topic t B 1");
    assert_int_equal(incarnation(), 1);
}

static void the_number_is_kept_until_both_topics_are_deleted(void **arg)
{
    int64_t empty;

    (void)arg;
    say("migrate 8");
    empty = state_digest(&state);
    say("topic t.dlq D 1");
    say("topic t A 1");
    say("untopic D");
    say("grow A 1 1");
    assert_int_equal(incarnation(), 1);
    say("topic t.dlq E 1");
    say("untopic A");
    say("topic t B 1");
    assert_int_equal(incarnation(), 2);
    say("untopic B");
    say("untopic E");
    assert_int_equal(state_digest(&state), empty);
    say("topic t C 1");
    assert_int_equal(incarnation(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_topic_keeps_its_number_when_the_level_rises, begin, end),
        cmocka_unit_test_setup_teardown(
            the_number_is_kept_until_both_topics_are_deleted, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
