/* plugin_state_verb.c - plugin list, stats, metrics, errors: the plugins of a
 * broker that runs on this machine, asked through its socket (admin/ask.h). */
#include "admin/ask.h"
#include "base/mem.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/print.h"
#include "cli/split_advice.h"
#include "cli_plugin/plugin_verb.h"
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

/* One verb on its way. */
struct state_job {
    struct arena arena;
    struct print_table table;
    bool json;
    struct split_advice *advice; /* follows the table */
    /* Fills the cells of a row. */
    void (*cells)(struct arena *arena, const struct jsontree *row,
                  struct str *cells);
};

/* A member as a cell. */
static struct str state_cell(struct arena *arena, const struct jsontree *row,
                             const char *name)
{
    const struct jsontree *member = jsontree_member(row, name);

    if (member->kind == JSONTREE_WHOLE) {
        return print_number(arena, member->whole);
    }
    return member->kind == JSONTREE_TEXT && member->text.len > 0
               ? arena_str(arena, member->text)
               : STR_LIT("-");
}

static struct str state_time(struct arena *arena, const struct jsontree *row,
                             const char *name)
{
    char text[PRINT_TIME_BYTES];

    return arena_str(
        arena, str_of(print_time(jsontree_member(row, name)->whole, text)));
}

/* The topic that the plugin works for, or its groups. */
static struct str state_subject(struct arena *arena, const struct jsontree *row)
{
    const struct jsontree *groups = jsontree_member(row, "groups");

    return groups->kind == JSONTREE_TEXT
               ? arena_printf(arena, "groups %.*s", STR_ARG(groups->text))
               : state_cell(arena, row, "topic");
}

static void state_list_cells(struct arena *arena, const struct jsontree *row,
                             struct str *cells)
{
    const struct jsontree *until = jsontree_member(row, "until");

    cells[0] = state_cell(arena, row, "plugin");
    cells[1] = state_cell(arena, row, "version");
    cells[2] = state_cell(arena, row, "generation");
    cells[3] = state_subject(arena, row);
    cells[4] = state_cell(arena, row, "stage");
    cells[5] = state_cell(arena, row, "mode");
    /* In JSON, the state of a disabled plugin is named "left alone". */
    cells[6] = until->kind == JSONTREE_WHOLE ? STR_LIT("disabled")
                                             : state_cell(arena, row, "state");
    if (jsontree_member(row, "problem")->kind == JSONTREE_TEXT) {
        cells[6] = arena_printf(arena, "%s: %s", cells[6].ptr,
                                state_cell(arena, row, "problem").ptr);
    }
    if (until->kind == JSONTREE_WHOLE) {
        cells[6] =
            until->whole > (int64_t)time(NULL) * 1000
                ? arena_printf(arena, "%s until %s", cells[6].ptr,
                               state_time(arena, row, "until").ptr)
                : arena_printf(arena, "%s until the next batch", cells[6].ptr);
    }
}

/* "3 changed, 10 dead_letters": the verdicts that have occurred. */
static struct str state_verdicts(struct arena *arena,
                                 const struct jsontree *row)
{
    static const char *const names[] = {"changed", "marked", "dropped",
                                        "rejected", "dead_letters"};
    struct str text = STR_LIT("");

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (jsontree_number(row, names[i]) > 0) {
            text = arena_printf(arena, "%s%s%s %s", text.ptr,
                                text.len > 0 ? ", " : "",
                                state_cell(arena, row, names[i]).ptr, names[i]);
        }
    }
    return text.len > 0 ? text : STR_LIT("-");
}

static void state_stats_cells(struct arena *arena, const struct jsontree *row,
                              struct str *cells)
{
    static const char *const names[] = {"topic",   "plugin",  "mode",
                                        "batches", "records", "moved",
                                        NULL,      "failed",  "timeouts"};
    int64_t records = jsontree_member(row, "records")->whole;
    int64_t moved = jsontree_member(row, "moved")->whole;

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        cells[i] = names[i] != NULL
                       ? state_cell(arena, row, names[i])
                       : arena_printf(arena, "%.1f %%",
                                      records == 0 ? 0.0
                                                   : 100.0 * (double)moved /
                                                         (double)records);
    }
    cells[0] = state_subject(arena, row);
    if (str_eq(state_cell(arena, row, "stage"), STR_LIT("codec"))) {
        cells[2] = STR_LIT("decode");
    }
    cells[ARRAY_COUNT(names)] = state_verdicts(arena, row);
}

