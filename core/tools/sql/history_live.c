/* history_live.c - see history_live.h. */
#include "tools/sql/history_live.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "tools/cli/print.h"

#include <sqlite3.h>

enum { HISTORY_NAMES = 3, HISTORY_DAY_MS = 24 * 3600 * 1000 };

/* The metric, the topic and the group, as the table's columns have them. */
struct history_names {
    struct str of[HISTORY_NAMES];
};

struct history_live {
    struct time_context *context;
    struct arena arena;  /* all from here on is of one query */
    struct map answers;  /* request -> struct str; only of series that exist */
    struct str received; /* null: the answer has no row */
    struct history_names *series;
    size_t series_count;
    bool has_series;
    int64_t first_ms; /* of the oldest point; 0: the broker keeps none */
    int64_t step_ms;
};

struct history_scan {
    struct history_live *live;
    const struct time_scope *scope;
    size_t next_series;
    const char *points; /* the rest of the series' JSON object */
    int64_t at_ms;
    double value;
};

/* ---- questions to the broker ---- */

static enum err history_ask(struct history_live *live, struct str request,
                            void (*row)(void *arg, const struct jsontree *row),
                            struct why *why)
{
    const struct sql_source *source = live->context->source;

    return source->ask(source->arg, request, row, live, why);
}

static void history_take_points(void *arg, const struct jsontree *row)
{
    struct history_live *live = arg;

    live->received =
        arena_str(&live->arena, jsontree_member(row, "points")->text);
}

/* Leaves the points in live->received. */
static enum err history_find(struct history_live *live,
                             const struct history_names *names, struct why *why)
{
    struct memtext request;
    struct str *known;
    enum err err = ERR_NONE;

    JSON_WRITE(memtext_open(&request), JSON_WORD("verb", "history.points"),
               JSON_TEXT("metric", names->of[0]),
               JSON_TEXT("topic", names->of[1]),
               JSON_TEXT("group", names->of[2]));
    known = map_find(&live->answers, memtext_get(&request));
    live->received = known == NULL ? STR_NULL : *known;
    if (known == NULL) {
        err =
            history_ask(live, memtext_get(&request), history_take_points, why);
    }
    if (!err && known == NULL && !str_is_null(live->received)) {
        known = ARENA_NEW(&live->arena, struct str);
        *known = live->received;
        (void)map_put(&live->answers, memtext_get(&request), known);
    }
    memtext_free(&request);
    return err;
}

static void history_take_series(void *arg, const struct jsontree *row)
{
    static const char *const members[] = {"metric", "topic", "group_id"};
    struct history_live *live = arg;
    struct history_names names;

    for (size_t i = 0; i < HISTORY_NAMES; i++) {
        names.of[i] =
            arena_str(&live->arena, jsontree_member(row, members[i])->text);
    }
    *ARRAY_PUSH_LEAN(&live->arena, live->series, live->series_count) = names;
}

/* The first point may be younger than the query. */
static void history_take_span(void *arg, const struct jsontree *row)
{
    struct history_live *live = arg;

    live->step_ms = jsontree_number(row, "step_ms");
    live->first_ms =
        jsontree_member(row, "values")->first == NULL
            ? live->context->now_ms
            : MIN(jsontree_number(row, "first_at"), live->context->now_ms);
}

/* A broker without a console refuses history.chart. */
static enum err history_list_series(struct history_live *live, struct why *why)
{
    enum err err;

    if (live->has_series) {
        return ERR_NONE;
    }
    live->has_series = true;
    err =
        history_ask(live,
                    JSON_PRINT(&live->arena, JSON_WORD("verb", "history.chart"),
                               JSON_NUMBER("span_ms", HISTORY_DAY_MS)),
                    history_take_span, why);
    return err && err != ERR_INVALID
               ? err
               : history_ask(live, STR_LIT("{\"verb\":\"history.latest\"}"),
                             history_take_series, why);
}

/* ---- the table ---- */

static enum err history_begin(void *own, void *arg,
                              const struct time_scope *scope, struct why *why)
{
    struct history_live *live = arg;
    char time[PRINT_TIME_BYTES];
    enum err err = history_list_series(live, why);

    *(struct history_scan *)own =
        (struct history_scan){live, scope, .points = ""};
    if (!err && live->first_ms == 0) {
        time_warn(live->context, TIME_IS_NOT_IN_MEMORY,
                  "history is empty, because this broker has no console; "
                  "lag_history has the earlier lag of groups");
    } else if (!err && (scope->to_ms < live->first_ms ||
                        (scope->needed_ms > INT64_MIN &&
                         scope->needed_ms < live->first_ms - live->step_ms))) {
        time_warn(
            live->context,
            scope->to_ms < live->first_ms ? TIME_IS_NOT_IN_MEMORY
                                          : TIME_MEMORY_BEGINS_LATER,
            "history begins at %s, because it keeps one day and a restart "
            "empties it; lag_history has the earlier lag of groups",
            print_time(live->first_ms, time));
    }
    return err;
}

