/* log_tier_retain.c - the two retentions of a tiered log. Neither deletes: they
 * note how far the log's start and the local start should rise. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "storage/log/log_txn.h"
#include "storage/log/log_space.h"
#include "storage/log/retain_core.h"
#include "storage/log/log_tier.h"

enum {
    LOG_RETAIN_OBJECTS = 1024, /* that one round may find expired */
    /* A full disk seldom closes a smaller or younger segment, since the number
     * of objects is limited. */
    LOG_ROOM_ROLL_BYTES_MIN = 1 << 20,
    LOG_ROOM_ROLL_AGE_MS_MIN = 1000,
};

static struct retain_segment log_describe_segment(struct log *log, uint32_t at,
                                                  int64_t wall_ms)
{
    return (struct retain_segment){.bytes = segment_bytes(log->segments[at]),
                                   .end_offset = log_segment_end(log, at),
                                   .max_timestamp =
                                       log_retain_time(log, at, wall_ms)};
}

/* Lists the oldest objects, and then the local bytes above all objects, so that
 * no record counts twice. Returns the count. */
static uint32_t log_describe_tiers(struct log *log, int64_t wall_ms,
                                   struct retain_segment *list)
{
    int64_t tiered_end = log_tiered_end(log);
    struct log_objects objects = {
        .items = mem_alloc(LOG_RETAIN_OBJECTS * sizeof(struct log_object)),
        .capacity = LOG_RETAIN_OBJECTS};
    uint32_t count = 0;

    log_list_objects(log, &objects);
    for (; count < objects.count; count++) {
        const struct log_object *object = &objects.items[count];

        list[count] = (struct retain_segment){
            (uint64_t)object->bytes, object->end_offset, object->newest_at_ms};
        objects.all_bytes -= object->bytes;
    }
    mem_free(objects.items);
    /* Unlisted objects, or some that this replica has yet to hear of, end the
     * round: they are never safe to delete. */
    if (objects.all_bytes > 0 ||
        (count > 0 && log_local_start(log) > tiered_end)) {
        list[count++] =
            (struct retain_segment){(uint64_t)objects.all_bytes, INT64_MAX, 0};
    }
    for (uint32_t at = 0; at < log->segment_count; at++) {
        bool is_stored = log_segment_end(log, at) <= tiered_end;

        if (!is_stored || at + 1 == log->segment_count) {
            list[count] = log_describe_segment(log, at, wall_ms);
            list[count++].bytes =
                is_stored
                    ? 0
                    : log_untiered_bytes(log, log->segments[at], tiered_end);
        }
    }
    return count;
}

/* A roll makes an object, so it happens at most once in config.roll_pause_ms.
 */
static bool log_roll_for_upload(struct log *log)
{
    int64_t now_ms = env_now_ms(log->env);
    struct why why;

    if (now_ms < log->may_roll_at_ms || log_roll(log, &why)) {
        return false;
    }
    log->may_roll_at_ms = now_ms + log->config.roll_pause_ms;
    return true;
}

static bool log_roll_for_room(struct log *log)
{
    const struct segment *active = log_active(log);
    struct why why;

    if (segment_bytes(active) >= LOG_ROOM_ROLL_BYTES_MIN &&
        env_wall_ms(log->env) - active->created_ms >=
            LOG_ROOM_ROLL_AGE_MS_MIN) {
        return !log_roll(log, &why);
    }
    return segment_bytes(active) > 0 && log_roll_for_upload(log);
}

/* Gives up at least the oldest segment, and closes it if it is the active one.
 * The local start rises only to the end of an object, and a former leader's
 * objects end elsewhere than this log's segments. */
static void log_make_room(struct log *log, int64_t safe_end)
{
    struct log_object object;

    if (safe_end == log->seen_safe_end && safe_end < log_active(log)->base) {
        log->stalled_end = safe_end;
    }
    log->seen_safe_end = safe_end;
    log_space_hurry(log);
    if (log->segment_count == 1 && !log_roll_for_room(log)) {
        return;
    }
    log->local_expired_end =
        MAX(log->local_expired_end, log_segment_end(log, 0));
    if (log_find_object(log, log->local_expired_end - 1, &object)) {
        log->local_expired_end = object.end_offset;
    }
}

static int64_t log_retain_local(struct log *log, struct retain_limits limits,
                                int64_t wall_ms, struct retain_segment *list)
{
    uint32_t all = log->segment_count;
    int64_t next_ms;
    uint32_t count;

    limits.retention_ms = log->config.local_retention_ms;
    limits.retention_bytes = log->config.local_retention_bytes;
    limits.start_offset = log_local_start(log);
    limits.retain = true;
    for (uint32_t at = 0; at < all; at++) {
        list[at] = log_describe_segment(log, at, wall_ms);
    }
    count = retain_count(list, all, &limits, wall_ms, &next_ms);
    if (count == all && !log_roll_for_upload(log)) {
        count--;
        next_ms = RETAIN_UNSAFE_MS;
    }
    if (all > 1 || list[0].bytes > 0) {
        /* Other logs may fill the disk while this one is idle. */
        next_ms = MIN(next_ms, log->config.roll_pause_ms);
    }
    log->local_expired_end = count == 0 ? 0 : list[count - 1].end_offset;
    return next_ms;
}

int64_t log_retain_tiers(struct log *log, int64_t wall_ms, bool needs_room)
{
    struct retain_limits limits = {
        .retention_ms = log->config.retention_ms,
        .retention_bytes = log->config.retention_bytes,
        .safe_end = MIN(log_stable_end(log), log_flushed_end(log)),
        .retain = log->config.retain};
    struct retain_segment *list;
    int64_t next_ms;
    uint32_t count;

    if (log_tiered_end(log) < 0 || log->state != LOG_OPEN || log->broken) {
        return INT64_MAX;
    }
    if (log_repair_holds_segments(log) || log_start_is_held(log)) {
        return RETAIN_UNSAFE_MS;
    }
    list = mem_alloc(((size_t)LOG_RETAIN_OBJECTS + 1 + log->segment_count) *
                     sizeof(*list));
    count = log_describe_tiers(log, wall_ms, list);
    log->expiry.excess_end = retain_excess_end(list, count, limits);
    count = retain_count(list, count, &limits, wall_ms, &next_ms);
    log->expired_end = count == 0 ? 0 : list[count - 1].end_offset;
    next_ms = MIN(next_ms, log_retain_local(log, limits, wall_ms, list));
    mem_free(list);
    if (needs_room) {
        log_make_room(log, limits.safe_end);
        next_ms = MIN(next_ms, (int64_t)RETAIN_UNSAFE_MS);
    }
    if (next_ms <= RETAIN_UNSAFE_MS && log_flushed_end(log) < log->end_offset) {
        log_flush(log); /* flush = "async" may never sync it otherwise */
    }
    return next_ms;
}

int64_t log_local_expired_end(const struct log *log)
{
    return log->local_expired_end;
}
