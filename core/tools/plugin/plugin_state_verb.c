/* plugin_state_verb.c - plugin list, stats, metrics, errors: the plugins of a
 * broker, asked by its admin verbs (tools/client/ask.h). */
#include "tools/client/ask.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/cli/split_advice.h"
#include "tools/plugin/plugin_rows.h"
#include "tools/plugin/plugin_verb.h"
#include "metadata/model/attachment_core.h"
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

/* One verb on its way. */
struct state_job {
    struct arena arena;
    struct print_table table;
    struct plugin_rows rows;
    bool has_sums;               /* its rows are about attached plugins */
    struct split_advices advice; /* follows the table */
    /* Fills the cells of a row. */
    void (*cells)(struct arena *arena, const struct plugin_row *row,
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

/* The topic that the plugin works for, its groups, or its pipeline. */
static struct str state_subject(struct arena *arena, const struct jsontree *row)
{
    const struct jsontree *groups = jsontree_member(row, "groups");

    if (str_eq(jsontree_member(row, "stage")->text, STR_LIT("processor"))) {
        return arena_printf(arena, "pipeline %s",
                            state_cell(arena, row, "topic").ptr);
    }
    return groups->kind == JSONTREE_TEXT
               ? arena_printf(arena, "groups %.*s", STR_ARG(groups->text))
               : state_cell(arena, row, "topic");
}

/* "failing on broker 2: 3 failures, the last: ..." */
static struct str state_of_plugin(struct arena *arena,
                                  const struct plugin_row *from)
{
    const struct jsontree *row = from->tree;
    const struct jsontree *until = jsontree_member(row, "until");
    int64_t failed = jsontree_number(row, "failed");
    struct str text = state_cell(arena, row, "state");

    /* In JSON, the state of a disabled plugin is named "left alone". */
    if (until->kind == JSONTREE_WHOLE) {
        text = until->whole > (int64_t)time(NULL) * 1000
                   ? arena_printf(arena, "disabled until %s",
                                  state_time(arena, row, "until").ptr)
                   : STR_LIT("disabled until the next batch");
    }
    if (!str_is_null(from->brokers)) {
        text = arena_printf(arena, "%s on broker%s %s", text.ptr,
                            strchr(from->brokers.ptr, ',') == NULL ? "" : "s",
                            from->brokers.ptr);
    }
    if (jsontree_member(row, "problem")->kind == JSONTREE_TEXT) {
        return arena_printf(arena, "%s: %s", text.ptr,
                            state_cell(arena, row, "problem").ptr);
    }
    return failed <= 0 || until->kind == JSONTREE_WHOLE
               ? text
               : arena_printf(arena, "%s (%s failure%s, the last: %s)",
                              text.ptr, state_cell(arena, row, "failed").ptr,
                              failed == 1 ? "" : "s",
                              state_cell(arena, row, "last_error").ptr);
}

static void state_list_cells(struct arena *arena, const struct plugin_row *from,
                             struct str *cells)
{
    const struct jsontree *row = from->tree;
    int64_t withheld = jsontree_number(row, "withheld");

    cells[0] = state_cell(arena, row, "plugin");
    cells[1] = state_cell(arena, row, "version");
    cells[2] = state_cell(arena, row, "generation");
    cells[3] = state_subject(arena, row);
    cells[4] = state_cell(arena, row, "stage");
    cells[5] = state_cell(arena, row, "mode");
    cells[6] = state_of_plugin(arena, from);
    if (withheld > 0) {
        cells[6] = arena_printf(arena, "%s; has withheld %s value%s",
                                cells[6].ptr, print_number(arena, withheld).ptr,
                                withheld == 1 ? "" : "s");
    }
}

/* The counter's share of the records: "12.5 %" */
static struct str state_share(struct arena *arena, const struct jsontree *row,
                              const char *name)
{
    int64_t records = jsontree_member(row, "records")->whole;
    int64_t part = jsontree_member(row, name)->whole;

    return arena_printf(arena, "%.1f %%",
                        records == 0 ? 0.0
                                     : 100.0 * (double)part / (double)records);
}

/* "3 changed, 10 dead_letters": the verdicts that have occurred. */
static struct str state_verdicts(struct arena *arena,
                                 const struct jsontree *row)
{
    static const char *const names[] = {"emitted", "changed",    "marked",
                                        "dropped", "rejected",   "dead_letters",
                                        "skipped", "zero_index", "withheld"};
    struct str text = STR_LIT("");

    if (str_eq(jsontree_member(row, "stage")->text,
               str_of(attachment_stage_name(ATTACHMENT_SHADOW_PARTITIONER)))) {
        text = arena_printf(arena, "%s disagreed (%s)",
                            state_cell(arena, row, "disagreed").ptr,
                            state_share(arena, row, "disagreed").ptr);
    }
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (jsontree_number(row, names[i]) > 0) {
            text = arena_printf(arena, "%s%s%s %s", text.ptr,
                                text.len > 0 ? ", " : "",
                                state_cell(arena, row, names[i]).ptr, names[i]);
        }
    }
    return text.len > 0 ? text : STR_LIT("-");
}

static void state_stats_cells(struct arena *arena,
                              const struct plugin_row *from, struct str *cells)
{
    const struct jsontree *row = from->tree;
    static const char *const names[] = {"topic",   "plugin",  "mode",
                                        "batches", "records", "moved",
                                        NULL,      "failed",  "timeouts"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        cells[i] = names[i] != NULL ? state_cell(arena, row, names[i])
                                    : state_share(arena, row, "moved");
    }
    cells[0] = state_subject(arena, row);
    if (str_eq(state_cell(arena, row, "stage"), STR_LIT("codec"))) {
        cells[2] = STR_LIT("decode");
    }
    cells[ARRAY_COUNT(names)] = state_verdicts(arena, row);
}

static void state_metrics_cells(struct arena *arena,
                                const struct plugin_row *from,
                                struct str *cells)
{
    const struct jsontree *row = from->tree;

