/* history_store_core.c - see history_store_core.h.
 *
 * Points are in rings, at their step or their block of steps modulo the size.
 * All series have the same first and last step: a new one begins as a copy of
 * the blank series. */
#include "server/metrics/history_store_core.h"

#include "base/map.h"
#include "base/mem.h"

#include <stdlib.h>

enum {
    STORE_DAY_STEPS = HISTORY_COARSE_POINTS * HISTORY_COARSE_STEPS,
    STORE_COARSE_MS = HISTORY_COARSE_STEPS * HISTORY_STEP_MS,
    STORE_SCORE_STEPS = 30, /* that a score remembers, roughly */
    /* A series is replaced only by a key that is so much busier. Otherwise keys
     * of similar traffic would take turns, and none would have a history. */
    STORE_MARGIN = 2,
    /* Lag counts as traffic: a record a second for so many, up to a limit. */
    STORE_LAG_A_SCORE = 1000,
    STORE_LAG_SCORE_MAX = 100,
};

struct history_series {
    struct history_key key; /* the names follow the struct */
    float score;            /* its recent store_activity() */
    int64_t sampled_step;   /* the last one for which a sample had the key */
    struct history_values fine[HISTORY_FINE_POINTS];
    struct history_values coarse[HISTORY_COARSE_POINTS];
};

/* The part of the store for one kind. */
struct store_part {
    struct history_series total;
    struct history_series blank;
    size_t bytes;
    bool is_full;
};

struct history_store {
    struct map series; /* by history_key_bytes() */
    struct store_part parts[HISTORY_KINDS];
    size_t bytes_max;
    int64_t first; /* steps; -1: there is no sample yet */
    int64_t last;
};

static void store_clear_points(struct history_series *series,
                               enum history_kind kind)
{
    series->key.kind = kind;
    for (int i = 0; i < HISTORY_FINE_POINTS; i++) {
        series->fine[i] = HISTORY_UNKNOWN;
    }
    for (int i = 0; i < HISTORY_COARSE_POINTS; i++) {
        series->coarse[i] = HISTORY_UNKNOWN;
    }
}

static struct history_series *store_next(const struct history_store *store,
                                         size_t *at)
{
    struct str bytes;
    void *series;

    return map_next(&store->series, at, &bytes, &series) ? series : NULL;
}

static void store_clear(struct history_store *store)
{
    struct history_series *series;

    for (size_t at = 0; (series = store_next(store, &at)) != NULL;) {
        mem_free(series);
    }
    map_fini(&store->series);
    store->series = (struct map){0};
    for (enum history_kind kind = 0; kind < HISTORY_KINDS; kind++) {
        store_clear_points(&store->parts[kind].total, kind);
        store_clear_points(&store->parts[kind].blank, kind);
        store->parts[kind].bytes = 0;
    }
    store->first = store->last = -1;
}

struct history_store *history_store_open(size_t bytes_max)
{
    struct history_store *store = MEM_NEW(struct history_store);

    store->bytes_max = bytes_max;
    store_clear(store);
    return store;
}

void history_store_close(struct history_store *store)
{
    if (store != NULL) {
        store_clear(store);
        mem_free(store);
    }
}

size_t history_store_bytes(const struct history_store *store)
{
    return sizeof(*store) + store->parts[HISTORY_TOPIC].bytes +
           store->parts[HISTORY_GROUP].bytes;
}

/* ---- the points of one series ---- */

/* Computes the coarse point of this step from its fine ones so far. */
static void store_fold(struct history_series *series, int64_t step)
{
    int64_t block = step / HISTORY_COARSE_STEPS;

    for (int i = 0; i < HISTORY_METRICS; i++) {
        bool is_level = series->key.kind == HISTORY_GROUP &&
                        (i == HISTORY_LAG || i == HISTORY_BEHIND_MS);
        float largest = 0;
        float sum = 0;
        int known = 0;

        for (int64_t s = block * HISTORY_COARSE_STEPS; s <= step; s++) {
            float value = series->fine[s % HISTORY_FINE_POINTS].of[i];

            if (!isnan(value)) {
                largest = MAX(largest, value);
                sum += value;
                known++;
            }
        }
        series->coarse[block % HISTORY_COARSE_POINTS].of[i] =
            known == 0 ? NAN
            : is_level ? largest
                       : sum / (float)known;
    }
}

static void store_write(struct history_series *series, int64_t step,
                        struct history_values values)
{
    series->fine[step % HISTORY_FINE_POINTS] = values;
    store_fold(series, step);
}

