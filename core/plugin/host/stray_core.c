/* stray_core.c - see stray_core.h. */
#include "plugin/host/stray_core.h"

enum { STRAY_STEP_RECORDS = 100, STRAY_JUMP_MS = 1000 };

/* A stray timestamp is ahead of over a quarter of the next 100 records, or of
 * the next 200, and so on. Their minimum would not do: one device with a slow
 * clock could hold it for ever. */
static bool stray_is_ahead(const int64_t *times, size_t followers)
{
    size_t older = 0;

    for (size_t i = 1; i <= followers;) {
        size_t end = MIN(i + STRAY_STEP_RECORDS - 1, followers);

        for (; i <= end; i++) {
            /* As unsigned, a missing timestamp is not older. */
            older += (uint64_t)times[i] < (uint64_t)times[0];
        }
        if (older > end / 4) {
            return true;
        }
    }
    return false;
}

bool stray_is_new_time(int64_t newest_ms, const int64_t *times, size_t count)
{
    size_t followers;

    if (times[0] < 0 || times[0] <= newest_ms) {
        return false;
    }
    /* Only a jump is worth the look at many records. */
    followers = newest_ms < times[0] - STRAY_JUMP_MS ? STRAY_LOOKAHEAD
                                                     : STRAY_STEP_RECORDS;
    return !stray_is_ahead(times, MIN(followers, count - 1));
}
