/* lag_reader.c - see lag_reader.h. */
#include "tools/sql/lag_reader.h"

#include "base/array.h"
#include "base/mem.h"
#include "tools/cli/print.h"
#include "tools/sql/lag_timeline_core.h"

#include <stdlib.h>

enum { LAG_GAP_SAMPLES = 2, LAG_CLOCKS_DIFFER_MS = 5000 };

/* A period, as its broker lists it. */
struct lag_listed {
    int64_t broker; /* -1: the asked broker */
    int64_t id;
    int64_t first_ms;
    int64_t chain; /* periods of one chain have the same changes */
    bool is_compact;
    struct lag_span span; /* the part that is kept and has passed */
    bool is_gone;         /* it could not be read */
};

struct lag_reader {
    struct time_context *context;
    struct arena arena;         /* all from here on is of one query */
    struct lag_listed *periods; /* the earlier ones have precedence */
    size_t periods_count;
    struct lag_timeline timeline;
    /* Of the scan that ended last. SQLite begins a new scan for each run of a
     * correlated subquery. */
    struct lag_loaded spare;
    int64_t now_ms; /* by the clock that dates the samples */
    bool has_local;
    bool has_others;
    bool is_off;        /* on the asked broker, like the next */
    struct str problem; /* null: it reads its file, and takes samples */
};

/* ---- periods ---- */

/* The samples have the cluster's time, which this machine may not have.
 * cluster_ms: -1 from an older broker. */
static int64_t reader_choose_now(const struct lag_reader *reader,
                                 int64_t cluster_ms)
{
    int64_t own_ms = reader->context->now_ms;

    return cluster_ms < 0 || llabs(cluster_ms - own_ms) < LAG_CLOCKS_DIFFER_MS
               ? own_ms
               : cluster_ms;
}

static void reader_take_period(void *arg, const struct jsontree *row)
{
    struct lag_reader *reader = arg;
    bool is_local = jsontree_member(row, "local")->whole != 0;
    struct lag_listed period = {
        .broker = is_local ? -1 : jsontree_number(row, "broker"),
        .id = jsontree_number(row, "period"),
        .first_ms = jsontree_number(row, "first_at"),
        .is_compact = jsontree_member(row, "chain")->kind == JSONTREE_WHOLE};

    period.chain =
        period.is_compact ? jsontree_number(row, "chain") : period.id;
    if (jsontree_member(row, "is_off")->kind == JSONTREE_BOOL) {
        reader->is_off = jsontree_member(row, "is_off")->whole != 0;
        reader->now_ms =
            reader_choose_now(reader, jsontree_number(row, "now_at"));
        reader->problem =
            arena_str(&reader->arena, jsontree_member(row, "problem")->text);
    } else if (is_local != reader->has_others) {
        period.span = (struct lag_span){
            MAX(period.first_ms, jsontree_number(row, "kept_from")),
            MIN(jsontree_number(row, "last_at"), reader->now_ms),
            jsontree_number(row, "every_ms"), reader->periods_count};
        *ARRAY_PUSH_LEAN(&reader->arena, reader->periods,
                         reader->periods_count) = period;
        lag_timeline_add(&reader->timeline, period.span, &reader->arena);
    }
}

static enum err reader_list(struct lag_reader *reader, bool of_others,
                            struct why *why)
{
    const struct sql_source *source = reader->context->source;
    bool *has = of_others ? &reader->has_others : &reader->has_local;
    enum err err;

    if (*has) {
        return ERR_NONE;
    }
    *has = true;
    err = source->ask(source->arg,
                      of_others ? STR_LIT("{\"verb\":\"lag_history.all\"}")
                                : STR_LIT("{\"verb\":\"lag_history.periods\"}"),
                      reader_take_period, reader, why);
    return err != ERR_UNKNOWN_VERB
               ? err
               : why_set(
                     why, err,
                     "this broker's version has no lag_history: upgrade it");
}

/* Lists the periods that a scan of these times needs. */
static enum err reader_cover(struct lag_reader *reader, int64_t from_ms,
                             int64_t to_ms, struct why *why)
{
    enum err err = reader_list(reader, false, why);
    struct lag_gap gap;

    return !err && lag_timeline_find_gap(&reader->timeline,
                                         MAX(from_ms, (int64_t)0), to_ms,
                                         reader->now_ms, 1, &gap)
               ? reader_list(reader, true, why)
               : err;
}

/* Another broker may have the samples of a period that could not be read. */
static enum err reader_drop(struct lag_reader *reader, size_t period,
                            struct why *why)
{
    reader->periods[period].is_gone = true;
    reader->timeline.count = 0;
    for (size_t i = 0; i < reader->periods_count; i++) {
        if (!reader->periods[i].is_gone) {
            lag_timeline_add(&reader->timeline, reader->periods[i].span,
                             &reader->arena);
        }
    }
    return reader_list(reader, true, why);
}

/* ---- gaps ---- */