/* The values of an idle series, so many steps later. */
static struct history_values store_age(const struct history_series *series,
                                       struct history_values values,
                                       int64_t steps)
{
    if (series->key.kind == HISTORY_GROUP && values.of[HISTORY_BEHIND_MS] > 0) {
        values.of[HISTORY_BEHIND_MS] += (float)(steps * HISTORY_STEP_MS);
    }
    return values;
}

/* Fills the steps behind `last` up to `to`. The work is bounded: it skips the
 * points that later ones would overwrite. */
static void store_fill(struct history_series *series, int64_t last, int64_t to,
                       bool repeats)
{
    struct history_values from =
        repeats ? series->fine[last % HISTORY_FINE_POINTS] : HISTORY_UNKNOWN;
    int64_t oldest =
        (to - STORE_DAY_STEPS) / HISTORY_COARSE_STEPS * HISTORY_COARSE_STEPS;

    for (int64_t step = MAX(last + 1, oldest); step <= to; step++) {
        int64_t block = step / HISTORY_COARSE_STEPS;
        int64_t end = (block + 1) * HISTORY_COARSE_STEPS - 1;

        if (step % HISTORY_COARSE_STEPS == 0 &&
            end <= to - HISTORY_FINE_POINTS) {
            series->coarse[block % HISTORY_COARSE_POINTS] =
                store_age(series, from, end - last);
            step = end;
            continue;
        }
        series->fine[step % HISTORY_FINE_POINTS] =
            store_age(series, from, step - last);
        if (step == end || step == to) {
            store_fold(series, step);
        }
    }
}

static void store_fill_all(struct history_store *store, int64_t to,
                           bool repeats)
{
    struct history_series *series;

    if (store->last < 0 || to <= store->last) {
        return;
    }
    for (size_t at = 0; (series = store_next(store, &at)) != NULL;) {
        store_fill(series, store->last, to, repeats);
    }
    for (int kind = 0; kind < HISTORY_KINDS; kind++) {
        store_fill(&store->parts[kind].total, store->last, to, repeats);
        store_fill(&store->parts[kind].blank, store->last, to, repeats);
    }
    store->last = to;
}

void history_store_repeat(struct history_store *store, int64_t step)
{
    store_fill_all(store, step, true);
}

/* ---- which keys have a series ---- */

static float store_or_zero(float value)
{
    return isnan(value) ? 0 : value;
}

/* Records a second. */
static float store_activity(const struct history_item *item)
{
    const float *of = item->values.of;
    float activity;

    if (item->key.kind == HISTORY_TOPIC) {
        return of[HISTORY_RECORDS_IN] + of[HISTORY_RECORDS_OUT];
    }
    activity = store_or_zero(of[HISTORY_PRODUCED]) +
               store_or_zero(of[HISTORY_CONSUMED]) +
               MIN(store_or_zero(of[HISTORY_LAG]) / STORE_LAG_A_SCORE,
                   (float)STORE_LAG_SCORE_MAX);
    /* An unused group counts less than a group in use with a lag of one record,
     * and ever less as it ages. */
    return item->unused_seconds == 0
               ? activity
               : MIN(activity, 1 / (2 * STORE_MARGIN + item->unused_seconds) /
                                   STORE_LAG_A_SCORE);
}

/* The map has a copy of the names. */
static size_t store_series_bytes(const struct history_key *key)
{
    return sizeof(struct history_series) +
           2 * (key->topic.len + key->group_id.len + 2);
}

/* Makes the blank points unknown where a dropped series had other values. */
static void store_forget_points(struct history_values *blank,
                                const struct history_values *dropped, int count)
{
    for (int p = 0; p < count; p++) {
        for (int i = 0; i < HISTORY_METRICS; i++) {
            if (dropped[p].of[i] != 0) {
                blank[p].of[i] = NAN;
            }
        }
    }
}

static void store_drop(struct history_store *store,
                       struct history_series *series, struct arena *arena)
{
    struct store_part *part = &store->parts[series->key.kind];

    store_forget_points(part->blank.fine, series->fine, HISTORY_FINE_POINTS);
    store_forget_points(part->blank.coarse, series->coarse,
                        HISTORY_COARSE_POINTS);
    part->bytes -= store_series_bytes(&series->key);
    (void)map_remove(&store->series, history_key_bytes(&series->key, arena));
    mem_free(series);
}

