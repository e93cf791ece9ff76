/* lag_report.h - the state of `lag_history`, for problems_history.c.
 * server/lag_history writes it after each round. */
#ifndef PROBLEMS_LAG_REPORT_H
#define PROBLEMS_LAG_REPORT_H

#include "base/why.h"

/* Why samples are missing. */
enum history_fault {
    HISTORY_IS_WELL,
    HISTORY_LACKS_ROOM, /* one sample is too large for history.size */
    HISTORY_CANNOT_WRITE,
    HISTORY_CANNOT_READ,
    HISTORY_IS_SLOW,
};

struct lag_report {
    enum history_fault fault;
    struct why why;
    /* Until this wall time, history.size counts as cutting the history to
     * kept_ms. */
    int64_t short_until_ms;
    int64_t kept_ms;
};

#endif
