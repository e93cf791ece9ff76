/* clock_core.c - see clock_core.h. */
#include "tools/pipeline/clock_core.h"

#include "plugin/host/stray_core.h"

enum {
    CLOCK_OLD_MS = 60000,
    CLOCK_QUIET_MS = 2000,
    /* Old records begin a new import only after this long a quiet time.
     * Otherwise a trickle could keep idle partitions from ever being quiet. */
    CLOCK_IMPORT_GAP_MS = 8000,
    CLOCK_NO_TIMESTAMP = -1
};

bool clock_is_old(int64_t time_ms, int64_t wall_ms)
{
    return time_ms < wall_ms - CLOCK_OLD_MS;
}

static bool clock_finds_timestamp(const int64_t *times, size_t count)
{
    for (size_t i = 0; i < MIN(count, (size_t)STRAY_LOOKAHEAD); i++) {
        if (times[i] >= 0) {
            return true;
        }
    }
    return false;
}

/* A record that arrives within `grace` of its timestamp is at most that much
 * older than any record before it. So the clock may follow each timestamp that
 * is not a stray one. A stray record is taken at once. */
void clock_judge_next(struct clock_partition *part, const int64_t *times,
                      size_t count, bool is_ordered, int64_t wall_ms)
{
    /* No record follows that could show a stray timestamp in an import. */
    bool is_unproven = count == 1 && wall_ms < part->quiet_at_ms &&
                       !clock_is_old(times[0], wall_ms);

    if (part->newest_ms == CLOCK_HELD && !clock_finds_timestamp(times, count)) {
        part->newest_ms = CLOCK_NO_TIMESTAMP;
    }
    part->next_ms =
        stray_is_new_time(part->newest_ms, times, is_ordered ? 1 : count)
            ? MAX(MIN(times[0], wall_ms), part->newest_ms)
            : part->newest_ms;
    if (!is_unproven) {
        part->newest_ms = part->next_ms;
    }
}

/* A confirmed time becomes safe once the worker has handled the records that
 * the partition had then. */
static void clock_move_safe(struct clock_partition *part, int64_t offset)
{
    const struct clock_progress *known = &part->writers;
    int64_t time_ms = known->pending_ms == 0
                          ? known->delivered_ms
                          : MIN(known->delivered_ms, known->pending_ms);

    if (offset >= part->end) {
        part->safe_ms = time_ms;
        part->awaited_ms = 0;
        return;
    }
    if (part->awaited_ms != 0 && offset >= part->awaited_end) {
        part->safe_ms = part->awaited_ms;
        part->awaited_ms = 0;
    }
    if (part->awaited_ms == 0) {
        part->awaited_ms = time_ms;
        part->awaited_end = part->end;
    }
    part->safe_ms = MIN(part->safe_ms, time_ms);
}

/* Keeps the partition from passing the earlier pipelines. */
static void clock_await_pipelines(struct clock_partition *part,
                                  const struct clock_writers *writers,
                                  int64_t sent_ms, int64_t offset)
{
    if (!writers->has_pipelines) {
        part->safe_ms = INT64_MAX;
        return;
    }
    /* An earlier fetch may lack the output that was confirmed. */
    if (sent_ms >= writers->latest.confirmed_ms) {
        part->writers = writers->latest;
    } else if (sent_ms >= writers->before.confirmed_ms) {
        part->writers = writers->before;
    }
    part->is_at_end &= part->writers.delivered_ms != 0;
    part->asked_ms =
        MIN(part->asked_ms, MAX(part->writers.delivered_ms, part->newest_ms));
    clock_move_safe(part, offset);
}

int64_t clock_complete_ms(const struct holdup *holdup, int64_t asked_ms)
{
    return holdup_is_refusal(holdup->cause)
               ? 0
               : asked_ms - MIN(holdup->behind_ms, asked_ms);
}

/* Adds the causes that only the worker sees to those of the leader. A leader
 * that has not answered the worker has not answered producers either. */
