/* consumer_describe_core.c - see consumer_describe_core.h. */
#include "coordinator/consumer/consumer_describe_core.h"

#include "coordinator/consumer/consumer_heartbeat_core.h"
#include "coordinator/consumer/consumer_private.h"

enum { CONSUMER_TYPE_CLASSIC = 0, CONSUMER_TYPE_CONSUMER = 1 };

enum consumer_state consumer_describe_state(const struct consumer_group *group)
{
    if (group->members_count == 0) {
        return CONSUMER_EMPTY;
    }
    if (group->target_epoch < group->epoch) {
        return CONSUMER_ASSIGNING;
    }
    return !group->is_share && group->stable_count < group->members_count
               ? CONSUMER_RECONCILING
               : CONSUMER_STABLE;
}

const char *consumer_describe_state_name(enum consumer_state state)
{
    static const char *const names[] = {
        [CONSUMER_EMPTY] = "Empty",
        [CONSUMER_ASSIGNING] = "Assigning",
        [CONSUMER_RECONCILING] = "Reconciling",
        [CONSUMER_STABLE] = "Stable",
    };

    return names[state];
}

const char *consumer_describe_reason(enum consumer_reason reason)
{
    static const char *const texts[] = {
        [CONSUMER_REASON_NONE] = "",
        [CONSUMER_REASON_JOINED] = "a member joined",
        [CONSUMER_REASON_LEFT] = "a member left",
        [CONSUMER_REASON_SESSION_EXPIRED] = "a member's session expired",
        [CONSUMER_REASON_REBALANCE_EXPIRED] =
            "a member exceeded its rebalance time-out",
        [CONSUMER_REASON_SUBSCRIPTION] = "a member changed its subscription",
        [CONSUMER_REASON_TOPICS] = "topics or rights changed",
        [CONSUMER_REASON_ASSIGNOR] = "the assignor changed",
        [CONSUMER_REASON_INTERRUPTED] =
            "the coordinator changed during a rebalance",
    };

    return texts[reason];
}

static struct consumer_group_describe_response_assignment
consumer_describe_partitions(const struct consumer_group *group,
                             const struct consumer_partitions *set,
                             struct arena *arena)
{
    struct consumer_group_describe_response_assignment list = {
        arena_array(arena, (size_t)consumer_partitions_count_topics(set),
                    sizeof(*list.topic_partitions)),
        0};
    struct consumer_run run;

    for (int32_t at = 0; consumer_partitions_next(set, &at, arena, &run);) {
        const struct consumer_followed *followed =
            consumer_topics_find(group, run.topic_id);

        if (followed != NULL) {
            list.topic_partitions[list.topic_partitions_count++] =
                (struct consumer_group_describe_response_topic_partitions){
                    run.topic_id, arena_str(arena, followed->topic.name),
                    run.indexes, run.count};
        }
    }
    return list;
}

/* As in Kafka, it includes the partitions that are being revoked. */
static struct consumer_group_describe_response_assignment
consumer_describe_assigned(const struct consumer_group *group,
                           const struct consumer_member *member,
                           struct arena *arena)
{
    const struct consumer_partitions *owned = &member->record.owned;
    struct consumer_group_describe_response_assignment list;
    struct arena scratch = {0};
    struct consumer_partitions set = {
        arena_array(&scratch, (size_t)owned->count, sizeof(*set.items)),
        owned->count};

    for (int32_t i = 0; i < owned->count; i++) {
        set.items[i] = owned->items[i];
        set.items[i].is_revoking = false;
    }
    if (group->is_share) {
        set = consumer_group_list_shared(member, &scratch);
    }
    list = consumer_describe_partitions(group, &set, arena);
    arena_reset(&scratch);
    return list;
}

static struct str consumer_describe_text(struct str text)
{
    return str_is_null(text) ? STR_LIT("") : text;
}

static struct consumer_group_describe_response_member
consumer_describe_member(const struct consumer_group *group,
                         const struct consumer_member *member,
                         struct arena *arena)
{
    const struct consumer_record *record = &member->record;
    struct consumer_profile profile = consumer_profile_copy(
        &record->profile,
        arena_alloc(arena, consumer_profile_bytes(&record->profile)));

    return (struct consumer_group_describe_response_member){
        .member_id = profile.id,
        .instance_id = profile.instance_id,
        .rack_id = profile.rack,
        .member_epoch = record->is_away ? CONSUMER_EPOCH_AWAY : record->epoch,
        .client_id = consumer_describe_text(profile.client.id),
        .client_host = consumer_describe_text(profile.client.host),
        .subscribed_topic_names = (struct str *)profile.names,
        .subscribed_topic_names_count = profile.names_count,
        .subscribed_topic_regex = profile.expression,
        .assignment = consumer_describe_assigned(group, member, arena),
        .target_assignment =
            consumer_describe_partitions(group, &member->target, arena),
        .member_type = consumer_is_classic(member) ? CONSUMER_TYPE_CLASSIC
                                                   : CONSUMER_TYPE_CONSUMER};
}

struct consumer_group_describe_response_described_group
consumer_describe(const struct consumer_group *group, struct arena *arena)
{
    struct consumer_group_describe_response_described_group out = {
        .group_id = arena_str(arena, group->id),
        .group_state = str_of(
            consumer_describe_state_name(consumer_describe_state(group))),
        .group_epoch = group->epoch,
        .assignment_epoch = group->target_epoch,
        .assignor_name = arena_str(arena, consumer_planning_name(group)),
        .members =
            arena_array(arena, group->members_count, sizeof(*out.members)),
        .members_count = (int32_t)group->members_count,
        .authorized_operations = INT32_MIN};

    for (uint32_t i = 0; i < group->members_count; i++) {
        out.members[i] =
            consumer_describe_member(group, group->members[i], arena);
    }
    return out;
}

void consumer_describe_details(
    const struct consumer_group *group, struct arena *arena,
    struct consumer_group_describe_response_described_group *out)
{
    if (group->reason != CONSUMER_REASON_NONE) {
        out->rebalance_reason = str_of(consumer_describe_reason(group->reason));
    }
    for (uint32_t i = 0; i < group->members_count; i++) {
        const struct consumer_member *member = group->members[i];
        struct consumer_group_describe_response_member *to = &out->members[i];

        if (member->pattern == NULL) {
            continue;
        }
        to->topics = arena_array(arena, (size_t)member->topics_count,
                                 sizeof(*to->topics));
        to->topics_count = member->topics_count;
        for (int32_t t = 0; t < member->topics_count; t++) {
            to->topics[t] = arena_str(arena, member->topics[t]->topic.name);
        }
    }
}

const struct consumer_member *
consumer_describe_find(const struct consumer_group *group, struct str id)
{
    return map_find(&group->by_id, id);
}
