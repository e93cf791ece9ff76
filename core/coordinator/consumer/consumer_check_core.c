/* consumer_check_core.c - asserts the invariants of consumer_group_core.h, by
 * their numbers. */
#include "coordinator/consumer/consumer_private.h"

#include "base/must.h"

static void consumer_check_order(const struct consumer_partitions *set)
{
    for (int32_t i = 1; i < set->count; i++) {
        must(consumer_partitions_compare(&set->items[i - 1], &set->items[i]) <
             0);
    }
}

/* targets: a set of the partitions in the targets of earlier members. */
static void consumer_check_partitions(const struct consumer_group *group,
                                      struct consumer_member *member,
                                      struct map *targets)
{
    const struct consumer_partitions *owned = &member->record.owned;

    consumer_check_order(owned);
    consumer_check_order(&member->target);
    for (int32_t i = 0; i < owned->count; i++) {
        must(consumer_owner_find(group, &owned->items[i]) == member); /* 1 */
        must(owned->items[i].epoch <= member->record.epoch);
    }
    for (int32_t i = 0; i < member->target.count; i++) {
        must(map_put(targets, consumer_partition_key(&member->target.items[i]),
                     member) == NULL); /* 1 */
    }
}

static void consumer_check_member(const struct consumer_group *group,
                                  const struct consumer_member *member)
{
    const struct consumer_record *record = &member->record;
    bool is_revoking = consumer_owner_is_revoking(member);

    must(map_find(&group->by_id, record->profile.id) == member);
    must(str_is_null(record->profile.instance_id) ||
         map_find(&group->by_instance, record->profile.instance_id) == member);
    must(record->epoch > 0 && record->epoch <= group->epoch); /* 2 */
    must(consumer_timer_runs(&member->session));
    must(consumer_is_classic(member) ||
         is_revoking == consumer_timer_runs(&member->rebalance)); /* 3 */
    must(!member->is_stable || group->is_share ||
         (!is_revoking && !record->is_waiting &&
          record->epoch >= group->target_epoch));
}

void consumer_group_check(const struct consumer_group *group)
{
    struct consumer_group sum = {0};
    struct map targets = {0};
    size_t owned = 0;

    for (uint32_t i = 0; i < group->members_count; i++) {
        struct consumer_member *member = group->members[i];

        must(i == 0 || str_cmp(group->members[i - 1]->record.profile.id,
                               member->record.profile.id) < 0);
        consumer_check_member(group, member);
        consumer_check_partitions(group, member, &targets);
        owned += (size_t)member->record.owned.count;
        sum.stable_count += member->is_stable;
        sum.profile_bytes += consumer_profile_bytes(&member->record.profile);
        sum.subscriptions += (uint32_t)member->topics_count;
        sum.denied_count += (uint32_t)member->denied_count;
        sum.members_digest += member->digest;
    }
    map_fini(&targets);
    must(group->target_epoch <= group->epoch); /* 2 */
    must(group->target_epoch == group->epoch || group->unmatched_count > 0 ||
         group->planning.awaited != NULL); /* 4 */
    must(map_count(&group->by_id) == group->members_count &&
         map_count(&group->owners) == owned &&
         group->stable_count == sum.stable_count &&
         group->profile_bytes == sum.profile_bytes &&
         group->subscriptions == sum.subscriptions &&
         group->denied_count == sum.denied_count &&
         group->members_digest == sum.members_digest); /* 5 */
    must(group->members_count > 0 ||
         (map_count(&group->topics) == 0 && map_count(&group->patterns) == 0 &&
          map_count(&group->by_instance) == 0 && group->matched_bytes == 0 &&
          group->partitions_count == 0));
}
