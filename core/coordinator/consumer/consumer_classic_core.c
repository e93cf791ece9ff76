/* consumer_classic_core.c - converts a classic group, and translates the
 * requests of its members. */
#include "coordinator/consumer/consumer_classic_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "coordinator/consumer/consumer_private.h"
#include "coordinator/consumer/embedded_core.h"

/* Reads the subscription and the profile, except for its client.
 * Errors: ERR_INVALID. */
static enum err
consumer_classic_read(const struct consumer_classic *from, struct arena *arena,
                      struct consumer_protocol_subscription *subscription,
                      struct consumer_profile *profile, struct why *why)
{
    if (embedded_check_protocol(from->protocol_type, from->protocol, why)) {
        return ERR_INVALID;
    }
    if (!embedded_read_subscription(from->metadata,
                                    embedded_is_cooperative(from->protocol),
                                    arena, subscription)) {
        why_set(why, ERR_INVALID, "cannot read the subscription of member %.*s",
                STR_ARG(from->member_id));
        return ERR_INVALID;
    }
    *profile = (struct consumer_profile){
        .id = from->member_id,
        .instance_id = from->instance_id,
        .rack =
            subscription->rack_id.len > 0 ? subscription->rack_id : STR_NULL,
        .protocol = from->protocol,
        .session_timeout_ms = from->session_timeout_ms,
        .rebalance_timeout_ms = from->rebalance_timeout_ms};
    consumer_profile_set_names(profile, subscription->topics,
                               subscription->topics_count, arena);
    return ERR_NONE;
}

/* --- conversion --- */

/* A member of the classic group, decoded. */
struct consumer_converted {
    struct consumer_profile profile;
    struct consumer_protocol_subscription subscription;
    struct consumer_protocol_assignment assignment;
    struct consumer_member *member; /* NULL: it is left out */
};

static enum err consumer_classic_decode(const struct consumer_convert *from,
                                        struct arena *arena,
                                        struct consumer_converted *to,
                                        struct why *why)
{
    enum err err = consumer_classic_read(&from->member, arena,
                                         &to->subscription, &to->profile, why);

    if (err) {
        return err;
    }
    to->profile.client = from->client;
    if (!embedded_read_assignment(from->assignment, arena, &to->assignment)) {
        return why_set(why, ERR_INVALID,
                       "cannot read the assignment of member %.*s",
                       STR_ARG(from->member.member_id));
    }
    /* The sticky strategies of librdkafka and sarama keep only the previous
     * assignment there, which no member needs once the broker assigns. */
    if (to->assignment.user_data.len > 0 &&
        !embedded_is_sticky(from->member.protocol)) {
        return why_set(why, ERR_INVALID,
                       "the assignment of member %.*s has user data",
                       STR_ARG(from->member.member_id));
    }
    return ERR_NONE;
}

/* Adds those of the partitions that exist to a list with its own memory. */
static void consumer_classic_collect(const struct consumer_group *group,
                                     struct str name, const int32_t *indexes,
                                     int32_t count, bool is_revoking,
                                     struct consumer_partitions *into)
{
    struct consumer_topic topic;

    if (count <= 0 ||
        !group->context->find_topic(group->context, name, &topic)) {
        return;
    }
    into->items = mem_realloc(into->items, (size_t)(into->count + count) *
                                               sizeof(*into->items));
    for (int32_t i = 0; i < count; i++) {
        if (indexes[i] >= 0 && indexes[i] < topic.partitions_count) {
            into->items[into->count++] = (struct consumer_partition){
                topic.id, indexes[i], group->epoch, is_revoking};
        }
    }
}

static void
consumer_classic_take_assigned(struct consumer_group *group,
                               const struct consumer_converted *from)
{
    struct consumer_partitions found = {0};

    for (int32_t i = 0; i < from->assignment.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_topic_partition *topic =
            &from->assignment.assigned_partitions[i];

        consumer_classic_collect(group, topic->topic, topic->partitions,
                                 topic->partitions_count, false, &found);
    }
    consumer_owner_take(group, from->member, &found);
    consumer_owner_aim_at_assigned(from->member);
    mem_free(found.items);
}

/* A cooperative member may still read partitions that it claimed in its last
 * join and that are assigned to nobody. They are not free until it joins again.
 */
static void consumer_classic_take_claimed(struct consumer_group *group,
                                          const struct consumer_converted *from)
{
    struct consumer_partitions found = {0};

    for (int32_t i = 0; i < from->subscription.owned_partitions_count; i++) {
        const struct consumer_protocol_subscription_topic_partition *topic =
            &from->subscription.owned_partitions[i];

        consumer_classic_collect(group, topic->topic, topic->partitions,
                                 topic->partitions_count, true, &found);
    }
    consumer_owner_take(group, from->member, &found);
    mem_free(found.items);
}