static struct holdup clock_judge_holdup(struct clock_partition *part,
                                        const struct clock_writers *writers,
                                        const struct clock_fetch *fetch)
{
    struct holdup holdup = fetch->holdup;

    /* An error of the store is an answer, although it has no time. */
    part->silent_ms =
        holdup.cause == HOLDUP_STORE ? 0 : part->silent_ms + fetch->waited_ms;
    if (part->silent_ms >= HOLDUP_STALL_MS) {
        part->returns_ms = fetch->now_ms + HOLDUP_RETRY_MS;
    }
    if (fetch->sent_ms != part->sent_ms) {
        part->sent_ms = fetch->sent_ms;
        part->silent_ms = 0;
    }
    if (fetch->sent_ms < part->returns_ms) {
        holdup.cause = HOLDUP_NO_LEADER;
    } else if (fetch->sent_ms < writers->reconnected_ms) {
        holdup.cause = HOLDUP_NEW_LEADER;
    } else if (holdup.cause <= HOLDUP_UNCOMMITTED &&
               fetch->position >= fetch->stable_end &&
               fetch->position < fetch->high_watermark) {
        holdup.cause = HOLDUP_TRANSACTION;
    }
    return holdup;
}

void clock_note_fetch(struct clock_partition *part,
                      const struct clock_writers *writers,
                      const struct clock_fetch *fetch)
{
    struct holdup holdup = writers->are_awaited
                               ? clock_judge_holdup(part, writers, fetch)
                               : (struct holdup){0};
    bool is_refused = holdup_is_refusal(holdup.cause);

    part->cause = holdup.cause;
    /* A barrier does not count, because it ends only if the worker reads on. */
    part->is_held_up =
        is_refused || holdup.cause == HOLDUP_STORE ||
        (holdup.cause == HOLDUP_MIRROR && holdup.behind_ms >= HOLDUP_STALL_MS);
    part->end = fetch->high_watermark;
    part->is_at_end = !is_refused && fetch->sent_ms != 0 &&
                      fetch->position >= fetch->high_watermark;
    /* Delayed records keep their order, so their timestamps still count. */
    part->asked_ms =
        MIN(fetch->asked_ms,
            MAX(clock_complete_ms(&holdup, fetch->asked_ms), part->newest_ms));
    /* One producer's retries say nothing about those of the others. */
    if (is_refused || (fetch->offset >= holdup.retried_from &&
                       fetch->offset < holdup.retried_end)) {
        part->safe_ms = CLOCK_HELD;
    } else {
        clock_await_pipelines(part, writers, fetch->sent_ms, fetch->offset);
    }
}

int64_t clock_find_safe(const struct clock_partition *partitions, int32_t count)
{
    int64_t time_ms = INT64_MAX;

    for (int32_t i = 0; i < count; i++) {
        time_ms = MIN(time_ms, partitions[i].safe_ms);
    }
    return time_ms;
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
    int64_t time_ms = part->asked_ms;

    if (part->newest_ms == CLOCK_NO_TIMESTAMP) {
        return time_ms;
    }
    if (!clock_is_quiet(part)) {
        return part->newest_ms;
    }
    if (part->writers.pending_ms != 0) {
        time_ms = MIN(time_ms, MAX(part->writers.pending_ms, part->newest_ms));
    }
    return part->has_next ? MIN(part->next_ms, time_ms) : time_ms;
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
        had_old |= wall_ms < partitions[i].quiet_at_ms + CLOCK_IMPORT_GAP_MS;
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
        if (!partitions[i].has_next &&
            (partitions[i].is_held_up || !clock_is_quiet(&partitions[i]))) {
            time_ms = MIN(time_ms, clock_time_of(&partitions[i]));
        }
    }
    return time_ms;
}

/* Which of two refusals explains more. A partition without a leader keeps the
 * others from being fetched for a while, but it has been silent for longest. */
static bool clock_is_worse(const struct clock_partition *a,
                           const struct clock_partition *b)
{
    return a->silent_ms >= HOLDUP_STALL_MS || b->silent_ms >= HOLDUP_STALL_MS
               ? a->sent_ms <= b->sent_ms
               : a->cause >= b->cause;
}

int32_t clock_find_holdup(const struct clock_partition *partitions,
                          int32_t count, int64_t due_ms)
{
    int32_t refusing = -1;
    int32_t delayed = -1;

    for (int32_t i = count; i-- > 0;) {
        const struct clock_partition *part = &partitions[i];

        if (holdup_is_refusal(part->cause)) {
            refusing =
                refusing < 0 || clock_is_worse(part, &partitions[refusing])
                    ? i
                    : refusing;
        } else if (part->cause != HOLDUP_NONE && !part->has_next &&
                   clock_time_of(part) < due_ms) {
            delayed = i;
        }
    }
    return refusing >= 0 ? refusing : delayed;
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
