/* consumer_store_core.c - a group as a delta, and back. */
#include "coordinator/consumer/consumer_store_core.h"

#include "base/must.h"
#include "coordinator/consumer/consumer_private.h"

enum { CONSUMER_STORE_PAUSE_MS = 250 }; /* after a failure */

static void consumer_store_add(struct consumer_delta *delta,
                               const struct consumer_member *member,
                               struct arena *arena)
{
    const struct consumer_record *from = &member->record;
    struct consumer_record *to = &delta->members[delta->members_count++];

    *to = *from;
    to->profile = consumer_profile_copy(
        &from->profile,
        arena_alloc(arena, consumer_profile_bytes(&from->profile)));
    to->owned.items =
        arena_array(arena, (size_t)from->owned.count, sizeof(*to->owned.items));
    consumer_partitions_set(&to->owned, &from->owned);
}

static void consumer_store_add_all(const struct consumer_group *group,
                                   struct arena *arena,
                                   struct consumer_delta *delta)
{
    delta->members =
        arena_array(arena, group->members_count, sizeof(*delta->members));
    for (uint32_t i = 0; i < group->members_count; i++) {
        consumer_store_add(delta, group->members[i], arena);
    }
}

static struct str *consumer_store_ids(const struct map *set,
                                      struct arena *arena, int32_t *count)
{
    struct str *ids = arena_array(arena, map_count(set), sizeof(*ids));
    struct str id;
    void *unused;

    for (size_t at = 0; map_next(set, &at, &id, &unused);) {
        ids[(*count)++] = arena_str(arena, id);
    }
    return ids;
}

static void consumer_store_add_changes(const struct consumer_storing *storing,
                                       struct arena *arena,
                                       struct consumer_delta *delta)
{
    size_t count = 0;

    delta->left = consumer_store_ids(&storing->left, arena, &delta->left_count);
    list_each(node, &storing->changed)
    {
        count++;
    }
    delta->members = arena_array(arena, count, sizeof(*delta->members));
    list_each(node, &storing->changed)
    {
        consumer_store_add(
            delta, container_of(node, struct consumer_member, changed), arena);
    }
}

void consumer_store_create(struct consumer_group *group, int64_t now_ms,
                           struct consumer_effects *out)
{
    group->storing.is_due = true;
    consumer_group_settle(group, now_ms, out);
}

struct consumer_delta consumer_store_begin(struct consumer_group *group,
                                           struct arena *arena)
{
    struct consumer_storing *storing = &group->storing;
    struct consumer_tokens none = storing->running;
    struct consumer_delta delta = {.is_share = group->is_share,
                                   .epoch = group->epoch,
                                   .topics_digest = group->topics_digest,
                                   .assignor_digest = group->assignor_digest,
                                   .is_whole = storing->is_whole};

    must(storing->is_requested && none.count == 0);
    if (group->members_count > 0) {
        delta.assignor = arena_str(arena, consumer_planning_name(group));
    }
    if (storing->is_whole) {
        consumer_store_add_all(group, arena, &delta);
    } else {
        consumer_store_add_changes(storing, arena, &delta);
    }
    delta.expired =
        consumer_store_ids(&storing->expired, arena, &delta.expired_count);
    consumer_changes_clear(group);
    storing->running = storing->next;
    storing->next = none;
    storing->begun++;
    storing->is_running = true;
    storing->is_requested = false;
    storing->is_due = false;
    storing->is_whole = false;
    return delta;
}

/* Java treats other errors as fatal. */
void consumer_store_abandon(struct consumer_group *group, enum err err,
                            struct consumer_effects *out)
{
    if (err != ERR_NOT_COORDINATOR) {
        err = ERR_COORDINATOR_NOT_AVAILABLE;
    }
    consumer_changes_release(&group->storing.running, err, out);
    consumer_changes_release(&group->storing.next, err, out);
}

void consumer_store_end(struct consumer_group *group, enum err err,
                        int64_t now_ms, struct consumer_effects *out)
{
    struct consumer_storing *storing = &group->storing;

    must(storing->is_running);
    storing->is_running = false;
    if (err) {
        consumer_store_abandon(group, err, out);
        storing->is_due = true;
        storing->is_whole = true;
        heap_put(&group->timers, &storing->pause.node,
                 now_ms + CONSUMER_STORE_PAUSE_MS);
    } else {
        storing->durable = storing->begun;
        consumer_changes_release(&storing->running, ERR_NONE, out);
    }
    consumer_group_settle(group, now_ms, out);
}

/* Returns whether the member had reached the target of the group's epoch. */
static bool consumer_store_load_member(struct consumer_group *group,
                                       const struct consumer_record *record,
                                       int64_t now_ms)
{
    struct consumer_member *member =
        consumer_member_add(group, &record->profile, record->epoch, now_ms);
    bool is_revoking;

    member->record.previous_epoch = record->previous_epoch;
    member->record.is_waiting = record->is_waiting;
    member->record.is_away = record->is_away;
    consumer_owner_take(group, member, &record->owned);
    consumer_owner_aim_at_assigned(member);
    is_revoking = consumer_owner_is_revoking(member);
    if (is_revoking) {
        consumer_member_hurry(group, member, now_ms);
    }
    group->target_epoch = MIN(group->target_epoch, record->epoch);
    return record->epoch == group->epoch && !record->is_waiting && !is_revoking;
}

struct consumer_group *
consumer_store_load(struct str id, const struct consumer_delta *stored,
                    const struct consumer_context *context, int64_t now_ms,
                    struct consumer_effects *out)
{
    struct consumer_group *group =
        consumer_group_open(id, stored->epoch, context);

    group->is_share = stored->is_share;
    group->storing.is_whole = false;
    group->topics_digest = stored->topics_digest;
    group->assignor_digest = stored->assignor_digest;
    for (int32_t i = 0; i < stored->members_count; i++) {
        if (!consumer_store_load_member(group, &stored->members[i], now_ms)) {
            group->cause = CONSUMER_REASON_INTERRUPTED;
        }
    }
    if (group->is_share) { /* its members may stay in older epochs */
        group->cause = CONSUMER_REASON_NONE;
        group->target_epoch = group->epoch;
    } else if (group->cause == CONSUMER_REASON_NONE) {
        for (uint32_t i = 0; i < group->members_count; i++) {
            consumer_owner_set_stable(group, group->members[i],
                                      !group->members[i]->record.is_away);
        }
    }
    consumer_group_settle(group, now_ms, out);
    return group;
}