enum err consumer_classic_convert(struct consumer_group *group,
                                  const struct consumer_convert *members,
                                  int32_t count, int64_t now_ms,
                                  struct why *why)
{
    struct arena arena = {0};
    struct consumer_converted *all =
        arena_array(&arena, (size_t)count, sizeof(*all));
    enum err err = ERR_NONE;

    must(consumer_group_is_idle(group));
    for (int32_t i = 0; !err && i < count; i++) {
        err = consumer_classic_decode(&members[i], &arena, &all[i], why);
        if (!err && !members[i].is_new) {
            all[i].member = consumer_member_add(group, &all[i].profile,
                                                group->epoch, now_ms);
            all[i].member->joined_at_ms = members[i].joined_at_ms;
            consumer_changes_add(group, all[i].member);
            consumer_classic_take_assigned(group, &all[i]);
        }
    }
    for (int32_t i = 0; !err && i < count; i++) {
        if (all[i].member != NULL) {
            consumer_classic_take_claimed(group, &all[i]);
        }
    }
    arena_reset(&arena);
    if (!err &&
        (group->profile_bytes > group->context->limits.bytes ||
         map_count(&group->owners) > group->context->limits.partitions)) {
        err = why_set(why, ERR_INVALID, "the group is too large");
    }
    if (err) {
        return why_wrap(why, ERR_GROUP_ID_NOT_FOUND,
                        "cannot convert the classic group while it has "
                        "members; stop them first");
    }
    group->cause = CONSUMER_REASON_JOINED;
    return ERR_NONE;
}

/* --- requests --- */

/* Eager members claim nothing, because they revoke everything before a join. */
static struct consumer_report
consumer_classic_report(const struct consumer_context *context,
                        const struct consumer_member *member,
                        const struct consumer_protocol_subscription *from,
                        struct arena *arena)
{
    struct consumer_report report = consumer_owner_report(member, arena);

    for (int32_t i = 0; i < from->owned_partitions_count; i++) {
        const struct consumer_protocol_subscription_topic_partition *owned =
            &from->owned_partitions[i];
        struct consumer_topic topic;

        if (context->find_topic(context, owned->topic, &topic)) {
            consumer_owner_note(member,
                                (struct consumer_run){topic.id,
                                                      owned->partitions,
                                                      owned->partitions_count},
                                &report);
        }
    }
    return report;
}

/* Ids that were handed out are not remembered, so a dynamic member may bring
 * any id. A static member without an id replaces its older self. */
static enum err consumer_classic_find_place(const struct consumer_group *group,
                                            const struct consumer_classic *join,
                                            struct str id,
                                            struct consumer_member **out,
                                            struct why *why)
{
    if (!str_is_null(join->instance_id) && join->member_id.len > 0) {
        return consumer_member_find(group, id, join->instance_id, out, why);
    }
    return consumer_member_find_place(group, id, join->instance_id, out, why);
}

enum err consumer_classic_join(struct consumer_group *group,
                               struct consumer_call *call,
                               const struct consumer_classic *join,
                               bool id_required, struct consumer_caller *joined,
                               struct consumer_effects *out)
{
    struct consumer_protocol_subscription subscription;
    struct consumer_profile profile;
    struct consumer_member *member;
    struct consumer_report report;
    enum err err;

    call->is_held = false;
    *joined = (struct consumer_caller){join->member_id, join->instance_id, -1};
    if (group->members_count == 0) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (consumer_classic_read(join, call->arena, &subscription, &profile,
                              &call->why)) {
        return ERR_INCONSISTENT_GROUP_PROTOCOL;
    }
    profile.client = call->client;
    if (join->member_id.len == 0) {
        profile.id = arena_str(call->arena, call->new_member_id);
        if (id_required && str_is_null(join->instance_id)) {
            joined->member_id = profile.id;
            return ERR_MEMBER_ID_REQUIRED;
        }
    }
    err = consumer_classic_find_place(group, join, profile.id, &member,
                                      &call->why);
    err = err ? err : consumer_member_admit(group, &member, &profile, call);
    if (err) {
        return err;
    }
    report = consumer_classic_report(group->context, member, &subscription,
                                     call->arena);
    consumer_owner_reconcile(group, member, &report, call->now_ms);
    heap_remove(&group->timers, &member->rebalance.node);
    consumer_member_hurry(group, member, call->now_ms); /* to sync */
    joined->member_id = profile.id;
    joined->generation = member->record.epoch;
    consumer_changes_hold(group, member->store, call);
    consumer_group_settle(group, call->now_ms, out);
    return ERR_NONE;
}

