/* worker_clock.c - moves the clock, and paces the partitions by it.
 *
 * Entries are due only when the slowest partition reaches their time. So a
 * backlog could fill the memory with entries that an even reading would have
 * deleted long ago. Two rules prevent that:
 * - When a fetch has added much state, its rest is dropped and timers run.
 * - Above half of the memory, each backlog waits for the slowest partition. */
#include "tools/pipeline/worker_private.h"

#include "tools/cli/input.h"

#include <time.h>

enum { WORKER_GROWTH_SHARE = 8 }; /* of the memory, between runs of timers */

/* Timers distrust a large jump ahead, as retention does. CLOCK_BOOTTIME runs on
 * while a machine sleeps, so waking up is not a jump. */
static int64_t worker_wall_ms(struct worker *worker)
{
    int64_t wall_ms = input_now_ms();
    struct timespec up;
    int64_t up_ms;

    (void)clock_gettime(CLOCK_BOOTTIME, &up);
    up_ms = up.tv_sec * INT64_C(1000) + up.tv_nsec / 1000000;
    if (worker->wall.trusted_ms == 0) {
        wall_core_init(&worker->wall, 0, wall_ms, up_ms);
    }
    return wall_core_look(&worker->wall, wall_ms, up_ms);
}

int64_t worker_next_due_ms(const struct worker *worker)
{
    struct store_entry entry;

    return store_first_due(worker->state.store, &entry) ? entry.due_ms
                                                        : STORE_NEVER;
}

int64_t worker_clock_advance(struct worker *worker)
{
    int64_t wall_ms = worker_wall_ms(worker);
    int64_t now_ms = client_now_ms();

    for (int32_t i = 0; i < worker->source.partition_count; i++) {
        const struct receiver_partition *part = &worker->source.partitions[i];
        struct clock_partition *clock = &worker->clock[i];

        clock->is_at_end =
            part->asked_ms != 0 && part->position >= part->high_watermark;
        clock->end = part->high_watermark;
        clock->asked_ms = wall_ms - (now_ms - part->asked_ms);
    }
    return clock_advance(worker->clock, worker->source.partition_count,
                         wall_ms);
}

int worker_clock_pace(struct worker *worker)
{
    int32_t count = worker->source.partition_count;
    int64_t due_ms = worker_next_due_ms(worker);
    size_t state_bytes = store_bytes(worker->state.store);
    size_t lookups_bytes = worker_tables_bytes(worker) - state_bytes;
    size_t room_bytes =
        worker->memory_bytes - MIN(worker->memory_bytes, lookups_bytes);
    bool is_tight = due_ms != STORE_NEVER && state_bytes > room_bytes / 2;
    const struct clock_partition *slowest =
        &worker->clock[clock_find_slowest(worker->clock, count)];
    int64_t wall_ms = worker_wall_ms(worker);
    size_t waiting = 0;

    for (int32_t i = 0; i < count; i++) {
        struct receiver_partition *part = &worker->source.partitions[i];
        /* A partition with a future timestamp never waits, because it would not
         * be the slowest until that time has come. */
        bool waits = is_tight && &worker->clock[i] != slowest &&
                     part->position < part->stable_end &&
                     worker->clock[i].newest_ms < wall_ms;

        part->end = waits ? part->position : RECEIVER_NO_END;
        waiting += waits;
    }
    worker->state_bytes_mark =
        state_bytes + room_bytes / WORKER_GROWTH_SHARE / (waiting + 1);
    return waiting > 0 ? CLOCK_WAIT_MS_MIN : clock_wait_ms(due_ms, wall_ms);
}