/* NULL: there is no series of this kind. */
static struct history_series *store_quietest(const struct history_store *store,
                                             enum history_kind kind)
{
    struct history_series *quietest = NULL;
    struct history_series *series;

    for (size_t at = 0; (series = store_next(store, &at)) != NULL;) {
        if (series->key.kind == kind &&
            (quietest == NULL || series->score < quietest->score)) {
            quietest = series;
        }
    }
    return quietest;
}

/* False: the item is not busy enough. */
static bool store_make_room(struct history_store *store,
                            const struct history_item *item,
                            struct arena *arena)
{
    enum history_kind kind = item->key.kind;
    enum history_kind other =
        kind == HISTORY_TOPIC ? HISTORY_GROUP : HISTORY_TOPIC;
    size_t bytes = store_series_bytes(&item->key);

    while (history_store_bytes(store) + bytes > store->bytes_max) {
        bool has_claim =
            sizeof(*store) + 2 * (store->parts[kind].bytes + bytes) <=
            store->bytes_max;
        struct history_series *quietest =
            store_quietest(store, has_claim ? other : kind);

        if (quietest == NULL ||
            (!has_claim &&
             store_activity(item) <= STORE_MARGIN * quietest->score)) {
            return false;
        }
        store_drop(store, quietest, arena);
    }
    return true;
}

/* Copies the name to *at, and moves *at behind it. */
static struct str store_copy_name(struct str name, char **at)
{
    struct str copy = str_sub(*at, name.len);

    if (str_is_null(name)) {
        return name;
    }
    memcpy(*at, name.ptr, name.len);
    *at += name.len;
    return copy;
}

static void store_admit(struct history_store *store,
                        const struct history_item *item, struct arena *arena)
{
    const struct history_key *key = &item->key;
    struct store_part *part = &store->parts[key->kind];
    struct history_series *series =
        mem_alloc(sizeof(*series) + key->topic.len + key->group_id.len);
    char *names = (char *)(series + 1);

    *series = part->blank;
    series->key.topic = store_copy_name(key->topic, &names);
    series->key.group_id = store_copy_name(key->group_id, &names);
    series->score = store_activity(item);
    store_write(series, store->last, item->values);
    part->bytes += store_series_bytes(key);
    (void)map_put(&store->series, history_key_bytes(key, arena), series);
}

static int store_compare_busy(const void *a, const void *b)
{
    float x = store_activity(a);
    float y = store_activity(b);

    return (x < y) - (x > y);
}

/* items: without a series; they are sorted. */
static void store_admit_busiest(struct history_store *store,
                                struct history_item *items, size_t count,
                                struct arena *arena)
{
    if (count > 1) {
        qsort(items, count, sizeof(*items), store_compare_busy);
    }
    for (size_t i = 0; i < count; i++) {
        struct store_part *part = &store->parts[items[i].key.kind];

        if (!part->is_full && store_make_room(store, &items[i], arena)) {
            store_admit(store, &items[i], arena);
        } else if (!part->is_full) {
            part->is_full = true;
            store_write(&part->blank, store->last, HISTORY_UNKNOWN);
        }
    }
}

/* ---- samples ---- */

static void store_update(struct history_series *series, int64_t step,
                         const struct history_item *item)
{
    series->sampled_step = step;
    series->score += (store_or_zero(store_activity(item)) - series->score) /
                     STORE_SCORE_STEPS;
    store_write(series, step, item->values);
}

/* Gives the last step to the totals and the blank series. */
static void store_add_totals(struct history_store *store,
                             const struct history_sample *sample)
{
    for (enum history_kind kind = 0; kind < HISTORY_KINDS; kind++) {
        struct store_part *part = &store->parts[kind];
        bool is_whole = sample->is_known[kind] &&
                        (kind != HISTORY_GROUP || !sample->lacks_groups);
        struct history_values sum =
            is_whole ? (struct history_values){{0}} : HISTORY_UNKNOWN;

        part->is_full = false;
        store_write(&part->blank, store->last, sum);
        for (size_t i = 0; i < sample->count; i++) {
            if (sample->items[i].key.kind == kind) {
                history_values_add(&sum, kind, &sample->items[i].values);
            }
        }
        store_write(&part->total, store->last, sum);
    }
}

