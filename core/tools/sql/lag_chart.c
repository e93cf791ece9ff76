/* lag_chart.c - see lag_chart.h. */
#include "tools/sql/lag_chart.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "tools/sql/table_rules.h"

#include <sqlite3.h>

enum {
    CHART_POINTS = 360,
    /* With more resting rows to add up, a point takes only its first sample. */
    CHART_RESTING_MAX = 2000,
};

/* The sums of a group's state, which many samples may repeat. */
struct chart_sums {
    const struct lag_change *change;
    int64_t lag;       /* -1: unknown */
    int64_t unread_at; /* the oldest; 0: none */
    size_t resting;    /* rows; with any, the sums hold for one sample */
};

struct chart {
    const struct time_context *context;
    struct str topic; /* null: all */
    struct lag_scan scan;
    struct arena arena;
    struct chart_sums *sums; /* by group of the scan */
    size_t loads;            /* of the scan, for which `sums` is valid */
    int64_t first_ms;
    int64_t step_ms;
    size_t count;
    size_t resting;                /* rows in the last sample */
    int64_t lag[CHART_POINTS + 2]; /* -1: unknown */
    int64_t behind_ms[CHART_POINTS + 2];
};

static struct chart_sums chart_sum(struct chart *chart,
                                   const struct lag_change *change)
{
    const struct sql_viewer *viewer = chart->context->viewer;
    struct chart_sums sums = {.change = change};
    struct lag_rows rows = lag_rows_of(change->state);
    struct lag_row whole;

    while (sums.lag >= 0 && lag_scan_next_row(&chart->scan, &rows, &whole)) {
        const struct lag_row *row = &whole;
        int64_t unread_at = row->values[LAG_UNREAD_AT];

        if ((!str_is_null(chart->topic) && !str_eq(chart->topic, row->topic)) ||
            (viewer != NULL && !row_topic_is_shown(row->topic, viewer))) {
            continue;
        }
        sums.resting += rows.row.is_resting;
        if (row->values[LAG_RECORDS] < 0 ||
            __builtin_add_overflow(sums.lag, row->values[LAG_RECORDS],
                                   &sums.lag)) {
            sums.lag = -1;
        }
        if (unread_at > 0 &&
            (sums.unread_at == 0 || unread_at < sums.unread_at)) {
            sums.unread_at = unread_at;
        }
    }
    return sums;
}

/* The first sample decides the step, so a young history has fine points. */
static size_t chart_place(struct chart *chart)
{
    const struct lag_scan *scan = &chart->scan;
    size_t place;

    if (chart->step_ms == 0) {
        int64_t samples =
            (chart->context->now_ms - scan->at_ms) / scan->every_ms;

        chart->step_ms = (samples / CHART_POINTS + 1) * scan->every_ms;
        chart->first_ms = scan->at_ms / chart->step_ms * chart->step_ms;
    }
    place = (size_t)((scan->at_ms - chart->first_ms) / chart->step_ms);
    for (; chart->count <= place; chart->count++) {
        chart->lag[chart->count] = chart->behind_ms[chart->count] = -1;
    }
    return place;
}

/* A sample with an unknown part is left out, so it never looks like a drop. */
static void chart_add_sample(struct chart *chart)
{
    struct lag_scan *scan = &chart->scan;
    size_t place = chart_place(chart);
    int64_t behind_ms = 0;
    int64_t lag = 0;

    if (chart->resting > CHART_RESTING_MAX && chart->lag[place] >= 0) {
        return;
    }
    chart->resting = 0;
    if (chart->loads != scan->loads) {
        chart->loads = scan->loads;
        arena_reset(&chart->arena);
        chart->sums = arena_array(&chart->arena, scan->groups_count,
                                  sizeof(*chart->sums));
    }
    for (size_t i = 0; i < scan->groups_count; i++) {
        const struct lag_change *change =
            lag_scan_state(scan, &scan->groups[i]);
        struct chart_sums *sums = &chart->sums[i];

        if (change == NULL) {
            continue;
        }
        if (sums->change != change || sums->resting > 0) {
            *sums = chart_sum(chart, change);
        }
        chart->resting += sums->resting;
        if (sums->lag < 0 || __builtin_add_overflow(lag, sums->lag, &lag)) {
            return;
        }
        behind_ms =
            MAX(behind_ms, lag_behind_ms(sums->unread_at, change, scan->at_ms));
    }
    chart->lag[place] = MAX(chart->lag[place], lag);
    chart->behind_ms[place] = MAX(chart->behind_ms[place], behind_ms);
}

static void chart_write_values(struct json *object, const char *name,
                               const int64_t *values, size_t count)
{
    struct json array = jsonwrite_array(object, name);

    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&array, JSON_NUMBER_OR_NULL(NULL, values[i]));
    }
    jsonwrite_end(&array);
}

static void chart_answer(const struct chart *chart, sqlite3_context *context)
{
    struct memtext text;
    struct json object = JSON_BEGIN(memtext_open(&text),
                                    JSON_NUMBER("first_at", chart->first_ms),
                                    JSON_NUMBER("step_ms", chart->step_ms));
    struct str all;

    chart_write_values(&object, "lag", chart->lag, chart->count);
    chart_write_values(&object, "behind_ms", chart->behind_ms, chart->count);
    jsonwrite_end(&object);
    all = memtext_get(&text);
    sqlite3_result_text64(context, all.ptr, all.len, SQLITE_TRANSIENT,
                          SQLITE_UTF8);
    memtext_free(&text);
}

static struct str chart_name(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_text(value);

    return str_sub(text, (size_t)sqlite3_value_bytes(value));
}

static void chart_call(sqlite3_context *context, int count,
                       sqlite3_value **values)
{
    struct lag_reader *reader = sqlite3_user_data(context);
    struct chart chart = {.context = lag_reader_context(reader),
                          .topic = chart_name(values[1]),
                          .scan.is_quiet = true};
    const struct sql_viewer *viewer = chart.context->viewer;
    int64_t now_ms = chart.context->now_ms;
    struct time_scope scope = {
        .from_ms = now_ms - MAX(sqlite3_value_int64(values[0]), 0),
        .to_ms = now_ms,
        .names = {chart_name(values[2])}};
    struct why why;
    enum err err = lag_scan_begin(&chart.scan, reader, &scope, &why);

    (void)count;
    chart.scan.takes_totals = str_is_null(scope.names[0]) &&
                              (viewer == NULL || viewer->describes_all_groups);
    while (!err && (err = lag_scan_next(&chart.scan, &why)) == ERR_NONE) {
        chart_add_sample(&chart);
    }
    if (err == ERR_NOT_FOUND) {
        chart_answer(&chart, context);
    } else {
        sqlite3_result_error(context, why.text, -1);
    }
    lag_scan_fini(&chart.scan);
    arena_reset(&chart.arena);
}

void lag_chart_register(struct sqlite3 *db, struct lag_reader *reader)
{
    must(sqlite3_create_function(db, "live_lag_chart", 3,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, reader,
                                 chart_call, NULL, NULL) == SQLITE_OK);
}
