/* history_verbs.c - the verbs that read the history.
 *
 * A caller sees a series if it may describe the topic and the group, as in
 * SQL's `lag`. Totals of all series need describe on the cluster. */
#include "server/metrics/history_verbs.h"

#include "base/memtext.h"
#include "server/admin/admin.h"
#include "server/metrics/history.h"
#include "server/metrics/history_store_core.h"

#include <inttypes.h>

enum { VERBS_DAY_MS = 24 * 3600 * 1000, VERBS_NUMBER_BYTES = 32 };

static struct access verbs_describe(enum acl_resource resource, struct str name)
{
    return (struct access){
        .operation = ACL_DESCRIBE, .resource = resource, .name = name};
}

static bool verbs_may_see(const struct admin_call *call,
                          const struct history_key *key)
{
    return admin_allows(call, verbs_describe(ACL_TOPIC, key->topic)) &&
           (key->kind == HISTORY_TOPIC ||
            admin_allows(call, verbs_describe(ACL_GROUP, key->group_id)));
}

/* A number with at most three decimals, or the word null. */
static struct str verbs_format(float value, char text[VERBS_NUMBER_BYTES])
{
    const float huge = 1e15F; /* its thousandths fit into 64 bits */
    int64_t thousandths;

    if (isnan(value) || value < 0 || value > huge) {
        return STR_LIT("null");
    }
    thousandths = (int64_t)llround((double)value * 1000);
    snprintf(text, VERBS_NUMBER_BYTES,
             thousandths % 1000 == 0 ? "%" PRId64 : "%" PRId64 ".%03d",
             thousandths / 1000, (int)(thousandths % 1000));
    return str_of(text);
}

/* Reads the members "topic" and "group"; both may be missing. */
static struct history_key verbs_read_key(struct admin_call *call)
{
    struct history_key key = {.topic = admin_text(call, "topic"),
                              .group_id = admin_text(call, "group")};

    key.kind = str_is_null(key.group_id) ? HISTORY_TOPIC : HISTORY_GROUP;
    return key;
}

/* ---- history.latest ---- */

struct verbs_listing {
    struct history_item *items; /* copies: a sample may come between turns */
    size_t count;
    int64_t at_ms;
};

/* Values are texts, because the reader of SQL's rows keeps no fractions. */
static bool verbs_latest_rows(struct admin_call *call)
{
    struct verbs_listing *listing = call->own;
    const struct history_item *item;
    char text[VERBS_NUMBER_BYTES];

    if (listing->count == 0) {
        return false;
    }
    item = &listing->items[--listing->count];
    for (int i = 0; i < HISTORY_METRICS; i++) {
        ADMIN_ROW(call, JSON_NUMBER_OR_NULL("at", listing->at_ms),
                  JSON_WORD("metric", history_metric_name(item->key.kind, i)),
                  JSON_TEXT("topic", item->key.topic),
                  JSON_TEXT("group_id", item->key.group_id),
                  JSON_IF(!isnan(item->values.of[i]),
                          JSON_TEXT("value",
                                    verbs_format(item->values.of[i], text))));
    }
    return true;
}

static void verbs_list_latest(struct admin_call *call,
                              const struct history_store *store,
                              struct verbs_listing *listing)
{
    struct history_span span = history_store_span(store, HISTORY_STEP_MS);
    const struct history_series *series;
    size_t room = 0;

    for (size_t at = 0; history_store_next(store, &at) != NULL;) {
        room++;
    }
    listing->at_ms = span.first_at_ms;
    listing->items = arena_array(&call->arena, room, sizeof(*listing->items));
    for (size_t at = 0; (series = history_store_next(store, &at)) != NULL;) {
        struct history_key key = *history_series_key(series);

        if (verbs_may_see(call, &key)) {
            key.topic = arena_str(&call->arena, key.topic);
            key.group_id = arena_str(&call->arena, key.group_id);
            listing->items[listing->count++] = (struct history_item){
                .key = key, .values = *history_series_at(series, &span, 0)};
        }
    }
}

static void verbs_latest(struct admin_call *call)
{
    const struct history_store *store = history_read(call->options->history);

    call->own = ARENA_NEW(&call->arena, struct verbs_listing);
    if (store != NULL) {
        verbs_list_latest(call, store, call->own);
    }
    admin_rows(call, verbs_latest_rows, admin_done);
}

/* ---- history.points ---- */

/* Adds the known points, each with its time as its name. */
static void verbs_write_points(struct json *points,
                               const struct history_series *series, int metric,
                               const struct history_span *span)
{
    char name[VERBS_NUMBER_BYTES];
    char text[VERBS_NUMBER_BYTES];

    for (int32_t i = 0; i < span->count; i++) {
        float value = history_series_at(series, span, i)->of[metric];

        if (!isnan(value)) {
            snprintf(name, sizeof(name), "%" PRId64,
                     span->first_at_ms + i * span->step_ms);
            JSON_ADD(points, JSON_RAW(name, verbs_format(value, text)));
        }
    }
}

static void verbs_points(struct admin_call *call)
{
    const struct history_store *store = history_read(call->options->history);
    struct history_key key = verbs_read_key(call);
    const struct history_series *series =
        store != NULL && !str_is_null(key.topic) && verbs_may_see(call, &key)
            ? history_store_find(store, &key)
            : NULL;

    for (int i = 0; series != NULL && i < HISTORY_METRICS; i++) {
        if (str_eq(admin_text(call, "metric"),
                   str_of(history_metric_name(key.kind, i)))) {
            struct history_span older = history_store_older_span(store);
            struct history_span newer = history_store_span(
                store, (int64_t)HISTORY_FINE_POINTS * HISTORY_STEP_MS);
            struct memtext text;
            struct json points = JSON_BEGIN(memtext_open(&text), JSON_NONE);

            verbs_write_points(&points, series, i, &older);
            verbs_write_points(&points, series, i, &newer);
            jsonwrite_end(&points);
            ADMIN_ROW(call, JSON_TEXT("points", memtext_get(&text)));
            memtext_free(&text);
        }
    }
    admin_done(call);
}

