/* consumer_owner_core.c - who owns each partition, and how a member moves to
 * its target. No other file changes an owner.
 *
 * A member first gives up the partitions that are not in its target, and stays
 * in its epoch until it has reported that. Then it enters the target's epoch,
 * and gets each partition of its target as soon as that is free. */
#include "coordinator/consumer/consumer_private.h"

#include "base/mem.h"

#include <stdlib.h>

struct consumer_member *
consumer_owner_find(const struct consumer_group *group,
                    const struct consumer_partition *partition)
{
    return map_find(&group->owners, consumer_partition_key(partition));
}

void consumer_owner_take(struct consumer_group *group,
                         struct consumer_member *member,
                         const struct consumer_partitions *partitions)
{
    struct consumer_partitions *owned = &member->record.owned;

    if (partitions->count == 0) {
        return;
    }
    owned->items =
        mem_realloc(owned->items, (size_t)(owned->count + partitions->count) *
                                      sizeof(*owned->items));
    for (int32_t i = 0; i < partitions->count; i++) {
        const struct consumer_partition *partition = &partitions->items[i];

        if (consumer_owner_find(group, partition) == NULL) {
            map_put(&group->owners, consumer_partition_key(partition), member);
            owned->items[owned->count++] = *partition;
        }
    }
    qsort(owned->items, (size_t)owned->count, sizeof(*owned->items),
          consumer_partitions_compare);
}

void consumer_owner_release(struct consumer_group *group,
                            struct consumer_member *member, bool only_revoking)
{
    struct consumer_partitions *owned = &member->record.owned;
    int32_t kept = 0;

    for (int32_t i = 0; i < owned->count; i++) {
        if (only_revoking && !owned->items[i].is_revoking) {
            owned->items[kept++] = owned->items[i];
        } else {
            map_remove(&group->owners,
                       consumer_partition_key(&owned->items[i]));
        }
    }
    owned->count = kept;
    heap_remove(&group->timers, &member->rebalance.node);
}

bool consumer_owner_is_revoking(const struct consumer_member *member)
{
    for (int32_t i = 0; i < member->record.owned.count; i++) {
        if (member->record.owned.items[i].is_revoking) {
            return true;
        }
    }
    return false;
}

void consumer_owner_set_stable(struct consumer_group *group,
                               struct consumer_member *member, bool is_stable)
{
    group->stable_count += (uint32_t)(is_stable - member->is_stable);
    member->is_stable = is_stable;
}

struct consumer_report
consumer_owner_report(const struct consumer_member *member, struct arena *arena)
{
    return (struct consumer_report){
        .has = arena_alloc(arena, (size_t)member->record.owned.count)};
}

void consumer_owner_note(const struct consumer_member *member,
                         struct consumer_run run,
                         struct consumer_report *report)
{
    const struct consumer_partitions *owned = &member->record.owned;

    for (int32_t i = 0; i < run.count; i++) {
        int32_t at =
            consumer_partitions_find(owned, run.topic_id, run.indexes[i]);

        if (at >= 0) {
            report->has[at] = true;
        }
        report->has_more |= at < 0 || owned->items[at].is_revoking;
    }
}

/* Whether it may still read a partition that it must give up. */
static bool consumer_owner_is_blocked(const struct consumer_member *member,
                                      const struct consumer_report *report)
{
    for (int32_t i = 0; i < member->record.owned.count; i++) {
        if (member->record.owned.items[i].is_revoking &&
            (report->has == NULL || report->has[i])) {
            return true;
        }
    }
    return false;
}

/* Marks the partitions that it must give up; returns whether there are new
 * ones. A revocation under way grows only by topics that it may not read. */
static bool consumer_owner_revoke(struct consumer_member *member,
                                  bool is_blocked)
{
    bool has_more = false;

    for (int32_t i = 0; i < member->record.owned.count; i++) {
        struct consumer_partition *owned = &member->record.owned.items[i];
        bool stays = consumer_topics_allow(member, owned->topic_id) &&
                     (is_blocked ||
                      consumer_partitions_find(&member->target, owned->topic_id,
                                               owned->index) >= 0);

        has_more |= !stays && !owned->is_revoking;
        owned->is_revoking |= !stays;
    }
    return has_more;
}

