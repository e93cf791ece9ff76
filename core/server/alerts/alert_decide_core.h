/* alert_decide_core.h - decides what one run of a query makes of the stored
 * rows of its alert, and when the next run is due. Pure.
 *
 *   absent --seen--> pending --seen after `after`--> firing
 *      ^---------- missing in a whole answer ----------'
 *
 * A failure is a row beside these, and leaves them as they are. */
#ifndef ALERTS_ALERT_DECIDE_CORE_H
#define ALERTS_ALERT_DECIDE_CORE_H

#include "server/alerts/alert_answer_core.h"

enum {
    /* After a change of brokers, older rows may be missing so long ... */
    ALERT_SETTLE_MS = 10000,
    ALERT_SETTLE_RATES_MS = 90000, /* ... or so long, if they need rates */
    /* Trouble that a failover may cause is reported only after this time. */
    ALERT_PATIENCE_MS = 15000,
    ALERT_RETRY_MS = 3000, /* until then */
    ALERT_SLOW_MS = 2000,  /* a longer query must not delay the others */
};

/* The controller's memory of an alert. Zero: it is due. Monotonic times. */
struct alert_pace {
    int64_t due_ms;
    bool is_slow;
    bool is_troubled; /* the last answer was an error, or partial */
    int64_t troubled_at_ms;
};

struct alert_run {
    const struct alert_answer *answer;
    int64_t wall_ms; /* when it began */
    int64_t took_ms;
    int64_t now_ms; /* monotonic */
    /* From the last change of the controller, of a broker or of leaders to the
     * begin of the run. 0 while a live broker cannot be reached. */
    int64_t calm_ms;
    bool is_clustered;
};

struct alert_decision {
    struct alert_row rows[ALERT_ROWS_MAX + 2]; /* sorted; texts are borrowed */
    int32_t rows_count;
    bool has_changed; /* they differ from the stored rows */
};

/* Also updates the pace. Alerts with the same `every` become due together. */
void alert_decide(const struct alert *stored, const struct alert_run *run,
                  struct alert_pace *pace, struct alert_decision *out);
/* The stored failure; NULL: there is none. */
const struct alert_row *alert_decide_failure(const struct alert_row *rows,
                                             int32_t count);

#endif
