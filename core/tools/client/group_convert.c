/* group_convert.c - see group_convert.h. */
#include "tools/client/group_convert.h"

#include "wire/consumer_protocol.h"

static struct str group_convert_subscription(
    const struct consumer_group_describe_response_member *member,
    struct arena *arena)
{
    struct consumer_protocol_subscription subscription = {
        .topics = member->subscribed_topic_names,
        .topics_count = member->subscribed_topic_names_count};
    struct writer w;

    if (member->topics_count > 0) {
        subscription.topics = member->topics;
        subscription.topics_count = member->topics_count;
    }
    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_subscription_encode(&w, 0, &subscription);
    return writer_output(&w);
}

static struct str group_convert_assignment(
    const struct consumer_group_describe_response_member *member,
    struct arena *arena)
{
    int32_t count = member->assignment.topic_partitions_count;
    struct consumer_protocol_assignment_topic_partition *topics =
        arena_array(arena, (size_t)count, sizeof(*topics));
    struct writer w;

    for (int32_t i = 0; i < count; i++) {
        const struct consumer_group_describe_response_topic_partitions *from =
            &member->assignment.topic_partitions[i];

        topics[i] = (struct consumer_protocol_assignment_topic_partition){
            from->topic_name, from->partitions, from->partitions_count};
    }
    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_assignment_encode(
        &w, 0,
        &(struct consumer_protocol_assignment){
            .assigned_partitions = topics, .assigned_partitions_count = count});
    return writer_output(&w);
}

void group_convert(
    const struct consumer_group_describe_response_described_group *group,
    struct arena *arena, struct describe_groups_response_described_group *out)
{
    *out = (struct describe_groups_response_described_group){
        .group_id = group->group_id,
        .group_state = group->group_state,
        .protocol_type = str_of(group->is_share ? "share" : "consumer"),
        .protocol_data = group->members_count > 0 && !group->is_share
                             ? group->assignor_name
                             : STR_LIT(""),
        .members = arena_array(arena, (size_t)group->members_count,
                               sizeof(*out->members)),
        .members_count = group->members_count,
        .rebalance_reason = group->rebalance_reason,
        .assignor = group->plugin,
        .assignor_note = group->plugin_note};
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct consumer_group_describe_response_member *member =
            &group->members[i];

        out->members[i] =
            (struct describe_groups_response_described_group_member){
                .member_id = member->member_id,
                .group_instance_id = member->instance_id,
                .client_id = member->client_id,
                .client_host = member->client_host,
                .member_metadata = group_convert_subscription(member, arena),
                .member_assignment = group_convert_assignment(member, arena)};
    }
}
