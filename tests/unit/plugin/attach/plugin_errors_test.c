/* Errors of plugins: from any thread to the table, in few commands. */
#include "unit/cluster/replica/controller_world.h"

#include "plugin/attach/plugin_errors.h"

#include <sqlite3.h>

struct world {
    struct node node;
    struct plugin_errors *errors;
    const char *message;
    int count;        /* that one loop notes */
    uint64_t applied; /* out, of applied_run() */
    char told[257];   /* of each_run(): the last message, and how many */
};

static void open_run(struct errand *errand)
{
    struct world *w = errand->arg;

    w->errors = plugin_errors_open(w->node.controller);
    errand_end(errand);
}

static void stop_run(struct errand *errand)
{
    plugin_errors_stop(((struct world *)errand->arg)->errors);
    errand_end(errand);
}

static void free_run(struct errand *errand)
{
    plugin_errors_free(((struct world *)errand->arg)->errors);
    errand_end(errand);
}

static void applied_run(struct errand *errand)
{
    struct world *w = errand->arg;

    w->applied = controller_state(w->node.controller)->index;
    errand_end(errand);
}

static void note_run(struct errand *errand)
{
    struct world *w = errand->arg;

    for (int i = 0; i < w->count; i++) {
        plugin_errors_note(w->errors,
                           &(struct plugin_error){.topic = STR_LIT("t"),
                                                  .partition = 2,
                                                  .record = i,
                                                  .plugin = STR_LIT("p"),
                                                  .generation = 4,
                                                  .message = str_of(w->message),
                                                  .count = 1});
    }
    errand_end(errand);
}

static void world_open(struct world *w)
{
    *w = (struct world){0};
    node_open(&w->node, 2);
    loops_world_do(&w->node.world, 0, open_run, w);
}

static void world_note(struct world *w, unsigned loop, int count,
                       const char *message)
{
    w->count = count;
    w->message = message;
    loops_world_do(&w->node.world, loop, note_run, w);
}

static void world_close(struct world *w)
{
    loops_world_do(&w->node.world, 0, stop_run, w);
    node_shut(&w->node);
    loops_world_do(&w->node.world, 0, free_run, w);
    loops_world_close(&w->node.world);
}

/* The first column of the first row; "" while there are no tables yet. */
static const char *world_ask(struct world *w, const char *query, char into[256])
{
    char path[FIXTURE_PATH_BYTES + 16];
    sqlite3_stmt *row;
    sqlite3 *db;

    snprintf(path, sizeof(path), "%s/meta.db", w->node.world.folder);
    must(sqlite3_open(path, &db) == SQLITE_OK);
    into[0] = '\0';
    if (sqlite3_prepare_v2(db, query, -1, &row, NULL) == SQLITE_OK &&
        sqlite3_step(row) == SQLITE_ROW) {
        snprintf(into, 256, "%s", (const char *)sqlite3_column_text(row, 0));
    }
    sqlite3_finalize(row);
    sqlite3_close(db);
    return into;
}

static void world_await(struct world *w, const char *query, const char *answer)
{
    char text[256];

    for (int i = 0; i < 30000 && strcmp(world_ask(w, query, text), answer) != 0;
         i++) {
        usleep(1000);
    }
    assert_string_equal(text, answer);
}

static void errors_become_rows_with_file_and_line(void **state)
{
    static const struct {
        const char *message;
        const char *row;
    } cases[] = {
        {"plugins/p.lua:12: no region", "plugins/p.lua|12|no region"},
        {"returned 12 for a topic with 12 partitions (0-11)",
         "-|0|returned 12 for a topic with 12 partitions (0-11)"},
        {"a: b", "-|0|a: b"},
        {"a:1:b", "-|0|a:1:b"},
        {":7: b", "-|0|:7: b"},
        {"a:99999999999: b", "-|0|a:99999999999: b"},
        {"a:1: ", "a|1|"},
        {"", "-|0|"},
    };
    struct world w;

    world_open(&w);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        world_note(&w, 1, 1, cases[i].message);
        world_await(&w,
                    "select coalesce((select coalesce(file, '-') || '|' || "
                    "coalesce(line, 0) || '|' || message from plugin_errors "
                    "order by number desc limit 1), '')",
                    cases[i].row);
    }
    world_close(&w);
}

/* One command has all that came in a second, however many they were. */
static void many_errors_are_few_commands(void **state)
{
    uint64_t before;
    char text[256] = "";
    struct world w;

    world_open(&w);
    loops_world_do(&w.node.world, 0, applied_run, &w);
    before = w.applied;
    for (int i = 0; i < 10; i++) {
        world_note(&w, (unsigned)i % 2, 1000, "a:1: b");
    }
    world_await(&w, "select count(*) > 0 from plugin_errors", "1");
    for (int i = 0; i < 3000 && strcmp(text, "1") != 0; i++) {
        world_note(&w, 1, 1, "a:1: last"); /* lost while many wait */
        usleep(10000);
        world_ask(&w,
                  "select count(*) > 0 from plugin_errors "
                  "where message = 'last'",
                  text);
    }
    assert_string_equal(text, "1");
    loops_world_do(&w.node.world, 0, applied_run, &w);
    assert_in_range(w.applied - before, 1, 30);
    world_close(&w);
}

static void each_one(void *arg,
                     const struct command_note_plugin_errors_error *error)
{
    snprintf(arg, 256, "%.*s", STR_ARG(error->message));
    ((char *)arg)[256]++;
}

static void each_run(struct errand *errand)
{
    struct world *w = errand->arg;

    plugin_errors_each(w->errors, each_one, w->told);
    errand_end(errand);
}

/* Also when the table has them already. */
static void the_last_errors_stay_in_memory(void **state)
{
    struct world w;

    world_open(&w);
    for (int i = 0; i < 3; i++) {
        char message[32];

        snprintf(message, sizeof(message), "a:1: %d", i);
        world_note(&w, 1, 60, message);
        world_await(&w,
                    "select coalesce((select message from plugin_errors order "
                    "by number desc limit 1), '')",
                    message + 5);
    }
    loops_world_do(&w.node.world, 0, each_run, &w);
    assert_string_equal(w.told, "2");
    assert_int_equal(w.told[256], PLUGIN_ERRORS_MAX);
    world_close(&w);
}

static void what_comes_at_a_stop_is_lost(void **state)
{
    struct world w;

    world_open(&w);
    world_note(&w, 1, 50, "a:1: b");
    world_note(&w, 0, 50, "a:1: b");
    loops_world_do(&w.node.world, 0, stop_run, &w);
    world_note(&w, 1, 50, "a:1: b");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(errors_become_rows_with_file_and_line),
        cmocka_unit_test(many_errors_are_few_commands),
        cmocka_unit_test(the_last_errors_stay_in_memory),
        cmocka_unit_test(what_comes_at_a_stop_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
