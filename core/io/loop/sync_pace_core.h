/* sync_pace_core.h - decides whether a loop may wait for a sync itself.
 *
 * That pays only while syncs are frequent and quick. After a slow sync in
 * place, the loop uses threads for a hundred times as long, and at most for a
 * minute.
 *
 * Pure. Times are monotonic. */
#ifndef LOOP_SYNC_PACE_CORE_H
#define LOOP_SYNC_PACE_CORE_H

#include "base/base.h"

enum {
    SYNC_PACE_STREAK = 32,     /* so many syncs must follow each other, */
    SYNC_PACE_GAP_US = 100000, /* without a pause of this length, */
    SYNC_PACE_QUICK_US = 1000, /* and take less than this on average */
    SYNC_PACE_SLOW_US = 10000, /* a sync in place that stalls the loop */
    SYNC_PACE_BAR_US_MAX = 60000000,
};

/* Zero is valid. */
struct sync_pace {
    int32_t streak;
    int64_t average_us;
    int64_t last_us; /* when the last sync ended */
    int64_t barred_until_us;
};

/* A sync has ended now. */
void sync_pace_note(struct sync_pace *pace, int64_t took_us, bool was_in_place,
                    int64_t now_us);
bool sync_pace_allows(const struct sync_pace *pace, int64_t now_us);

#endif
