/* reconcile_held.c - keeps a start or SIGHUP from releasing expired records.
 *
 * It reads no log. So each unfinished record counts as expired, and so does
 * each partition whose end this broker does not know. */
#include "config/apply/reconcile_private.h"

#include "cluster/replica/replicas.h"
#include "config/plan/plan_release_core.h"

static bool reconcile_may_hold(const struct reconcile_options *options,
                               const struct plan_release *release,
                               int32_t partition)
{
    struct replica *replica =
        replicas_find(options->replicas, release->reader.source->id, partition);
    int64_t start = 0;
    int64_t end = INT64_MAX;

    if (replica != NULL && replica_leads(replica) &&
        replica_is_settled(replica)) {
        start = replica_start_offset(replica);
        end = replica_records_end(replica, replica_high_watermark(replica));
    }
    return plan_release_count(controller_state(options->controller), release,
                              partition, start, end) > 0;
}

void reconcile_guard_held(void *arg, struct plan_item *items, size_t count,
                          struct arena *arena)
{
    const struct reconcile_options *options = arg;
    struct plan_releases all = plan_releases_list(
        controller_state(options->controller), items, count, arena);

    for (size_t i = 0; i < all.count; i++) {
        const struct topic *topic = all.items[i].reader.source;
        bool may_hold = false;

        for (int32_t p = 0; !may_hold && p < topic->partitions_count; p++) {
            may_hold = plan_release_expires(&topic->settings) &&
                       reconcile_may_hold(options, &all.items[i], p);
        }
        plan_release_guard(&all.items[i], 0, may_hold, arena);
    }
}
