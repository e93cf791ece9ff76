/* lag_watch_core.h - decides from the rounds whether the history has a problem.
 *
 * A restart, an election or a broker that is going down fails a few rounds, and
 * must not raise a problem. Without a majority, other problems say more. */
#ifndef LAG_HISTORY_LAG_WATCH_CORE_H
#define LAG_HISTORY_LAG_WATCH_CORE_H

#include "server/health/lag_report.h"
#include "server/lag_history/lag_db.h"

/* How a round has ended. */
struct lag_outcome {
    int64_t now_ms; /* monotonic */
    bool has_majority;
    enum err err;
    const char *why;
    int64_t missed; /* samples just before this one */
    struct lag_cut cut;
};

/* Set the first two fields, and zero the rest. */
struct lag_watch {
    int64_t keep_ms;
    int64_t bytes_max;
    struct lag_report report; /* out */
    int bad_rounds;           /* private, like the next: in a row */
    int64_t bad_since_ms;
};

/* Updates the report after a round. */
void lag_watch_note(struct lag_watch *watch, const struct lag_outcome *outcome);

#endif