    cells[0] = state_subject(arena, row);
    cells[1] = state_cell(arena, row, "plugin");
    cells[2] = arena_printf(arena, "%.*s%.*s",
                            STR_ARG(state_cell(arena, row, "metric")),
                            STR_ARG(jsontree_member(row, "labels")->text));
    cells[3] = state_cell(arena, row, "value");
    cells[4] = state_cell(arena, row, "count");
}

static void state_errors_cells(struct arena *arena,
                               const struct plugin_row *from, struct str *cells)
{
    const struct jsontree *row = from->tree;
    const struct jsontree *file = jsontree_member(row, "file");
    struct str message = state_cell(arena, row, "message");

    cells[0] = state_time(arena, row, "at");
    cells[1] = state_cell(arena, row, "topic");
    cells[2] = state_cell(arena, row, "partition");
    cells[3] = jsontree_number(row, "record") < 0
                   ? STR_LIT("-")
                   : state_cell(arena, row, "record");
    cells[4] = state_cell(arena, row, "offset");
    cells[5] = jsontree_member(row, "key_base64")->kind == JSONTREE_TEXT
                   ? arena_printf(arena, "base64:%s",
                                  state_cell(arena, row, "key_base64").ptr)
                   : state_cell(arena, row, "key");
    cells[6] = state_cell(arena, row, "client_id");
    cells[7] = state_cell(arena, row, "count");
    cells[8] =
        file->kind != JSONTREE_TEXT
            ? message
            : arena_printf(arena, "%.*s:%" PRId64 ": %s", STR_ARG(file->text),
                           jsontree_member(row, "line")->whole, message.ptr);
}

static void state_print_advice(struct state_job *job)
{
    for (struct split_advice *at = job->advice.first; at != NULL;
         at = at->next) {
        print_text(stdout, arena_printf(&job->arena, "\n%s\n  -> %s\n",
                                        split_advice_text(at, &job->arena).ptr,
                                        at->remedy.ptr));
    }
}

/* ask()'s row */
static void state_take(void *arg, const struct jsontree *row, struct str text)
{
    struct state_job *job = arg;

    (void)row;
    plugin_rows_add(&job->rows, text);
}

static void state_print_table(struct state_job *job, bool sums,
                              const char *nothing)
{
    struct plugin_rows *rows = &job->rows;
    bool names_broker;

    if (rows->count == 0) {
        printf("%s\n", nothing);
        return;
    }
    for (size_t i = 0; i < rows->count; i++) {
        split_advice_add(&job->advice, rows->items[i].tree, &job->arena);
    }
    names_broker = !sums && jsontree_number(rows->items[0].tree, "broker") >= 0;
    if (sums) {
        plugin_rows_sum(rows);
    } else if (names_broker) {
        job->table.titles[job->table.columns++] = "broker";
    }
    for (size_t i = 0; i < rows->count; i++) {
        struct str cells[PRINT_COLUMNS_MAX];

        job->cells(&job->arena, &rows->items[i], cells);
        if (names_broker) {
            cells[job->table.columns - 1] =
                state_cell(&job->arena, rows->items[i].tree, "broker");
        }
        print_table_add(&job->table, cells);
    }
    print_table_out(&job->table, stdout);
    state_print_advice(job);
}

/* Asks, and prints. nothing: what an empty table means. */
static int state_run(const struct args *args, struct state_job *job,
                     const char *request, const char *nothing)
{
    struct cli cli = {.args = args};
    enum err err;

    if (!cli_find_place(&cli)) {
        return cli_end(&cli);
    }
    job->rows.arena = &job->arena;
    job->table.arena = &job->arena;
    err = ask(cli.place, str_of(request), state_take, job, &cli.why);
    if (job->has_sums) {
        plugin_rows_sort(&job->rows);
    }
    if (args_has(args, "json")) {
        for (size_t i = 0; i < job->rows.count; i++) {
            printf("%s\n", job->rows.items[i].text.ptr);
        }
    } else if (!err) {
        state_print_table(job, job->has_sums && !args_has(args, "by-broker"),
                          nothing);
    }
    arena_reset(&job->arena);
    cli_check(&cli, err);
    return cli_end(&cli);
}

int plugin_verb_list(const struct args *args)
{
    struct state_job job = {
        .table = {.titles = {"plugin", "version", "generation", "topic",
                             "stage", "mode", "state"},
                  .columns = 7},
        .has_sums = true,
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
        .has_sums = true,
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
        .table = {.titles = {"time", "topic", "partition", "record", "offset",
                             "key", "client", "records", "error"},
                  .columns = 9},
        .cells = state_errors_cells};

    return state_run(args, &job, "{\"verb\":\"plugin.errors\"}",
                     "no plugin has failed since the broker was started");
}
