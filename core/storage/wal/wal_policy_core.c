/* wal_policy_core.c - counts overlaps, bytes and time. */
#include "storage/wal/wal_policy_core.h"

enum {
    WAL_WINDOW_MS = 1000,
    WAL_TINY_BYTES = 16 << 10,
    /* So many direct syncs at once turn the log on. A very slow disk would
     * never reach a number of appends in a second. */
    WAL_QUEUED_SYNCS = 8,
    WAL_GATHER_PARTS = 4,
    WAL_GATHER_US_MIN = 50, /* a thread cannot sleep for less */
    WAL_GATHER_US_MAX = 2500,
};

struct wal_limits wal_limits_default(void)
{
    return (struct wal_limits){.overlaps_min = 32,
                               .tiny_min = 500,
                               .log_bytes_max = 128 << 10,
                               .queue_bytes_max = 8 << 20,
                               .checkpoint_bytes = 32 << 20,
                               .grow_bytes = 256 << 10,
                               .block_bytes = 4096,
                               .barrier_jobs_min = 128,
                               .barrier_slow_ms = 1000,
                               .idle_ms = 5000,
                               .age_ms = 30000};
}

/* Counts an append, and returns the count of its window. */
static uint32_t wal_window_add(struct wal_window *window, int64_t now_ms)
{
    if (now_ms - window->since_ms >= WAL_WINDOW_MS) {
        *window = (struct wal_window){.since_ms = now_ms};
    }
    return ++window->count;
}

bool wal_policy_takes(struct wal_policy *policy, const struct wal_offer *offer)
{
    const struct wal_limits *limits = &policy->limits;

    if (offer->log_bytes > limits->log_bytes_max ||
        offer->now_ms < policy->paused_until_ms) {
        return false;
    }
    policy->is_on = policy->is_on || offer->overlaps >= WAL_QUEUED_SYNCS;
    if (!policy->is_on && (offer->overlaps > 0 || limits->overlaps_min == 0) &&
        wal_window_add(&policy->overlaps, offer->now_ms) >=
            limits->overlaps_min) {
        policy->overlaps.count = 0;
        policy->is_on = true;
    }
    if (offer->log_bytes > 0 && offer->log_bytes <= WAL_TINY_BYTES &&
        wal_window_add(&policy->tiny, offer->now_ms) == limits->tiny_min) {
        policy->tiny_until_ms = offer->now_ms + 2 * WAL_WINDOW_MS;
        policy->is_on = true;
    }
    return policy->is_on && offer->queue_bytes <= limits->queue_bytes_max &&
           policy->file_bytes < 2 * (uint64_t)limits->checkpoint_bytes;
}

void wal_policy_note(struct wal_policy *policy, size_t bytes, int64_t now_ms)
{
    if (policy->file_bytes == 0) {
        policy->file_since_ms = now_ms;
    }
    policy->file_bytes += bytes;
    policy->last_record_ms = now_ms;
}

static bool wal_policy_is_idle(const struct wal_policy *policy, int64_t now_ms)
{
    return now_ms - policy->last_record_ms >= policy->limits.idle_ms;
}

bool wal_policy_wants_checkpoint(const struct wal_policy *policy,
                                 int64_t now_ms)
{
    return wal_policy_is_idle(policy, now_ms) ||
           policy->file_bytes >= policy->limits.checkpoint_bytes ||
           (policy->file_bytes > 0 &&
            now_ms - policy->file_since_ms >= policy->limits.age_ms);
}

void wal_policy_checkpoint(struct wal_policy *policy, uint32_t logs,
                           size_t queue_bytes, int64_t now_ms)
{
    if ((logs < 2 && now_ms >= policy->tiny_until_ms) ||
        wal_policy_is_idle(policy, now_ms)) {
        policy->is_on = false;
    }
    policy->file_bytes = queue_bytes;
    policy->file_since_ms = now_ms;
}

void wal_policy_pause(struct wal_policy *policy, int64_t now_ms)
{
    policy->is_on = false;
    policy->paused_until_ms = now_ms + policy->limits.idle_ms;
}

int64_t wal_policy_gather_us(int64_t write_us)
{
    int64_t us = MIN(write_us / WAL_GATHER_PARTS, (int64_t)WAL_GATHER_US_MAX);

    return us < WAL_GATHER_US_MIN ? 0 : us;
}
