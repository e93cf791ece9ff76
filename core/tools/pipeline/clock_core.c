/* clock_core.c - see clock_core.h. */
#include "tools/pipeline/clock_core.h"

enum {
    CLOCK_OLD_MS = 60000,
    CLOCK_QUIET_MS = 2000,
    CLOCK_STEP_RECORDS = 100,
    CLOCK_JUMP_MS = 1000,
    CLOCK_NO_TIMESTAMP = -1
};

bool clock_is_old(int64_t time_ms, int64_t wall_ms)
{
    return time_ms < wall_ms - CLOCK_OLD_MS;
}

/* A stray timestamp is ahead of over a quarter of the next 100 records, or of
 * the next 200, and so on. Their minimum would not do: one device with a slow
 * clock could hold it for ever. */
static bool clock_is_stray(const int64_t *times, size_t followers)
{
    size_t older = 0;

    for (size_t i = 1; i <= followers;) {
        size_t end = MIN(i + CLOCK_STEP_RECORDS - 1, followers);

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

/* Whether the partition has reached the first of these timestamps. */
static bool clock_trusts(const struct clock_partition *part,
                         const int64_t *times, size_t count)
{
    size_t followers;

    if (times[0] < 0 || times[0] <= part->newest_ms) {
        return false;
    }
    /* Only a jump is worth the look at many records. */
    followers = part->newest_ms < times[0] - CLOCK_JUMP_MS ? CLOCK_LOOKAHEAD
                                                           : CLOCK_STEP_RECORDS;
    return !clock_is_stray(times, MIN(followers, count - 1));
}

/* A record that arrives within `grace` of its timestamp is at most that much
 * older than any record before it. So each timestamp that is not a stray one is
 * a safe time. A stray record is taken at once. */
void clock_judge_next(struct clock_partition *part, const int64_t *times,
                      size_t count, int64_t wall_ms)
{
    /* No record follows that could show a stray timestamp in an import. */
    bool is_unproven = count == 1 && wall_ms < part->quiet_at_ms &&
                       !clock_is_old(times[0], wall_ms);

    if (times[0] < 0) {
        part->newest_ms = MAX(part->newest_ms, CLOCK_NO_TIMESTAMP);
    }
    part->next_ms = clock_trusts(part, times, count)
                        ? MAX(MIN(times[0], wall_ms), part->newest_ms)
                        : part->newest_ms;
    if (!is_unproven) {
        part->newest_ms = part->next_ms;
    }
}

static bool clock_is_quiet(const struct clock_partition *part)
{
    return part->is_at_end &&
           part->asked_ms >= MAX(part->quiet_at_ms, part->grouped_until_ms);
}

/* A partition that is read to its end follows the wall time, or an idle
 * partition would keep all timers from running. So does a partition whose
 * records have no timestamps. */
static int64_t clock_time_of(const struct clock_partition *part)
{
    if (part->newest_ms == CLOCK_NO_TIMESTAMP) {
        return part->asked_ms;
    }
    if (!clock_is_quiet(part)) {
        return part->newest_ms;
    }
    return part->has_next ? MIN(part->next_ms, part->asked_ms) : part->asked_ms;
}

/* Returns whether it has got old records. More may follow, as in an import, and
 * a jump to the wall time would close their windows too early. */
static bool clock_note_arrivals(struct clock_partition *part, int64_t wall_ms)
{
    bool has_risen =
        part->newest_ms > part->seen_ms && part->end > part->seen_end;
    bool is_old = has_risen && part->newest_ms != CLOCK_NO_TIMESTAMP &&
                  clock_is_old(part->newest_ms, wall_ms);

    if (has_risen) {
        part->seen_ms = part->newest_ms;
        part->seen_end = part->end;
        part->quiet_at_ms = is_old ? wall_ms + CLOCK_QUIET_MS : 0;
    }
    /* The wall time may have gone back. */
    part->quiet_at_ms = MIN(part->quiet_at_ms, wall_ms + CLOCK_QUIET_MS);
    part->grouped_until_ms =
        MIN(part->grouped_until_ms, wall_ms + CLOCK_QUIET_MS);
    return is_old;
}

int64_t clock_advance(struct clock_partition *partitions, int32_t count,
                      int64_t wall_ms)
{
    /* A timestamp in the future must not make entries due early. */
    int64_t time_ms = wall_ms;
    bool had_old = false;
    bool has_old = false;

    for (int32_t i = 0; i < count; i++) {
        had_old |= wall_ms < partitions[i].quiet_at_ms;
        has_old |= clock_note_arrivals(&partitions[i], wall_ms);
    }
    for (int32_t i = 0; i < count; i++) {
        if (has_old && !had_old) {
            partitions[i].grouped_until_ms = wall_ms + CLOCK_QUIET_MS;
        }
        time_ms = MIN(time_ms, clock_time_of(&partitions[i]));
    }
    return time_ms;
}

int64_t clock_find_stall(const struct clock_partition *partitions,
                         int32_t count)
{
    int64_t time_ms = INT64_MAX;

    for (int32_t i = 0; i < count; i++) {
        if (!partitions[i].has_next && !clock_is_quiet(&partitions[i])) {
            time_ms = MIN(time_ms, clock_time_of(&partitions[i]));
        }
    }
    return time_ms;
}

bool clock_is_patient(struct clock_patience *patience, int64_t stall_ms,
                      int64_t next_ms, int64_t wall_ms)
{
    if (patience->since_ms == 0 || stall_ms >= patience->awaited_ms ||
        wall_ms < patience->since_ms) {
        *patience = next_ms > stall_ms
                        ? (struct clock_patience){next_ms, wall_ms}
                        : (struct clock_patience){0};
    }
    return patience->since_ms == 0 ||
           wall_ms - patience->since_ms < CLOCK_PATIENCE_MS;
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