/* The asked broker knows only why it takes no samples now. */
static void reader_explain_gap(const struct lag_reader *reader,
                               const struct lag_gap *gap, struct why *why)
{
    const struct lag_timeline *timeline = &reader->timeline;
    char times[2][PRINT_TIME_BYTES];
    int64_t before_ms = gap->first_ms - (gap->first_ms > INT64_MIN);
    int64_t after_ms = gap->last_ms + (gap->last_ms < INT64_MAX);
    bool has_before = lag_timeline_find(timeline, &before_ms, true) != NULL;
    bool has_after = lag_timeline_find(timeline, &after_ms, false) != NULL;
    const char *before = print_time(before_ms, times[0]);
    const char *after = has_after ? print_time(after_ms, times[1]) : "now";
    const char *cause = has_after ? NULL
                        : reader->is_off
                            ? "history.keep = 0 turns it off on this broker"
                            : reader->problem.ptr;

    if (has_before) {
        (void)why_set(
            why, ERR_INVALID,
            "lag_history has no samples between %s and %s: %s", before, after,
            cause ? cause
                  : "no broker that answers now took any, as during a "
                    "downtime or with a full disk");
    } else if (has_after) {
        (void)why_set(
            why, ERR_INVALID,
            "lag_history begins at %s: earlier samples were not taken, "
            "or are beyond history.keep or history.size",
            after);
    } else {
        (void)why_set(why, ERR_INVALID, "lag_history has no samples yet: %s",
                      cause ? cause
                            : "a broker takes one each minute, unless "
                              "history.every says otherwise");
    }
}

/* A history that begins within the period only shortens the answer. So does one
 * whose first sample is about to be taken. */
static enum time_warning scan_name_gap(const struct lag_scan *scan,
                                       const struct lag_gap *gap)
{
    const struct lag_reader *reader = scan->reader;
    bool is_new = gap->last_ms == INT64_MAX && !reader->is_off &&
                  reader->problem.ptr == NULL &&
                  scan->scope.to_ms >= reader->context->now_ms;

    return gap->first_ms > INT64_MIN                    ? TIME_HAS_GAP
           : gap->last_ms < scan->scope.to_ms || is_new ? TIME_BEGINS_LATER
                                                        : TIME_HAS_NO_SAMPLE;
}

/* Warns if the history begins after the earlier of two times, and of the first
 * gap between them. */
static void scan_check_gap(const struct lag_scan *scan, int64_t a_ms,
                           int64_t b_ms)
{
    struct time_context *context = scan->reader->context;
    struct lag_gap gap = {INT64_MIN, INT64_MIN};
    int64_t from_ms = MIN(a_ms, b_ms);
    struct why why;

    while (!scan->is_quiet && gap.first_ms == INT64_MIN &&
           gap.last_ms < MAX(a_ms, b_ms) &&
           lag_timeline_find_gap(&scan->reader->timeline, from_ms,
                                 MAX(a_ms, b_ms), scan->reader->now_ms,
                                 LAG_GAP_SAMPLES, &gap)) {
        reader_explain_gap(scan->reader, &gap, &why);
        time_warn(context, scan_name_gap(scan, &gap), "%s", why.text);
        from_ms = INT64_MIN;
    }
}

/* A period between two samples has no rows, which looks like no lag. */
static void scan_check_empty(const struct lag_scan *scan)
{
    const struct lag_timeline *timeline = &scan->reader->timeline;
    struct time_context *context = scan->reader->context;
    int64_t at_ms = scan->scope.to_ms;
    char time[PRINT_TIME_BYTES];
    bool is_before = lag_timeline_find(timeline, &at_ms, true) != NULL;

    if (!scan->is_quiet && !scan->has_samples &&
        context->warnings[TIME_HAS_GAP].text[0] == '\0' &&
        (is_before || lag_timeline_find(timeline, &at_ms, false) != NULL)) {
        time_warn(
            context, TIME_HAS_NO_SAMPLE,
            "lag_history has no sample in the asked period; the %s is at %s",
            is_before ? "last one before it" : "first one",
            print_time(at_ms, time));
    }
}

enum err lag_reader_find_sample(struct lag_reader *reader, int64_t *at_ms,
                                struct why *why)
{
    enum err err = reader_list(reader, false, why);
    int64_t asked_ms = MIN(MAX(*at_ms, (int64_t)0), reader->now_ms);
    const struct lag_span *span;
    struct lag_gap gap = {asked_ms, asked_ms};

    if (*at_ms > reader->context->now_ms + TIME_CLOCKS_DIFFER_MS) {
        return why_set(why, ERR_INVALID, "the time " TIME_IS_FUTURE);
    }
    err = err ? err : reader_cover(reader, asked_ms, asked_ms, why);
    *at_ms = asked_ms;
    span = lag_timeline_find(&reader->timeline, at_ms, true);
    if (!err && (span == NULL || asked_ms - *at_ms >= span->every_ms)) {
        err = reader_list(reader, true, why);
        *at_ms = asked_ms;
        span = lag_timeline_find(&reader->timeline, at_ms, true);
    }
    if (err || (span != NULL && !lag_timeline_find_gap(
                                    &reader->timeline, *at_ms, asked_ms,
                                    reader->now_ms, LAG_GAP_SAMPLES, &gap))) {
        return err;
    }
    reader_explain_gap(reader, &gap, why);
    return ERR_INVALID;
}

