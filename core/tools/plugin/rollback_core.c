/* rollback_core.c - see rollback_core.h. */
#include "tools/plugin/rollback_core.h"

static bool rollback_has_generation(const struct attachment *a,
                                    struct str plugin, int64_t generation)
{
    return str_eq(a->plugin, plugin) && a->generation == generation;
}

/* The side of the change that the wish names; NULL: neither. */
static const struct attachment *
rollback_pick(const struct rollback_wish *wish, const struct attachment *now,
              const struct db_plugin_change *change)
{
    if (wish->change > 0) {
        return change->number == wish->change ? &change->after : NULL;
    }
    if (wish->generation == 0) {
        struct attachment after = change->after;

        /* These settings raise the index, but have no history. */
        after.queue = now->queue;
        after.keep_order = now->keep_order;
        after.active_partitions = now->active_partitions;
        return (after.index == now->index || now->stage == ATTACHMENT_ROUTER ||
                now->stage == ATTACHMENT_PARTITIONER) &&
                       attachment_is_same(&after, now)
                   ? &change->before
                   : NULL;
    }
    if (rollback_has_generation(&change->after, now->plugin,
                                wish->generation)) {
        return &change->after;
    }
    return rollback_has_generation(&change->before, now->plugin,
                                   wish->generation)
               ? &change->before
               : NULL;
}

/* `narrow` cannot change while its producers run, and must not hold up the way
 * back to an older script. So only a change of nothing else is undone. */
static void rollback_keep_narrow(const struct attachment *now,
                                 struct attachment *target)
{
    struct attachment kept = *target;

    kept.narrow = now->narrow;
    if (kept.mode == ATTACHMENT_LIVE && !attachment_is_same(&kept, now)) {
        *target = kept;
    }
}

bool rollback_choose(const struct rollback_wish *wish, struct str topic,
                     const struct attachment *now,
                     const struct db_plugin_change *changes,
                     struct rollback_target *out)
{
    *out = (struct rollback_target){.attachment = *now};
    if (wish->generation == now->generation) {
        return true;
    }
    for (const struct db_plugin_change *at = changes; at != NULL;
         at = at->older) {
        const struct attachment *found =
            str_eq(at->topic, topic) && at->after.stage == now->stage &&
                    str_eq(at->after.pattern, now->pattern)
                ? rollback_pick(wish, now, at)
                : NULL;

        if (found != NULL) {
            out->attachment = *found;
            out->attachment.queue = now->queue;
            if (found->mode == ATTACHMENT_LIVE) {
                out->attachment.keep_order = now->keep_order;
                out->attachment.active_partitions = now->active_partitions;
            }
            rollback_keep_narrow(now, &out->attachment);
            return !str_is_null(found->plugin); /* a rollback never detaches */
        }
    }
    out->attachment.generation = (int32_t)wish->generation;
    out->is_untried = true;
    return wish->generation > 0;
}
