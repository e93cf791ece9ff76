/* sync_pace_core.c - see sync_pace_core.h. */
#include "io/loop/sync_pace_core.h"

enum { SYNC_PACE_WEIGHT = 16, SYNC_PACE_BAR_TIMES = 100 };

void sync_pace_note(struct sync_pace *pace, int64_t took_us, bool was_in_place,
                    int64_t now_us)
{
    pace->streak = now_us - pace->last_us < SYNC_PACE_GAP_US
                       ? MIN(pace->streak + 1, (int32_t)SYNC_PACE_STREAK)
                       : 1;
    pace->last_us = now_us;
    pace->average_us += (took_us - pace->average_us) / SYNC_PACE_WEIGHT;
    if (was_in_place && took_us >= SYNC_PACE_SLOW_US) {
        pace->barred_until_us = now_us + MIN(took_us * SYNC_PACE_BAR_TIMES,
                                             (int64_t)SYNC_PACE_BAR_US_MAX);
    }
}

bool sync_pace_allows(const struct sync_pace *pace, int64_t now_us)
{
    return pace->streak == SYNC_PACE_STREAK &&
           pace->average_us < SYNC_PACE_QUICK_US &&
           now_us - pace->last_us < SYNC_PACE_GAP_US &&
           now_us >= pace->barred_until_us;
}