/* Finds a classic member in its generation, and extends its session. */
static enum err consumer_classic_greet(struct consumer_group *group,
                                       const struct consumer_caller *caller,
                                       int64_t now_ms,
                                       struct consumer_member **out)
{
    enum err err = consumer_member_find(group, caller->member_id,
                                        caller->instance_id, out, NULL);

    if (err) {
        return err;
    }
    if (!consumer_is_classic(*out)) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (caller->generation != (*out)->record.epoch) {
        return ERR_ILLEGAL_GENERATION;
    }
    consumer_member_touch(group, *out, now_ms);
    return ERR_NONE;
}

/* All versions have the same fields, and every client reads version 0. */
static struct str consumer_classic_encode(const struct consumer_group *group,
                                          const struct consumer_member *member,
                                          struct arena *arena)
{
    const struct consumer_partitions *owned = &member->record.owned;
    struct consumer_protocol_assignment all = {
        .assigned_partitions =
            arena_array(arena, (size_t)consumer_partitions_count_topics(owned),
                        sizeof(*all.assigned_partitions))};
    struct consumer_run run;
    struct writer w;

    for (int32_t at = 0; consumer_partitions_next(owned, &at, arena, &run);) {
        if (consumer_topics_allow(member, run.topic_id)) {
            all.assigned_partitions[all.assigned_partitions_count++] =
                (struct consumer_protocol_assignment_topic_partition){
                    consumer_topics_find(group, run.topic_id)->topic.name,
                    run.indexes, run.count};
        }
    }
    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_assignment_encode(&w, 0, &all);
    return writer_output(&w);
}

enum err consumer_classic_sync(struct consumer_group *group,
                               struct consumer_call *call,
                               struct consumer_sync *sync)
{
    struct consumer_member *member;
    enum err err =
        consumer_classic_greet(group, &sync->caller, call->now_ms, &member);

    call->is_held = false;
    sync->assignment = STR_LIT("");
    if (err) {
        return err;
    }
    if ((!str_is_null(sync->protocol_type) &&
         !str_eq(sync->protocol_type, STR_LIT("consumer"))) ||
        (!str_is_null(sync->protocol) &&
         !str_eq(sync->protocol, member->record.profile.protocol))) {
        return ERR_INCONSISTENT_GROUP_PROTOCOL;
    }
    /* A member that must revoke learns of that from its assignment. */
    if (member->record.epoch < group->target_epoch &&
        !consumer_owner_is_revoking(member)) {
        consumer_member_hurry(group, member, call->now_ms);
        return ERR_REBALANCE_IN_PROGRESS;
    }
    heap_remove(&group->timers, &member->rebalance.node);
    sync->assignment = consumer_classic_encode(group, member, call->arena);
    consumer_changes_hold(group, member->store, call);
    return ERR_NONE;
}

/* An eager member pauses for each join, so a member that waits is called only
 * when all its partitions are free. */
enum err consumer_classic_heartbeat(struct consumer_group *group,
                                    const struct consumer_caller *caller,
                                    int64_t now_ms)
{
    struct consumer_member *member;
    enum err err = consumer_classic_greet(group, caller, now_ms, &member);

    if (err || member->is_stable) {
        return err;
    }
    if (member->record.epoch < group->target_epoch ||
        consumer_owner_is_revoking(member) ||
        (member->record.is_waiting &&
         consumer_owner_can_finish(group, member))) {
        consumer_member_hurry(group, member, now_ms);
        return ERR_REBALANCE_IN_PROGRESS;
    }
    return ERR_NONE;
}

void consumer_classic_leave(struct consumer_group *group,
                            struct consumer_call *call,
                            const struct consumer_caller *callers,
                            int32_t count, enum err *errs,
                            struct consumer_effects *out)
{
    uint64_t store = 0;

    for (int32_t i = 0; i < count; i++) {
        struct consumer_member *member;

        errs[i] = consumer_member_find(group, callers[i].member_id,
                                       callers[i].instance_id, &member, NULL);
        if (errs[i] == ERR_FENCED_INSTANCE_ID &&
            callers[i].member_id.len == 0) {
            errs[i] = ERR_NONE;
        }
        if (errs[i] == ERR_NONE) {
            consumer_member_remove(group, member, CONSUMER_REASON_LEFT);
            store = group->storing.begun + 1;
        }
    }
    consumer_changes_hold(group, store, call);
    consumer_group_settle(group, call->now_ms, out);
}
