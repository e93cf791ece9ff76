/* plan_expiry.c - refuses a new or changed pipeline whose output would surely
 * have expired when it is written. In all other cases, the worker stops before
 * it writes such a record. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "base/units.h"
#include "config/plan/plan_private.h"

enum { EXPIRY_READ_BYTES = 1 << 20 }; /* to find a partition's next record */

static void expiry_list_source(struct look_expiry *expiry,
                               struct plan_item *item, struct str source)
{
    const struct pipeline *pipeline = item->pipeline.wanted->pipeline;
    struct expiry_check check = {
        .item = item,
        .reads = source,
        .stored = plan_look_find_stored(expiry->look, source),
        .pipeline = pipeline};

    for (; check.stored != NULL && check.target < pipeline->targets_count;
         check.target++) {
        struct retention kept =
            retention_after(expiry->changes, pipeline->targets[check.target]);

        check.retention_ms = kept.ms;
        if (kept.ms != RETENTION_FOR_EVER && !kept.has_append_times) {
            *ARRAY_PUSH_LEAN(expiry->arena, expiry->checks, expiry->count) =
                check;
        }
    }
}

void plan_expiry_list(struct look_expiry *expiry, struct plan_item *items,
                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct pipeline *pipeline =
            items[i].kind == PLAN_PIPELINE ? items[i].pipeline.wanted->pipeline
                                           : NULL;

        if (pipeline == NULL || pipeline->is_paused) {
            continue;
        }
        for (int32_t s = 0; s < pipeline->sources_count; s++) {
            expiry_list_source(expiry, &items[i], pipeline->sources[s]);
        }
    }
}

/* peek's each */
static bool expiry_take_time(void *arg, const struct batch_header *batch,
                             const struct record *record)
{
    int64_t *oldest_ms = arg;
    int64_t ms = record_timestamp(batch, record);

    if (ms >= 0) {
        *oldest_ms = MIN(*oldest_ms, ms);
    }
    return ms < 0;
}

/* The age of the oldest record at the reader's offsets; 0: there is none. */
static int64_t expiry_find_age(const struct look_expiry *expiry,
                               const struct expiry_check *check)
{
    const struct plan_look *look = expiry->look;
    struct str group = arena_printf(expiry->arena, PIPELINE_ID_PREFIX "%.*s",
                                    STR_ARG(check->pipeline->name));
    bool starts_at_end = check->pipeline->starts_at_end;
    int64_t oldest_ms = look->now_ms;

    for (int32_t i = 0; i < check->stored->partitions_count; i++) {
        const struct look_partition *p = &check->used->partitions[i];
        const struct offset *done =
            state_find_offset(&look->state, group, check->reads, i);
        struct arena arena = {0};
        struct peek peek = {
            .folder = plan_look_folder(look, check->stored, i, &arena),
            .from = done != NULL    ? MAX(done->offset, p->start)
                    : starts_at_end ? p->end
                                    : p->start,
            .to = p->stable_end,
            .bytes_max = EXPIRY_READ_BYTES,
            .skips_aborted = true,
            .each = expiry_take_time,
            .arg = &oldest_ms};
        const struct tier_object *object =
            peek.from < p->local_start
                ? tier_partition_find(check->stored->partitions[i].tier,
                                      peek.from)
                : NULL;

        if (object != NULL) {
            oldest_ms = MIN(oldest_ms, object->oldest_at_ms >= 0
                                           ? object->oldest_at_ms
                                           : object->newest_at_ms);
        } else if (peek.from < peek.to) { /* unreadable records do not count */
            (void)!peek_records(p->nearest, &peek, NULL);
        }
        arena_reset(&arena);
    }
    return look->now_ms - oldest_ms;
}

static void expiry_check_output(const struct look_expiry *expiry,
                                const struct expiry_check *check,
                                struct arena *arena)
{
    const struct plan_run *run = check->item->pipeline.run;
    int64_t emitted = run == NULL ? 0 : run->emitted[check->target];
    int64_t age_ms;

    if (check->item->kind != PLAN_PIPELINE ||
        (emitted > 0 ? !run->keeps_times[check->target]
                     : !str_is_null(check->pipeline->processor.plugin))) {
        return;
    }
    age_ms = expiry_find_age(expiry, check);
    if (age_ms <= check->retention_ms) {
        return;
    }
    plan_item_refuse(
        check->item,
        arena_printf(
            arena,
            "its output keeps the timestamps of its source, which are up to %s "
            "old, but %.*s keeps records for %s, so retention would delete it "
            "at "
            "once: give that topic a higher retention.ms, or "
            "message.timestamp.type = \"LogAppendTime\"",
            units_duration_about(arena, age_ms),
            STR_ARG(check->pipeline->targets[check->target]),
            units_duration_readable(arena, check->retention_ms)));
}

void plan_expiry_warn(struct look_expiry *expiry, struct arena *arena)
{
    for (size_t i = 0; i < expiry->count; i++) {
        expiry_check_output(expiry, &expiry->checks[i], arena);
    }
}