static void state_metrics_cells(struct arena *arena, const struct jsontree *row,
                                struct str *cells)
{
    cells[0] = state_subject(arena, row);
    cells[1] = state_cell(arena, row, "plugin");
    cells[2] = arena_printf(arena, "%.*s%.*s",
                            STR_ARG(state_cell(arena, row, "metric")),
                            STR_ARG(jsontree_member(row, "labels")->text));
    cells[3] = state_cell(arena, row, "value");
    cells[4] = state_cell(arena, row, "count");
}

static void state_errors_cells(struct arena *arena, const struct jsontree *row,
                               struct str *cells)
{
    const struct jsontree *file = jsontree_member(row, "file");
    struct str message = state_cell(arena, row, "message");

    cells[0] = state_time(arena, row, "at");
    cells[1] = state_cell(arena, row, "topic");
    cells[2] = state_cell(arena, row, "partition");
    cells[3] = state_cell(arena, row, "record");
    cells[4] = state_cell(arena, row, "client_id");
    cells[5] = state_cell(arena, row, "count");
    cells[6] =
        file->kind != JSONTREE_TEXT
            ? message
            : arena_printf(arena, "%.*s:%" PRId64 ": %s", STR_ARG(file->text),
                           jsontree_member(row, "line")->whole, message.ptr);
}

static void state_print_advice(struct state_job *job)
{
    for (struct split_advice *at = job->advice; at != NULL; at = at->next) {
        print_text(stdout, arena_printf(&job->arena, "\n%s\n  -> %.*s\n",
                                        split_advice_text(at, &job->arena).ptr,
                                        STR_ARG(at->remedy)));
    }
}

/* ask()'s row */
static void state_row(void *arg, const struct jsontree *row, struct str text)
{
    struct state_job *job = arg;
    struct str cells[PRINT_COLUMNS_MAX];

    if (job->json) {
        fwrite(text.ptr, 1, text.len, stdout);
        fputc('\n', stdout);
        return;
    }
    job->cells(&job->arena, row, cells);
    if (jsontree_number(row, "broker") >= 0) {
        if (job->table.first == NULL) {
            job->table.titles[job->table.columns++] = "broker";
        }
        cells[job->table.columns - 1] = state_cell(&job->arena, row, "broker");
    }
    print_table_add(&job->table, cells);
    split_advice_add(&job->advice, row, &job->arena);
}

/* Asks, and prints. nothing: what an empty table means. */
static int state_run(const struct args *args, struct state_job *job,
                     const char *request, const char *nothing)
{
    char *folder = folder_find(args);
    struct why why = {{0}};
    enum err err;

    if (folder == NULL) {
        return ARGS_FAILED;
    }
    job->json = args_has(args, "json");
    job->table.arena = &job->arena;
    err = ask(folder, str_of(request), state_row, job, &why);
    if (!err && !job->json) {
        if (job->table.first == NULL) {
            printf("%s\n", nothing);
        } else {
            print_table_out(&job->table, stdout);
        }
        state_print_advice(job);
    }
    arena_reset(&job->arena);
    mem_free(folder);
    return err ? cli_failed(&why) : ARGS_DONE;
}

int plugin_verb_list(const struct args *args)
{
    struct state_job job = {
        .table = {.titles = {"plugin", "version", "generation", "topic",
                             "stage", "mode", "state"},
                  .columns = 7},
        .cells = state_list_cells};

    return state_run(args, &job, "{\"verb\":\"plugin.list\"}",
                     "the broker has no plugins");
}

int plugin_verb_stats(const struct args *args)
{
    struct state_job job = {
        .table = {.titles = {"topic", "plugin", "mode", "batches", "records",
                             "moved", "share", "failed", "timeouts",
                             "verdicts"},
                  .columns = 10},
        .cells = state_stats_cells};

    return state_run(args, &job, "{\"verb\":\"plugin.stats\"}",
                     "no topic has a plugin");
}

int plugin_verb_metrics(const struct args *args)
{
    struct state_job job = {
        .table = {.titles = {"topic", "plugin", "metric", "value", "calls"},
                  .columns = 5},
        .cells = state_metrics_cells};

    return state_run(args, &job, "{\"verb\":\"plugin.metrics\"}",
                     "no plugin counts anything with tm.metric");
}

int plugin_verb_errors(const struct args *args)
{
    struct state_job job = {
        .table = {.titles = {"time", "topic", "partition", "record", "client",
                             "records", "error"},
                  .columns = 7},
        .cells = state_errors_cells};

    return state_run(args, &job, "{\"verb\":\"plugin.errors\"}",
                     "no plugin has failed since the broker was started");
}