/* ---- history.chart ---- */

struct verbs_chart {
    struct admin_call *call;
    const struct history_store *store;
    struct history_key wanted; /* a null name matches all */
    struct history_span span;
    struct history_values sums[HISTORY_FINE_POINTS];
};

static bool verbs_chart_has(const struct verbs_chart *chart,
                            const struct history_key *key)
{
    const struct history_key *wanted = &chart->wanted;

    return (str_is_null(wanted->topic) || str_eq(wanted->topic, key->topic)) &&
           (str_is_null(wanted->group_id) ||
            str_eq(wanted->group_id, key->group_id)) &&
           verbs_may_see(chart->call, key);
}

static void verbs_chart_add(struct verbs_chart *chart,
                            const struct history_series *series)
{
    enum history_kind kind = history_series_key(series)->kind;

    for (int32_t i = 0; i < chart->span.count; i++) {
        history_values_add(&chart->sums[i], kind,
                           history_series_at(series, &chart->span, i));
    }
}

/* Adds up the wanted series of a kind. False: some may have found no room. */
static bool verbs_chart_sum(struct verbs_chart *chart, enum history_kind kind)
{
    const struct history_store *store = chart->store;
    const struct history_key *wanted = &chart->wanted;
    const struct history_series *series;
    bool has_any = false;

    memset(chart->sums, 0, sizeof(chart->sums));
    if (str_is_null(wanted->topic) && str_is_null(wanted->group_id) &&
        admin_allows(chart->call, access_to_cluster(ACL_DESCRIBE))) {
        verbs_chart_add(chart, history_store_total(store, kind));
        return true;
    }
    for (size_t at = 0; (series = history_store_next(store, &at)) != NULL;) {
        const struct history_key *key = history_series_key(series);

        if (key->kind == kind && verbs_chart_has(chart, key)) {
            verbs_chart_add(chart, series);
            has_any = true;
        }
    }
    if (!has_any) {
        verbs_chart_add(chart, history_store_blank(store, kind));
    }
    return !history_store_is_full(store, kind) ||
           (has_any && kind == wanted->kind && !str_is_null(wanted->topic));
}

static void verbs_chart_write(struct verbs_chart *chart, enum history_kind kind)
{
    struct admin_call *call = chart->call;
    bool is_whole = verbs_chart_sum(chart, kind);
    char text[VERBS_NUMBER_BYTES];

    for (int m = 0; m < HISTORY_METRICS; m++) {
        struct json row = JSON_BEGIN(
            call->out, JSON_WORD("metric", history_metric_name(kind, m)),
            JSON_NUMBER_OR_NULL("first_at", chart->span.first_at_ms),
            JSON_NUMBER("step_ms", chart->span.step_ms),
            JSON_BOOL("is_partial", !is_whole));
        struct json values = jsonwrite_array(&row, "values");

        for (int32_t i = 0; i < chart->span.count; i++) {
            JSON_ADD(&values,
                     JSON_RAW(NULL, verbs_format(chart->sums[i].of[m], text)));
        }
        jsonwrite_end(&values);
        admin_end_row(call, &row);
    }
}

/* False: the call has failed. */
static bool verbs_require(struct admin_call *call, enum acl_resource resource,
                          struct str name)
{
    return str_is_null(name) ||
           admin_require(call, verbs_describe(resource, name));
}

static void verbs_chart(struct admin_call *call)
{
    struct verbs_chart *chart = ARENA_NEW(&call->arena, struct verbs_chart);
    int64_t span_ms = jsontree_number(call->request, "span_ms");

    chart->call = call;
    chart->wanted = verbs_read_key(call);
    if (!verbs_require(call, ACL_TOPIC, chart->wanted.topic) ||
        !verbs_require(call, ACL_GROUP, chart->wanted.group_id)) {
        return;
    }
    if (span_ms < HISTORY_STEP_MS || span_ms > VERBS_DAY_MS) {
        admin_fail(call, "\"span_ms\" must be a number from %d to %d",
                   HISTORY_STEP_MS, VERBS_DAY_MS);
        return;
    }
    chart->store = history_read(call->options->history);
    if (chart->store == NULL) {
        admin_fail(call, "this broker keeps no history, because it has no "
                         "console: run `tidemark console`");
        return;
    }
    chart->span = history_store_span(chart->store, span_ms);
    if (chart->wanted.kind == HISTORY_TOPIC) {
        verbs_chart_write(chart, HISTORY_TOPIC);
    }
    verbs_chart_write(chart, HISTORY_GROUP);
    admin_done(call);
}

const struct admin_verb history_verbs[] = {
    {"history.chart",
     "Lists the rates and the lag of the last \"span_ms\", a row for each "
     "metric: of a \"topic\", a \"group\", both, or the whole cluster.",
     verbs_chart, ADMIN_HERE, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"history.latest", "Lists the newest point of each series of the history.",
     verbs_latest, ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB},
    {"history.points",
     "Gives all points of a \"metric\" of a \"topic\", or of a \"group\" in "
     "it.",
     verbs_points, ADMIN_HERE, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB},
    {0},
};
