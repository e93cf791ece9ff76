/* Which commits reset a group, and which are those of a reader. */
#include "unit/metadata/state/script.h"

#include "coordinator/group/reset_core.h"

struct world {
    struct state state;
    struct arena arena;
};

static void world_say(struct world *w, const char *line)
{
    uint64_t index = w->state.index + 1;
    struct state_entry entry = {
        index, 1, script_encode(line, (int64_t)index * 1000, &w->arena)};
    struct rows rows = {0};
    struct state_result result;

    assert_int_equal(state_apply(&w->state, &entry, &rows, &result, NULL),
                     ERR_NONE);
    assert_int_equal(result.err, ERR_NONE);
    state_result_fini(&result);
    rows_fini(&rows);
}

/* Whether a commit by this client is a reset. */
static bool world_is_reset(struct world *w, const char *client,
                           const char *line)
{
    struct command command;

    assert_int_equal(command_decode(script_encode(line, 0, &w->arena),
                                    &w->arena, &command, NULL),
                     ERR_NONE);
    return reset_is_one(&w->state, str_of(client),
                        &command.commit_offsets.commits[0]);
}

static void tools_and_ways_back_are_resets(void **unused)
{
    struct topic_settings defaults;
    struct world w = {0};

    topic_settings_init(&defaults);
    state_init(&w.state, &defaults);
    world_say(&w, "migrate 1");
    world_say(&w, "topic t A 2");

    /* Nobody has joined this group. */
    assert_false(world_is_reset(&w, "app", "commit g -1 A:0:5"));
    assert_true(world_is_reset(&w, "adminclient-1", "commit g -1 A:0:5"));
    assert_false(world_is_reset(&w, "admin", "commit g -1 A:0:5"));
    assert_false(world_is_reset(&w, NULL, "commit g -1 A:0:5"));
    world_say(&w, "commit g -1 A:0:5 A:1:5");
    assert_false(world_is_reset(&w, "app", "commit g -1 A:0:5 A:1:6"));
    assert_true(world_is_reset(&w, "app", "commit g -1 A:0:9 A:1:4"));

    /* Its members have left: the first commit from outside is a reset. */
    world_say(&w, "group g -1 7");
    assert_true(world_is_reset(&w, "app", "commit g -1 A:0:6"));
    world_say(&w, "commit g -1 A:0:6");
    assert_false(world_is_reset(&w, "app", "commit g -1 A:0:7"));
    state_fini(&w.state);
    arena_reset(&w.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tools_and_ways_back_are_resets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
