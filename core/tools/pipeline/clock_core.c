/* clock_core.c - see clock_core.h. */
#include "tools/pipeline/clock_core.h"

enum { CLOCK_OLD_MS = 60000, CLOCK_QUIET_MS = 2000, CLOCK_NO_TIMESTAMP = -1 };

/* A partition that is read to its end follows the wall time, or an idle
 * partition would keep all timers from running. So does a partition whose
 * records have no timestamps. */
static int64_t clock_time_of(const struct clock_partition *part)
{
    return (part->is_at_end && part->asked_ms >= part->quiet_at_ms) ||
                   part->newest_ms == CLOCK_NO_TIMESTAMP
               ? part->asked_ms
               : part->newest_ms;
}

int32_t clock_find_slowest(const struct clock_partition *partitions,
                           int32_t count)
{
    int32_t slowest = 0;

    for (int32_t i = 1; i < count; i++) {
        if (clock_time_of(&partitions[i]) <
            clock_time_of(&partitions[slowest])) {
            slowest = i;
        }
    }
    return slowest;
}

int64_t clock_advance(struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms)
{
    int64_t time_ms;

    for (int32_t i = 0; i < count; i++) {
        struct clock_partition *part = &partitions[i];

        if (part->newest_ms > part->seen_ms && part->end > part->seen_end) {
            part->seen_ms = part->newest_ms;
            part->seen_end = part->end;
            /* More old records may follow, as in an import. A jump to the wall
             * time would close their windows too early. */
            part->quiet_at_ms = part->newest_ms < wall_ms - CLOCK_OLD_MS
                                    ? wall_ms + CLOCK_QUIET_MS
                                    : 0;
        }
        /* The wall time may have gone back. */
        part->quiet_at_ms = MIN(part->quiet_at_ms, wall_ms + CLOCK_QUIET_MS);
    }
    time_ms = clock_time_of(&partitions[clock_find_slowest(partitions, count)]);
    /* A timestamp in the future must not make entries due early. */
    return MIN(time_ms, wall_ms);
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
