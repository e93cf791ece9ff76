/* lag_watch_core.c - see lag_watch_core.h. */
#include "server/lag_history/lag_watch_core.h"

enum {
    WATCH_ROUNDS = 2,      /* in a row: a gap */
    WATCH_SLOW_ROUNDS = 3, /* the first one may follow a failure or a stall */
    WATCH_PASSING_MS = 30000, /* a child fails so long while a broker is lost */
};

static enum history_fault watch_name_fault(const struct lag_outcome *outcome)
{
    switch (outcome->err) {
    case ERR_NONE:
        return outcome->missed >= WATCH_ROUNDS ? HISTORY_IS_SLOW
                                               : HISTORY_IS_WELL;
    case ERR_TOO_LARGE:
        return HISTORY_LACKS_ROOM;
    case ERR_TIMEOUT:
    case ERR_CLOSED:
        return HISTORY_CANNOT_READ;
    default:
        return HISTORY_CANNOT_WRITE;
    }
}

/* A full file loses a chain, at most an eighth of its samples, at a time. So
 * the limit still bites if the last loss is younger than half of the rest. */
static void watch_note_cut(struct lag_watch *watch, const struct lag_cut *cut)
{
    bool is_short =
        cut->kept_ms < watch->keep_ms && cut->bytes_max >= watch->bytes_max;

    watch->report.kept_ms = cut->kept_ms;
    watch->report.short_until_ms =
        is_short ? cut->at_ms + MAX(cut->kept_ms / 2, (int64_t)WATCH_PASSING_MS)
                 : 0;
}

void lag_watch_note(struct lag_watch *watch, const struct lag_outcome *outcome)
{
    enum history_fault fault =
        outcome->has_majority ? watch_name_fault(outcome) : HISTORY_IS_WELL;
    bool may_pass = fault == HISTORY_CANNOT_READ || fault == HISTORY_IS_SLOW;

    if (watch->bad_rounds == 0) {
        watch->bad_since_ms = outcome->now_ms;
    }
    watch->bad_rounds = fault == HISTORY_IS_WELL ? 0
                                                 : MIN(watch->bad_rounds + 1,
                                                       (int)WATCH_SLOW_ROUNDS);
    if (watch->bad_rounds <
            (fault == HISTORY_IS_SLOW ? WATCH_SLOW_ROUNDS : WATCH_ROUNDS) ||
        (may_pass &&
         outcome->now_ms - watch->bad_since_ms < WATCH_PASSING_MS)) {
        fault = HISTORY_IS_WELL;
    }
    watch->report.fault = fault;
    (void)why_set(&watch->report.why, ERR_INVALID, "%s",
                  outcome->err ? outcome->why
                               : "a sample takes longer than history.every");
    watch_note_cut(watch, &outcome->cut);
}
