/* alert_decide_core.c - see alert_decide_core.h. */
#include "server/alerts/alert_decide_core.h"

#include <math.h>
#include <stdlib.h>

/* A timer is never exact, and must not make `after` miss a whole step. */
enum { DECIDE_JITTER_MS = 50 };

#define DECIDE_PARTIAL                                                         \
    "no leader answers for some partitions, so their rows may be missing; "    \
    "see `tidemark cluster status`"

static const struct alert_row *decide_find(const struct alert_row *rows,
                                           int32_t count, struct str labels)
{
    for (int32_t i = 0; i < count; i++) {
        if (rows[i].state != ALERT_FAILED && str_eq(rows[i].labels, labels)) {
            return &rows[i];
        }
    }
    return NULL;
}

const struct alert_row *alert_decide_failure(const struct alert_row *rows,
                                             int32_t count)
{
    return count > 0 && rows[count - 1].state == ALERT_FAILED ? &rows[count - 1]
                                                              : NULL;
}

static bool decide_is_troubled(const struct alert_answer *answer)
{
    return !str_is_null(answer->error) || answer->is_partial;
}

/* A row that this run has seen. before: NULL if it is new. */
static struct alert_row decide_see(const struct alert *stored,
                                   const struct alert_run *run,
                                   struct alert_row row,
                                   const struct alert_row *before)
{
    row.since_ms = before == NULL ? run->wall_ms : before->since_ms;
    row.state = (before != NULL && before->state == ALERT_FIRING) ||
                        run->wall_ms - row.since_ms + DECIDE_JITTER_MS >=
                            stored->rule.after_ms
                    ? ALERT_FIRING
                    : ALERT_PENDING;
    return row;
}

/* Whether a stored row that the answer lacks may still be there. */
static bool decide_keeps(const struct alert_run *run,
                         const struct alert_row *row)
{
    int64_t settle_ms =
        run->answer->uses_rates ? ALERT_SETTLE_RATES_MS : ALERT_SETTLE_MS;

    return decide_is_troubled(run->answer) ||
           (run->calm_ms < settle_ms &&
            row->since_ms < run->wall_ms - run->calm_ms - DECIDE_JITTER_MS);
}

/* Stored rows come first, so that no new row pushes one out. A new row may have
 * been one of the rest, so it takes over the rest's time and state. */
static void decide_rows(const struct alert *stored, const struct alert_run *run,
                        struct alert_decision *out)
{
    const struct alert_answer *answer = run->answer;
    int32_t count = str_is_null(answer->error) ? answer->rows_count : 0;
    struct alert_row rest = {.labels = STR_LIT(ALERT_REST_LABELS),
                             .value = count > 0 ? (double)answer->rest : 0};
    const struct alert_row *old_rest =
        decide_find(stored->rows, stored->rows_count, rest.labels);

    for (int32_t i = 0; i < stored->rows_count; i++) {
        const struct alert_row *old = &stored->rows[i];
        const struct alert_row *found =
            decide_find(answer->rows, count, old->labels);

        if (old != old_rest && old->state != ALERT_FAILED &&
            (found != NULL || decide_keeps(run, old)) &&
            out->rows_count < ALERT_ROWS_MAX) {
            out->rows[out->rows_count++] =
                found == NULL ? *old : decide_see(stored, run, *found, old);
        }
    }
    for (int32_t i = 0; i < count; i++) {
        if (decide_find(stored->rows, stored->rows_count,
                        answer->rows[i].labels) != NULL) {
            continue;
        }
        if (out->rows_count < ALERT_ROWS_MAX) {
            out->rows[out->rows_count++] =
                decide_see(stored, run, answer->rows[i], old_rest);
        } else {
            rest.value++;
        }
    }
    if (rest.value > 0) {
        out->rows[out->rows_count++] = decide_see(stored, run, rest, old_rest);
    } else if (old_rest != NULL && decide_keeps(run, old_rest)) {
        out->rows[out->rows_count++] = *old_rest;
    }
}

/* Whether a failed or partial answer is reported now. */
static bool decide_reports(const struct alert_run *run,
                           const struct alert_pace *pace)
{
    bool may_be_failover = run->is_clustered && run->calm_ms < ALERT_SETTLE_MS;

    return (!str_is_null(run->answer->error) && !may_be_failover) ||
           run->now_ms - pace->troubled_at_ms >= ALERT_PATIENCE_MS;
}

static bool decide_has_changed(const struct alert *stored,
                               const struct alert_decision *next)
{
    for (int32_t i = 0; i < MIN(stored->rows_count, next->rows_count); i++) {
        const struct alert_row *a = &stored->rows[i];
        const struct alert_row *b = &next->rows[i];

        if (!str_eq(a->labels, b->labels) || !str_eq(a->error, b->error) ||
            alert_value_bits(a->value) != alert_value_bits(b->value) ||
            a->state != b->state) {
            return true;
        }
    }
    return stored->rows_count != next->rows_count;
}

/* A slow query rests for as long as it has run. */
static int64_t decide_due_ms(const struct alert_run *run, int64_t every_ms)
{
    int64_t rest_ms = run->took_ms > ALERT_SLOW_MS ? run->took_ms : 0;

    return ((run->now_ms + rest_ms) / every_ms + 1) * every_ms;
}

void alert_decide(const struct alert *stored, const struct alert_run *run,
                  struct alert_pace *pace, struct alert_decision *out)
{
    const struct alert_answer *answer = run->answer;
    const struct alert_row *failure =
        alert_decide_failure(stored->rows, stored->rows_count);
    bool is_troubled = decide_is_troubled(answer);

    *pace = (struct alert_pace){
        .due_ms = decide_due_ms(run, stored->rule.every_ms),
        .is_slow = run->took_ms > ALERT_SLOW_MS,
        .is_troubled = is_troubled,
        .troubled_at_ms =
            pace->is_troubled ? pace->troubled_at_ms : run->now_ms};
    out->rows_count = 0;
    decide_rows(stored, run, out);
    if (is_troubled && (failure != NULL || decide_reports(run, pace))) {
        out->rows[out->rows_count++] = (struct alert_row){
            .labels = STR_LIT("{}"),
            .value = (double)NAN,
            .state = ALERT_FAILED,
            .since_ms = failure == NULL ? run->wall_ms : failure->since_ms,
            .error = str_is_null(answer->error) ? STR_LIT(DECIDE_PARTIAL)
                                                : answer->error};
    } else if (is_troubled) {
        pace->due_ms = MIN(pace->due_ms, decide_due_ms(run, ALERT_RETRY_MS));
    }
    qsort(out->rows, (size_t)out->rows_count, sizeof(out->rows[0]),
          alert_row_compare);
    out->has_changed = decide_has_changed(stored, out);
}