/* ---- the changes of a period ---- */

/* A join asks for one group after another, and so gets all at once.
 * Errors: as lag_chain_load(). */
static enum err scan_enter(struct lag_scan *scan, size_t number,
                           struct why *why)
{
    const struct lag_listed *period = &scan->reader->periods[number];
    const struct time_context *context = scan->reader->context;
    struct lag_chain_query query = {.source = context->source,
                                    .viewer = context->viewer,
                                    .broker = period->broker,
                                    .period = period->id,
                                    .first_ms = period->first_ms,
                                    .chain = period->chain,
                                    .only = scan->scope.names[0]};
    struct lag_loaded *loaded = &scan->loaded;
    struct str wanted = query.only;
    bool is_there = lag_chain_is_loaded(loaded, &query);
    enum err err = ERR_NONE;

    if (scan->takes_totals && period->is_compact) {
        query.kind = LAG_TOTALS;
        query.only = wanted = STR_LIT("");
        is_there = lag_chain_is_loaded(loaded, &query);
    } else if (is_there && !str_is_null(loaded->query.only) &&
               (str_is_null(wanted) || !str_eq(loaded->query.only, wanted))) {
        query.only = STR_NULL;
        is_there = false;
    }
    if (!is_there) {
        scan->loads++;
        err = lag_chain_load(loaded, &query, why);
    }
    scan->groups = loaded->groups;
    scan->groups_count = loaded->count;
    if (!str_is_null(wanted)) {
        scan->groups = lag_chain_find_group(loaded, wanted);
        scan->groups_count = scan->groups != NULL;
    }
    return err;
}

/* ---- scans ---- */

/* A period with a beginning is checked at once, so that a program gets the
 * warning before any row. A scan without one may end early, as for max(at). */
enum err lag_scan_begin(struct lag_scan *scan, struct lag_reader *reader,
                        const struct time_scope *scope, struct why *why)
{
    enum err err = reader_cover(reader, scope->from_ms, scope->to_ms, why);

    if (scan->reader == NULL) {
        scan->loaded = reader->spare;
        scan->loads++;
        reader->spare = (struct lag_loaded){0};
    }
    scan->reader = reader;
    scan->scope = *scope;
    scan->next_ms = scope->is_backward ? scope->to_ms : scope->from_ms;
    scan->has_samples = false;
    scan->groups_count = 0;
    if (!err && scope->needed_ms > INT64_MIN) {
        scan_check_gap(scan, scope->needed_ms, scope->to_ms);
    }
    return err;
}

enum err lag_scan_next(struct lag_scan *scan, struct why *why)
{
    const struct time_scope *scope = &scan->scope;
    enum err err;

    for (;;) {
        int64_t at_ms = scan->next_ms;
        const struct lag_span *span = lag_timeline_find(
            &scan->reader->timeline, &at_ms, scope->is_backward);

        if (span == NULL || at_ms < scope->from_ms || at_ms > scope->to_ms) {
            scan_check_gap(scan, scan->next_ms,
                           scope->is_backward ? scope->from_ms : scope->to_ms);
            scan_check_empty(scan);
            return ERR_NOT_FOUND;
        }
        scan->at_ms = at_ms;
        scan->every_ms = span->every_ms;
        err = scan_enter(scan, span->period, why);
        if (err != ERR_NOT_FOUND) {
            break;
        }
        err = reader_drop(scan->reader, span->period, why);
        if (err) {
            return err;
        }
    }
    scan_check_gap(scan, scan->next_ms, scan->at_ms);
    scan->next_ms = scan->at_ms + (scope->is_backward ? -1 : 1);
    scan->has_samples = true;
    return err;
}

const struct lag_change *lag_scan_state(const struct lag_scan *scan,
                                        struct lag_group *group)
{
    return lag_group_at(group, scan->at_ms);
}

bool lag_scan_next_row(struct lag_scan *scan, struct lag_rows *rows,
                       struct lag_row *out)
{
    if (!lag_rows_next(rows)) {
        return false;
    }
    *out = rows->row;
    if (out->is_resting) {
        lag_row_complete(out,
                         lag_chain_find_mark(&scan->loaded, out, scan->at_ms));
    }
    return true;
}

void lag_scan_fini(struct lag_scan *scan)
{
    if (scan->reader != NULL) {
        arena_reset(&scan->reader->spare.arena);
        scan->reader->spare = scan->loaded;
    }
}

/* ---- life ---- */

struct lag_reader *lag_reader_open(struct time_context *context)
{
    struct lag_reader *reader = MEM_NEW(struct lag_reader);

    reader->context = context;
    return reader;
}

struct time_context *lag_reader_context(const struct lag_reader *reader)
{
    return reader->context;
}

void lag_reader_forget(struct lag_reader *reader)
{
    if (reader != NULL) {
        arena_reset(&reader->arena);
        arena_reset(&reader->spare.arena);
        *reader = (struct lag_reader){.context = reader->context};
    }
}

void lag_reader_close(struct lag_reader *reader)
{
    lag_reader_forget(reader);
    mem_free(reader);
}
