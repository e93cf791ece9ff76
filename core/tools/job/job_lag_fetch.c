/* job_lag_fetch.c - fetches one chain of `lag_history` from another broker.
 *
 * The newest missing samples come first, so a file that fills up has those. The
 * stored periods say what is missing, so a kill loses no progress. */
#include "tools/job/job_lag_private.h"

#include "base/array.h"
#include "tools/sql/lag_chain.h"
#include "tools/sql/lag_timeline_core.h"

struct fetch_period {
    struct lag_chain_query query; /* its broker is -1 for this broker */
    struct lag_span span;
    bool is_compact;
    bool is_gone; /* it could not be read */
};

struct fetch {
    const struct sql_source *source;
    const struct jsontree *input;
    struct arena arena;
    struct fetch_period *periods;
    size_t count;
    struct lag_timeline timeline;
};

static void fetch_take_period(void *arg, const struct jsontree *row)
{
    struct fetch *fetch = arg;
    bool is_local = jsontree_member(row, "local")->whole != 0;
    struct fetch_period period = {
        .query = {.source = fetch->source,
                  .broker = is_local ? -1 : jsontree_number(row, "broker"),
                  .period = jsontree_number(row, "period"),
                  .first_ms = jsontree_number(row, "first_at")},
        .span = {MAX(jsontree_number(row, "first_at"),
                     jsontree_number(fetch->input, "since")),
                 MIN(jsontree_number(row, "last_at"),
                     jsontree_number(fetch->input, "until")),
                 jsontree_number(row, "every_ms"), fetch->count},
        .is_compact = jsontree_member(row, "chain")->kind == JSONTREE_WHOLE};

    period.query.chain =
        jsontree_number(row, period.is_compact ? "chain" : "period");
    if (is_local || period.query.period != 0) { /* 0: it had no groups */
        *ARRAY_PUSH_LEAN(&fetch->arena, fetch->periods, fetch->count) = period;
    }
}

static void fetch_build_timeline(struct fetch *fetch)
{
    fetch->timeline.count = 0;
    for (int is_local = 1; is_local >= 0; is_local--) {
        for (size_t i = 0; i < fetch->count; i++) {
            const struct fetch_period *period = &fetch->periods[i];

            if ((period->query.broker < 0) == is_local && !period->is_gone) {
                lag_timeline_add(&fetch->timeline, period->span, &fetch->arena);
            }
        }
    }
}

/* One missing sample is not a gap, and not worth the first sample of a chain.
 * NULL: nothing is missing. */
static struct fetch_period *fetch_choose(const struct fetch *fetch)
{
    const struct lag_span *spans = fetch->timeline.spans;

    for (size_t i = fetch->timeline.count; i-- > 0;) {
        const struct lag_span *before = i == 0 ? NULL : &spans[i - 1];

        if (fetch->periods[spans[i].period].query.broker >= 0 &&
            (before == NULL ||
             fetch->periods[before->period].query.broker >= 0 ||
             spans[i].last_ms - before->last_ms >
                 MAX(spans[i].every_ms, before->every_ms))) {
            return &fetch->periods[spans[i].period];
        }
    }
    return NULL;
}

/* Copies all missing samples of the period's chain. */
static enum err fetch_copy(struct fetch *fetch,
                           const struct fetch_period *chosen,
                           struct writer *out, struct why *why)
{
    struct lag_copy copy = {.is_compact = chosen->is_compact};
    int64_t first_ms = INT64_MAX;
    int64_t last_ms = 0;
    struct arena arena = {0};
    struct writer changes;
    enum err err;

    for (size_t i = 0; i < fetch->timeline.count; i++) {
        const struct lag_span *span = &fetch->timeline.spans[i];
        const struct lag_chain_query *of = &fetch->periods[span->period].query;

        if (of->broker == chosen->query.broker &&
            of->chain == chosen->query.chain) {
            *ARRAY_PUSH_LEAN(&arena, copy.spans, copy.count) =
                (struct lag_copy_span){span->first_ms, span->last_ms,
                                       span->every_ms};
            first_ms = MIN(first_ms, span->first_ms);
            last_ms = span->last_ms;
        }
    }
    writer_init(&changes, &arena, 4096);
    err = lag_chain_ask(&chosen->query, -1, &changes, why);
    if (!err) {
        lag_copy_begin(out, &copy);
        if (!lag_changes_cut(writer_output(&changes), first_ms, last_ms, out)) {
            err =
                why_set(why, ERR_DAMAGED, "broker %d has sent damaged samples",
                        (int)chosen->query.broker);
        }
    }
    arena_reset(&arena);
    return err;
}

enum err job_lag_fetch(const struct sql_source *source,
                       const struct jsontree *input, struct writer *out,
                       struct why *why)
{
    struct fetch fetch = {.source = source, .input = input};
    struct fetch_period *chosen;
    enum err err =
        source->ask(source->arg, STR_LIT("{\"verb\":\"lag_history.all\"}"),
                    fetch_take_period, &fetch, why);

    /* A third broker may have the samples of a period that cannot be read. */
    for (bool goes_on = !err; goes_on;) {
        fetch_build_timeline(&fetch);
        chosen = fetch_choose(&fetch);
        err = chosen == NULL ? err : fetch_copy(&fetch, chosen, out, why);
        goes_on = chosen != NULL && err == ERR_NOT_FOUND;
        if (goes_on) {
            chosen->is_gone = true;
            (void)why_set(why, err, "broker %d did not send its samples",
                          (int)chosen->query.broker);
        }
    }
    arena_reset(&fetch.arena);
    return err;
}
