/* alerts_test.c - the commands set_alert and note_alert refuse what is out of
 * date or out of bounds. */
#include "unit/metadata/state/script.h"

#include "metadata/model/alerts_core.h"

static struct state state;
static struct arena arena;

/* Gives the refusal. */
static enum err apply(struct command command)
{
    struct state_entry entry = {.index = state.index + 1, .term = 1};
    struct state_result result;
    struct rows rows = {0};
    struct why why;
    enum err err;

    assert_false(
        command_encode(&command, STATE_SCHEMA_VERSION, &arena, &entry.command));
    assert_false(state_apply(&state, &entry, &rows, &result, &why));
    err = result.err;
    state_result_fini(&result);
    rows_fini(&rows);
    return err;
}

static const struct alert *find(const char *name)
{
    return alerts_find(&state.alerts, str_of(name));
}

static enum err set(const char *name, int64_t index, const char *sql)
{
    return apply((struct command){.type = COMMAND_SET_ALERT,
                                  .set_alert = {.name = str_of(name),
                                                .index = index,
                                                .sql = str_of(sql),
                                                .every_ms = 1000}});
}

/* A row for each letter. */
static enum err note(int64_t index, const char *letters, int8_t row_state)
{
    struct command_note_alert_row rows[4] = {0};
    int32_t count = (int32_t)strlen(letters);

    for (int32_t i = 0; i < count; i++) {
        rows[i].labels = str_sub(letters + i, 1);
        rows[i].state = row_state;
    }
    return apply((struct command){.type = COMMAND_NOTE_ALERT,
                                  .note_alert = {.name = STR_LIT("a"),
                                                 .index = index,
                                                 .rows = rows,
                                                 .rows_count = count}});
}

static int begin(void **unused)
{
    struct topic_settings defaults;

    (void)unused;
    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    for (int level = 1; level <= STATE_SCHEMA_VERSION; level++) {
        assert_false(apply((struct command){.type = COMMAND_MIGRATE,
                                            .migrate.schema_version = level}));
    }
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    state_fini(&state);
    arena_reset(&arena);
    return 0;
}

static void commands_for_an_older_version_are_refused(void **unused)
{
    int64_t first;

    (void)unused;
    assert_false(set("a", 0, "one"));
    first = find("a")->index;
    assert_false(note(first, "xy", ALERT_FIRING));
    assert_int_equal(set("a", 0, "two"), ERR_INVALID_UPDATE_VERSION);
    assert_false(set("a", first, "two"));
    assert_int_equal(note(first, "", 0), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(find("a")->rows_count, 2);
    assert_false(set("a", find("a")->index, NULL));
    assert_int_equal(note(find("a")->index, "x", 0),
                     ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(find("a")->rows_count, 0);
}

static void rows_that_the_table_cannot_hold_are_refused(void **unused)
{
    (void)unused;
    assert_false(set("a", 0, "one"));
    assert_int_equal(note(find("a")->index, "xx", 0), ERR_INVALID_REQUEST);
    assert_int_equal(note(find("a")->index, "x", ALERT_STATES),
                     ERR_INVALID_REQUEST);
    assert_int_equal(set("a b", 0, "one"), ERR_INVALID_CONFIG);
}

static void alerts_and_deletions_are_bounded(void **unused)
{
    (void)unused;
    for (int i = 0; i < ALERTS_MAX; i++) {
        assert_false(set(arena_printf(&arena, "a%d", i).ptr, 0, "one"));
    }
    assert_int_equal(set("more", 0, "one"), ERR_POLICY_VIOLATION);
    for (int i = 0; i <= ALERTS_DELETED_MAX; i++) {
        assert_false(set(arena_printf(&arena, "d%d", i).ptr, 0, NULL));
    }
    assert_null(find("d0"));
    assert_int_equal(state.alerts.count, ALERTS_MAX + ALERTS_DELETED_MAX);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(commands_for_an_older_version_are_refused),
        TEST(rows_that_the_table_cannot_hold_are_refused),
        TEST(alerts_and_deletions_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
