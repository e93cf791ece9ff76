/* clock_core.c - see clock_core.h. */
#include "tools/pipeline/clock_core.h"

int64_t clock_time_ms(const struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms)
{
    int64_t time_ms = wall_ms;

    for (int32_t i = 0; i < count; i++) {
        const struct clock_partition *part = &partitions[i];

        time_ms =
            MIN(time_ms, part->is_at_end ? part->asked_ms : part->newest_ms);
    }
    return time_ms;
}

/* An entry that is long overdue shows that the clock is held, for example by an
 * open transaction. Short fetches would not help then. */
int clock_wait_ms(int64_t due_ms, int64_t wall_ms)
{
    if (due_ms < wall_ms - CLOCK_WAIT_MS_MAX ||
        due_ms > wall_ms + CLOCK_WAIT_MS_MAX) {
        return CLOCK_WAIT_MS_MAX;
    }
    return (int)MAX(due_ms - wall_ms, CLOCK_WAIT_MS_MIN);
}