/* Gives the last step to the series that the sample lacks. */
static void store_add_blanks(const struct history_store *store)
{
    struct history_series *series;

    for (size_t at = 0; (series = store_next(store, &at)) != NULL;) {
        if (series->sampled_step != store->last) {
            const struct history_series *blank =
                &store->parts[series->key.kind].blank;

            store_update(
                series, store->last,
                &(struct history_item){
                    .key = series->key,
                    .values = blank->fine[store->last % HISTORY_FINE_POINTS]});
        }
    }
}

void history_store_add(struct history_store *store, int64_t step,
                       const struct history_sample *sample)
{
    struct arena arena = {0};
    struct history_item *unseen;
    size_t unseen_count = 0;

    if (step == store->last) {
        return;
    }
    if (step < store->last) {
        store_clear(store);
    }
    store_fill_all(store, step - 1, false);
    store->first = store->first < 0 ? step : store->first;
    store->last = step;
    store_add_totals(store, sample);
    unseen = arena_array(&arena, sample->count, sizeof(*unseen));
    for (size_t i = 0; i < sample->count; i++) {
        const struct history_item *item = &sample->items[i];
        struct history_series *series =
            map_find(&store->series, history_key_bytes(&item->key, &arena));

        if (series != NULL) {
            store_update(series, step, item);
        } else {
            unseen[unseen_count++] = *item;
        }
    }
    store_add_blanks(store);
    store_admit_busiest(store, unseen, unseen_count, &arena);
    arena_reset(&arena);
}

/* ---- reading ---- */

/* The last `count` points of this width, or fewer. */
static struct history_span store_span(const struct history_store *store,
                                      int64_t steps, int64_t count)
{
    int64_t last = store->last / steps;
    int64_t first = MAX(store->first / steps, last - count + 1);

    if (store->last < 0) {
        return (struct history_span){.step_ms = HISTORY_STEP_MS};
    }
    return (struct history_span){.first_at_ms = first * steps * HISTORY_STEP_MS,
                                 .step_ms = steps * HISTORY_STEP_MS,
                                 .count = (int32_t)(last - first + 1)};
}

struct history_span history_store_span(const struct history_store *store,
                                       int64_t span_ms)
{
    int64_t steps = MAX(span_ms / HISTORY_STEP_MS, (int64_t)1);

    if (MIN(steps, store->last - store->first + 1) <= HISTORY_FINE_POINTS) {
        return store_span(store, 1, steps);
    }
    return store_span(
        store, HISTORY_COARSE_STEPS,
        MIN(steps / HISTORY_COARSE_STEPS, (int64_t)HISTORY_COARSE_POINTS));
}

struct history_span history_store_older_span(const struct history_store *store)
{
    struct history_span fine = store_span(store, 1, HISTORY_FINE_POINTS);
    struct history_span span =
        store_span(store, HISTORY_COARSE_STEPS, HISTORY_COARSE_POINTS);
    int64_t older_ms = fine.first_at_ms - span.first_at_ms;

    span.count =
        store->last - store->first < HISTORY_FINE_POINTS
            ? 0
            : (int32_t)((older_ms + STORE_COARSE_MS - 1) / STORE_COARSE_MS);
    return span;
}

const struct history_series *
history_store_find(const struct history_store *store,
                   const struct history_key *key)
{
    struct arena arena = {0};
    const struct history_series *series =
        map_find(&store->series, history_key_bytes(key, &arena));

    arena_reset(&arena);
    /* A caller's "topic" may contain a slash, and so spell a group's key. */
    return series != NULL && series->key.kind == key->kind &&
                   str_eq(series->key.topic, key->topic)
               ? series
               : NULL;
}

const struct history_series *
history_store_next(const struct history_store *store, size_t *at)
{
    return store_next(store, at);
}

const struct history_series *
history_store_total(const struct history_store *store, enum history_kind kind)
{
    return &store->parts[kind].total;
}

const struct history_series *
history_store_blank(const struct history_store *store, enum history_kind kind)
{
    return &store->parts[kind].blank;
}

bool history_store_is_full(const struct history_store *store,
                           enum history_kind kind)
{
    return store->parts[kind].is_full;
}

const struct history_key *history_series_key(const struct history_series *it)
{
    return &it->key;
}

const struct history_values *history_series_at(const struct history_series *it,
                                               const struct history_span *span,
                                               int32_t index)
{
    int64_t point = span->first_at_ms / span->step_ms + index;

    return span->step_ms == HISTORY_STEP_MS
               ? &it->fine[point % HISTORY_FINE_POINTS]
               : &it->coarse[point % HISTORY_COARSE_POINTS];
}