/* How the partitions of its target that it lacks are divided. */
struct consumer_lack {
    int32_t free;
    int32_t taken; /* by others */
    int32_t over;  /* free, but beyond the group's limit */
};

/* into: gets the free partitions; may be NULL. */
static struct consumer_lack
consumer_owner_find_lack(const struct consumer_group *group,
                         const struct consumer_member *member,
                         struct consumer_partition *into)
{
    int64_t room = group->context->is_memory_spent
                       ? 0
                       : (int64_t)group->context->limits.partitions -
                             (int64_t)map_count(&group->owners);
    struct consumer_lack lack = {0};

    for (int32_t i = 0; i < member->target.count; i++) {
        const struct consumer_partition *wanted = &member->target.items[i];
        const struct consumer_member *owner =
            consumer_owner_find(group, wanted);

        if (owner == member ||
            !consumer_topics_allow(member, wanted->topic_id)) {
            continue;
        }
        if (owner != NULL) {
            lack.taken++;
        } else if (lack.free >= room) {
            lack.over++;
        } else if (into == NULL) {
            lack.free++;
        } else {
            into[lack.free] = *wanted;
            into[lack.free++].epoch = member->record.epoch;
        }
    }
    return lack;
}

bool consumer_owner_can_finish(const struct consumer_group *group,
                               const struct consumer_member *member)
{
    struct consumer_lack lack = consumer_owner_find_lack(group, member, NULL);

    return lack.taken == 0 && (lack.free > 0 || lack.over == 0);
}

/* The member revokes nothing. Returns whether it got partitions. */
static bool consumer_owner_advance(struct consumer_group *group,
                                   struct consumer_member *member)
{
    struct consumer_record *record = &member->record;
    struct consumer_partitions gained = {
        mem_alloc((size_t)member->target.count * sizeof(*gained.items)), 0};
    struct consumer_lack lack;
    bool is_waiting;

    if (record->epoch < group->target_epoch) {
        record->previous_epoch = record->epoch;
        record->epoch = group->target_epoch;
        consumer_changes_add(group, member);
    }
    lack = consumer_owner_find_lack(group, member, gained.items);
    gained.count = lack.free;
    consumer_owner_take(group, member, &gained);
    mem_free(gained.items);
    is_waiting = lack.taken + lack.over > 0;
    if (lack.free > 0 || is_waiting != record->is_waiting) {
        consumer_changes_add(group, member);
    }
    record->is_waiting = is_waiting;
    group->is_cut |= lack.over > 0;
    consumer_owner_set_stable(group, member, !is_waiting);
    return lack.free > 0;
}

bool consumer_owner_reconcile(struct consumer_group *group,
                              struct consumer_member *member,
                              const struct consumer_report *report,
                              int64_t now_ms)
{
    bool is_blocked;
    bool has_lost;

    if (member->is_stable) {
        return false;
    }
    is_blocked = consumer_owner_is_blocked(member, report);
    has_lost = consumer_owner_revoke(member, is_blocked);
    if (has_lost) {
        consumer_changes_add(group, member);
    }
    /* The next coordinator takes the assignments of the group's epoch for the
     * target, so they must not shrink within that epoch. */
    if (has_lost && member->record.epoch == group->epoch &&
        group->cause == CONSUMER_REASON_NONE) {
        group->cause = CONSUMER_REASON_TOPICS;
    }
    if (consumer_owner_is_blocked(member, report)) {
        if (!is_blocked) { /* a new revocation gets its own time */
            heap_remove(&group->timers, &member->rebalance.node);
        }
        consumer_member_hurry(group, member, now_ms);
        return has_lost;
    }
    if (consumer_owner_is_revoking(member)) {
        consumer_owner_release(group, member, true);
        consumer_changes_add(group, member);
    }
    return consumer_owner_advance(group, member) || has_lost;
}

void consumer_owner_aim_at_assigned(struct consumer_member *member)
{
    struct consumer_partitions *target = &member->target;
    int32_t kept = 0;

    consumer_partitions_set(target, &member->record.owned);
    for (int32_t i = 0; i < target->count; i++) {
        if (!target->items[i].is_revoking) {
            target->items[kept] = target->items[i];
            target->items[kept++].epoch = 0;
        }
    }
    target->count = kept;
}
