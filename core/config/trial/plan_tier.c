/* plan_tier.c - the effects of a plan on tiered topics. A plan never reads the
 * store: the metadata describes its objects. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_private.h"

enum { TIER_TRIAL_RECORDS_MIN = 100 }; /* a trial with fewer gets a warning */

void plan_tier_check(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena)
{
    const struct topic *topic = topics_find(&look->state.topics, item->name);
    struct topic_tiering tiering = {
        .level = TIER_LEVEL,
        .has_store = plan_running_value(look, "tier.folder").len > 0 ||
                     plan_running_value(look, "tier.url").len > 0};
    struct config_changes changes;
    struct topic_settings after;
    struct why why;

    if (look->asker == NULL || item->resource != RESOURCE_TOPIC ||
        (item->kind != PLAN_CREATE && item->kind != PLAN_CONFIGS) ||
        (topic != NULL && topic->settings.is_tiered)) {
        return;
    }
    changes = config_changes_of(&look->state.topics, item, 1);
    after = config_changes_apply(&changes, item->name);
    config_changes_fini(&changes);
    if (topic_settings_check_tiering(&after, tiering, &why)) {
        item->part = "config";
        plan_item_refuse(item, arena_printf(arena, "%s", why.text));
    }
}

void plan_tier_warn(const struct look_topic *used, struct plan_item *item,
                    struct arena *arena)
{
    int64_t skipped = 0;

    for (int32_t i = 0; used != NULL && i < used->topic->partitions_count;
         i++) {
        skipped += used->partitions[i].local_start - used->partitions[i].start;
    }
    if (skipped > 0 && plan_look_count_records(used) < TIER_TRIAL_RECORDS_MIN) {
        plan_warn(arena, item,
                  arena_printf(arena,
                               "the trial skips %lld records of %s that only "
                               "the store has, and the disks have %lld: plan "
                               "again after new records have arrived",
                               (long long)skipped, used->topic->name.ptr,
                               (long long)plan_look_count_records(used)));
    }
}

/* The bytes of the objects that begin in [from, to). */
static int64_t tier_sum_bytes(const struct tier_partition *tier, int64_t from,
                              int64_t to)
{
    const struct tier_object *object;
    int64_t bytes = 0;

    for (int32_t i = tier_partition_seek(tier, from);
         (object = tier_partition_at(tier, i)) != NULL &&
         object->first_offset < to;
         i++) {
        bytes += object->first_offset >= from ? object->bytes : 0;
    }
    return bytes;
}

int64_t plan_tier_bytes(const struct topic_partition *p)
{
    return p->tier == NULL ? 0 : tier_sum_bytes(p->tier, 0, p->start.offset);
}

struct peek_segments plan_tier_segments(const struct tier_partition *tier,
                                        const struct peek_segments *local,
                                        struct arena *arena)
{
    struct peek_segments all = {
        .items = arena_array(arena, (size_t)tier->objects.count + local->count,
                             sizeof(struct retain_segment))};

    for (int32_t i = 0; i < tier->objects.count; i++) {
        const struct tier_object *object = tier_partition_at(tier, i);

        all.items[all.count++] = (struct retain_segment){
            (uint64_t)object->bytes, object->end_offset, object->newest_at_ms};
    }
    for (uint32_t i = 0; i < local->count; i++) {
        struct retain_segment segment = local->items[i];

        if (segment.end_offset > tier->tiered_end || i + 1 == local->count) {
            segment.bytes -=
                MIN(segment.bytes,
                    (uint64_t)tier_sum_bytes(tier, local->bases[i], INT64_MAX));
            all.items[all.count++] = segment;
        }
    }
    return all;
}