static bool history_is_wanted(const struct time_scope *scope,
                              const struct history_names *names)
{
    for (size_t i = 0; i < HISTORY_NAMES; i++) {
        if (!str_is_null(scope->names[i]) &&
            !str_eq(scope->names[i], names->of[i])) {
            return false;
        }
    }
    return true;
}

/* A point is "1795600800000":0.5 */
static enum err history_next(void *own, struct why *why)
{
    struct history_scan *scan = own;
    struct history_live *live = scan->live;
    const char *name;
    char *end;

    while ((name = strchr(scan->points, '"')) == NULL) {
        const struct history_names *names;
        enum err err;

        if (scan->next_series == live->series_count) {
            return ERR_NOT_FOUND;
        }
        names = &live->series[scan->next_series++];
        live->received = STR_NULL;
        err = history_is_wanted(scan->scope, names)
                  ? history_find(live, names, why)
                  : ERR_NONE;
        if (err) {
            return err;
        }
        scan->points = str_is_null(live->received) ? "" : live->received.ptr;
    }
    scan->at_ms = strtoll(name + 1, &end, 10);
    scan->value = strtod(end + strspn(end, "\":"), &end);
    scan->points = end;
    return ERR_NONE;
}

static void history_column(void *own, int column, sqlite3_context *result)
{
    const struct history_scan *scan = own;

    if (column == 0) {
        sqlite3_result_int64(result, scan->at_ms);
    } else if (column > HISTORY_NAMES) {
        sqlite3_result_double(result, scan->value);
    } else {
        struct str name =
            scan->live->series[scan->next_series - 1].of[column - 1];

        sqlite3_result_text64(result, name.ptr, name.len, SQLITE_STATIC,
                              SQLITE_UTF8);
    }
}

/* A time in seconds has less than 40 bits. */
static int64_t history_row_id(const void *own)
{
    const struct history_scan *scan = own;

    return ((int64_t)scan->next_series << 40) + scan->at_ms / 1000;
}

static const struct time_table history_table = {
    .name = "history",
    .declaration = "create table history (at integer, metric text, topic text, "
                   "group_id text, value real)",
    .names_count = HISTORY_NAMES,
    .sorted_count = -1,
    .scan_bytes = sizeof(struct history_scan),
    .begin = history_begin,
    .next = history_next,
    .column = history_column,
    .row_id = history_row_id,
};

/* live_history() */
static void history_call(sqlite3_context *context, int count,
                         sqlite3_value **values)
{
    struct history_live *live = sqlite3_user_data(context);
    struct history_names names;
    struct why why = {{0}};

    (void)count;
    for (size_t i = 0; i < HISTORY_NAMES; i++) {
        const unsigned char *text = sqlite3_value_text(values[i]);

        names.of[i] = str_sub(text, (size_t)sqlite3_value_bytes(values[i]));
    }
    if (history_find(live, &names, &why)) {
        sqlite3_result_error(context, why.text, -1);
    } else if (!str_is_null(live->received)) {
        sqlite3_result_text64(context, live->received.ptr, live->received.len,
                              SQLITE_TRANSIENT, SQLITE_UTF8);
    }
}

/* ---- life ---- */

struct history_live *history_live_open(struct time_context *context)
{
    struct history_live *live = MEM_NEW(struct history_live);

    live->context = context;
    return live;
}

enum err history_live_register(struct sqlite3 *db, struct history_live *live,
                               struct why *why)
{
    must(sqlite3_create_function(db, "live_history", HISTORY_NAMES,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, live,
                                 history_call, NULL, NULL) == SQLITE_OK);
    return time_table_register(db, &history_table, live->context, live, why);
}

void history_live_forget(struct history_live *live)
{
    if (live != NULL) {
        map_fini(&live->answers);
        arena_reset(&live->arena);
        *live = (struct history_live){.context = live->context};
    }
}

void history_live_close(struct history_live *live)
{
    history_live_forget(live);
    mem_free(live);
}
