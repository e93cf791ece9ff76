/* consumer_member_core.c - finds, admits and removes the members of a group,
 * and keeps their deadlines. */
#include "coordinator/consumer/consumer_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"

#include <inttypes.h>

enum err consumer_member_find(const struct consumer_group *group, struct str id,
                              struct str instance_id,
                              struct consumer_member **out, struct why *why)
{
    if (str_is_null(instance_id)) {
        *out = map_find(&group->by_id, id);
    } else {
        *out = map_find(&group->by_instance, instance_id);
    }
    if (*out == NULL) {
        why_set(why, ERR_NONE,
                "the member is not in the group; its session or its rebalance "
                "time-out may have expired");
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (!str_eq((*out)->record.profile.id, id)) {
        return why_set(why, ERR_FENCED_INSTANCE_ID,
                       "another member has taken over the instance id \"%.*s\"",
                       STR_ARG(instance_id));
    }
    return ERR_NONE;
}

enum err consumer_member_find_place(const struct consumer_group *group,
                                    struct str id, struct str instance_id,
                                    struct consumer_member **out,
                                    struct why *why)
{
    *out = map_find(&group->by_id, id);
    if (*out != NULL &&
        !str_eq((*out)->record.profile.instance_id, instance_id)) {
        return why_set(why, ERR_FENCED_INSTANCE_ID,
                       "a member cannot change its instance id: leave the "
                       "group first");
    }
    if (!str_is_null(instance_id)) {
        *out = map_find(&group->by_instance, instance_id);
    }
    return ERR_NONE;
}

/* Where the id is in group->members, or where it belongs. */
static uint32_t consumer_member_position(const struct consumer_group *group,
                                         struct str id)
{
    uint32_t low = 0;
    uint32_t high = group->members_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (str_cmp(group->members[middle]->record.profile.id, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Copies the profile, and enters the member into the indexes and counts. */
static void consumer_member_enter(struct consumer_group *group,
                                  struct consumer_member *member,
                                  const struct consumer_profile *profile)
{
    enum consumer_assignor vote = consumer_planning_parse(profile->assignor);
    uint32_t at = consumer_member_position(group, profile->id);
    size_t bytes = consumer_profile_bytes(profile);

    member->texts = mem_alloc(bytes);
    member->record.profile = consumer_profile_copy(profile, member->texts);
    (void)ARRAY_PUSH(NULL, group->members, group->members_count,
                     group->members_capacity);
    memmove(&group->members[at + 1], &group->members[at],
            (group->members_count - 1 - at) * sizeof(*group->members));
    group->members[at] = member;
    must(map_put(&group->by_id, profile->id, member) == NULL);
    if (!str_is_null(profile->instance_id)) {
        must(map_put(&group->by_instance, profile->instance_id, member) ==
             NULL);
    }
    if (vote != CONSUMER_PLUGIN) {
        group->votes[vote]++;
    }
    group->profile_bytes += bytes;
}

/* The reverse, except that the caller frees member->texts. */
static void consumer_member_withdraw(struct consumer_group *group,
                                     const struct consumer_member *member)
{
    const struct consumer_profile *profile = &member->record.profile;
    enum consumer_assignor vote = consumer_planning_parse(profile->assignor);
    uint32_t at = consumer_member_position(group, profile->id);

    memmove(&group->members[at], &group->members[at + 1],
            (--group->members_count - at) * sizeof(*group->members));
    map_remove(&group->by_id, profile->id);
    if (!str_is_null(profile->instance_id)) {
        map_remove(&group->by_instance, profile->instance_id);
    }
    if (vote != CONSUMER_PLUGIN) {
        group->votes[vote]--;
    }
    group->profile_bytes -= consumer_profile_bytes(profile);
}

struct consumer_member *
consumer_member_add(struct consumer_group *group,
                    const struct consumer_profile *profile, int32_t epoch,
                    int64_t now_ms)
{
    struct consumer_member *member = MEM_NEW(struct consumer_member);

    member->record.epoch = epoch;
    member->joined_at_ms = -1;
    member->seat = -1;
    member->waiting_since_ms = -1;
    member->session.kind = CONSUMER_TIMER_SESSION;
    member->rebalance.kind = CONSUMER_TIMER_REBALANCE;
    list_init(&member->changed);
    consumer_member_enter(group, member, profile);
    consumer_topics_subscribe(group, member, false);
    consumer_member_touch(group, member, now_ms);
    return member;
}

/* profile: may point into the member's old one. */
static void consumer_member_update(struct consumer_group *group,
                                   struct consumer_member *member,
                                   const struct consumer_profile *profile)
{
    const struct consumer_profile *old = &member->record.profile;
    void *old_texts = member->texts;
    bool is_stranger =
        !str_eq(old->client.principal, profile->client.principal) ||
        !str_eq(old->client.host, profile->client.host);

    if (!consumer_profile_subscribes_alike(old, profile)) {
        group->cause = CONSUMER_REASON_SUBSCRIPTION;
        member->awaited_epoch = group->epoch + 1;
    }
    if (!str_eq(old->id, profile->id)) {
        consumer_changes_add_left(group, old->id);
    }
    consumer_member_withdraw(group, member);
    consumer_member_enter(group, member, profile);
    mem_free(old_texts);
    consumer_topics_subscribe(group, member, is_stranger);
}

/* member: NULL for a new one. A member that does not grow always has room. */
static enum err consumer_member_check_room(
    const struct consumer_group *group, const struct consumer_member *member,
    const struct consumer_profile *profile, struct consumer_call *call)
{
    const struct consumer_limits *limits = &group->context->limits;
    uint64_t bytes = consumer_profile_bytes(profile);
    uint64_t before =
        member == NULL ? 0 : consumer_profile_bytes(&member->record.profile);

    if (!consumer_profile_is_storable(profile)) {
        return why_set(&call->why, ERR_INVALID_REQUEST,
                       "an id or a name is longer than %d bytes", INT16_MAX);
    }
    if (member == NULL && group->members_count >= limits->members) {
        return why_set(&call->why, ERR_GROUP_MAX_SIZE_REACHED,
                       "the group is full: coordinator.group_members allows "
                       "%" PRIu32 " members",
                       limits->members);
    }
    if (bytes <= before) {
        return ERR_NONE;
    }
    if (group->profile_bytes + bytes - before > limits->bytes) {
        return why_set(&call->why, ERR_GROUP_MAX_SIZE_REACHED,
                       "the ids and subscriptions of the group would exceed "
                       "%" PRIu64 " bytes: subscribe by a regular expression, "
                       "or split the group",
                       limits->bytes);
    }
    if (call->is_memory_short) {
        return why_set(&call->why, ERR_COORDINATOR_NOT_AVAILABLE,
                       "the coordinator has no memory left for groups");
    }
    return ERR_NONE;
}

/* A new member starts in the epoch before the one that its join begins. If its
 * id was in the group before, that is above all its old epochs, so late commits
 * of that time are refused. */
static struct consumer_member *
consumer_member_join(struct consumer_group *group,
                     const struct consumer_profile *profile,
                     const struct consumer_call *call)
{
    struct consumer_member *member =
        consumer_member_add(group, profile, group->epoch, call->now_ms);

    member->joined_at_ms = call->wall_ms;
    member->awaited_epoch = group->epoch + 1;
    group->cause = CONSUMER_REASON_JOINED;
    return member;
}

enum err consumer_member_admit(struct consumer_group *group,
                               struct consumer_member **member,
                               const struct consumer_profile *profile,
                               struct consumer_call *call)
{
    if (*member == NULL ||
        !consumer_profile_eq(&(*member)->record.profile, profile)) {
        enum err err =
            consumer_member_check_room(group, *member, profile, call);

        if (err) {
            return err;
        }
        if (*member == NULL) {
            *member = consumer_member_join(group, profile, call);
        } else {
            consumer_member_update(group, *member, profile);
        }
        consumer_changes_add(group, *member);
    }
    if ((*member)->record.is_away) {
        (*member)->record.is_away = false;
        consumer_changes_add(group, *member);
    }
    consumer_member_touch(group, *member, call->now_ms);
    return ERR_NONE;
}

void consumer_member_remove(struct consumer_group *group,
                            struct consumer_member *member,
                            enum consumer_reason reason)
{
    consumer_owner_release(group, member, false);
    consumer_owner_set_stable(group, member, false);
    consumer_topics_unsubscribe(group, member);
    consumer_member_withdraw(group, member);
    list_remove(&member->changed);
    /* A member that leaves by itself may still acknowledge its records. */
    if (group->is_share && reason == CONSUMER_REASON_SESSION_EXPIRED) {
        consumer_changes_add_expired(group, member->record.profile.id);
    }
    consumer_changes_add_left(group, member->record.profile.id);
    heap_remove(&group->timers, &member->session.node);
    heap_remove(&group->timers, &member->rebalance.node);
    group->cause = reason;
    mem_free(member->record.owned.items);
    mem_free(member->target.items);
    mem_free(member->texts);
    mem_free(member);
}

void consumer_member_touch(struct consumer_group *group,
                           struct consumer_member *member, int64_t now_ms)
{
    int32_t session_ms = consumer_is_classic(member)
                             ? member->record.profile.session_timeout_ms
                             : consumer_limits_of(group).session_ms;

    heap_put(&group->timers, &member->session.node, now_ms + session_ms);
}

void consumer_member_hurry(struct consumer_group *group,
                           struct consumer_member *member, int64_t now_ms)
{
    if (!consumer_timer_runs(&member->rebalance)) {
        heap_put(&group->timers, &member->rebalance.node,
                 now_ms + MAX(member->record.profile.rebalance_timeout_ms,
                              CONSUMER_REBALANCE_MS_MIN));
    }
}
