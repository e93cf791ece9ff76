/* consumer_group_describe.c - the requests ConsumerGroupDescribe (api key 69)
 * and ShareGroupDescribe (77), which has a part of its fields.
 *
 * A classic group is not found, and clients then ask DescribeGroups. A caller
 * must be allowed to describe every topic that the members have or will get.
 *
 * Source: KIP-848, KIP-932, KIP-1099. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "coordinator/group/group_describe.h"
#include "wire/share_group_describe.h"

struct consumer_group_describe {
    struct api_request *r;
    struct consumer_group_describe_request body;
    struct group_describe_consumers consumers;
    struct map allowed; /* a set of topic names */
};

static bool consumer_group_describe_allows(
    struct consumer_group_describe *d,
    const struct consumer_group_describe_response_topic_partitions *topics,
    int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct str name = topics[i].topic_name;

        if (map_find(&d->allowed, name) == NULL) {
            if (authorize(d->r, ACL_TOPIC, name, NULL) != ERR_NONE) {
                return false;
            }
            (void)map_put(&d->allowed, name, d);
        }
    }
    return true;
}

/* False: its assignments have a hidden topic. Tidemark's own field only loses
 * its hidden topics, so that asking for it causes no denial. */
static bool consumer_group_describe_screen(
    struct consumer_group_describe *d,
    struct consumer_group_describe_response_member *m)
{
    int32_t topics = 0;

    for (int32_t i = 0; i < m->topics_count; i++) {
        if (authorize_lists(d->r, ACL_TOPIC, m->topics[i])) {
            m->topics[topics++] = m->topics[i];
        }
    }
    m->topics_count = topics;
    return consumer_group_describe_allows(
               d, m->assignment.topic_partitions,
               m->assignment.topic_partitions_count) &&
           consumer_group_describe_allows(
               d, m->target_assignment.topic_partitions,
               m->target_assignment.topic_partitions_count);
}

static void consumer_group_describe_finish(
    struct consumer_group_describe *d,
    struct consumer_group_describe_response_described_group *group)
{
    struct str id = group->group_id;

    for (int32_t i = 0; i < group->members_count; i++) {
        if (!consumer_group_describe_screen(d, &group->members[i])) {
            consumer_group_describe_response_described_group_init(group);
            group->group_id = id;
            group->error_code = err_wire(ERR_TOPIC_AUTHORIZATION_FAILED);
            group->error_message =
                STR_LIT("the group reads a topic that you may not describe");
            return;
        }
    }
    if (d->body.include_authorized_operations && group->error_code == 0) {
        group->authorized_operations =
            authorize_operations(d->r, ACL_GROUP, id);
    }
}

static struct share_group_describe_response_member
consumer_group_describe_share_member(
    const struct consumer_group_describe_response_member *m,
    struct arena *arena)
{
    int32_t count = m->assignment.topic_partitions_count;
    struct share_group_describe_response_topic_partitions *topics =
        arena_array(arena, (size_t)count, sizeof(*topics));

    for (int32_t i = 0; i < count; i++) {
        const struct consumer_group_describe_response_topic_partitions *t =
            &m->assignment.topic_partitions[i];

        topics[i] = (struct share_group_describe_response_topic_partitions){
            t->topic_id, t->topic_name, t->partitions, t->partitions_count};
    }
    return (struct share_group_describe_response_member){
        .member_id = m->member_id,
        .rack_id = m->rack_id,
        .member_epoch = m->member_epoch,
        .client_id = m->client_id,
        .client_host = m->client_host,
        .subscribed_topic_names = m->subscribed_topic_names,
        .subscribed_topic_names_count = m->subscribed_topic_names_count,
        .assignment = {topics, count}};
}

static void consumer_group_describe_answer_share(
    struct api_request *r, const struct consumer_group_describe_response *from)
{
    struct share_group_describe_response response = {
        .groups = arena_array(r->arena, (size_t)from->groups_count,
                              sizeof(*response.groups)),
        .groups_count = from->groups_count};

    for (int32_t i = 0; i < from->groups_count; i++) {
        const struct consumer_group_describe_response_described_group *g =
            &from->groups[i];
        struct share_group_describe_response_member *members =
            arena_array(r->arena, (size_t)g->members_count, sizeof(*members));

        for (int32_t j = 0; j < g->members_count; j++) {
            members[j] =
                consumer_group_describe_share_member(&g->members[j], r->arena);
        }
        response.groups[i] =
            (struct share_group_describe_response_described_group){
                .error_code = g->error_code,
                .error_message = g->error_message,
                .group_id = g->group_id,
                .group_state = g->group_state,
                .group_epoch = g->group_epoch,
                .assignment_epoch = g->assignment_epoch,
                .assignor_name = g->assignor_name,
                .members = members,
                .members_count = g->members_count,
                .authorized_operations = g->authorized_operations};
    }
    API_ANSWER(r, share_group_describe, &response, 512);
}

static void consumer_group_describe_done(struct coordinator_ask *ask)
{
    struct consumer_group_describe *d =
        container_of(ask, struct consumer_group_describe, consumers.ask);
    struct consumer_group_describe_response response;

    consumer_group_describe_response_init(&response);
    response.groups = d->consumers.groups;
    response.groups_count = d->consumers.groups_count;
    for (int32_t i = 0; i < response.groups_count; i++) {
        consumer_group_describe_finish(d, &response.groups[i]);
    }
    map_fini(&d->allowed);
    if (d->consumers.is_share) {
        consumer_group_describe_answer_share(d->r, &response);
    } else {
        API_ANSWER(d->r, consumer_group_describe, &response, 512);
    }
}

/* Both requests have the same bytes in version 1. */
void handle_consumer_group_describe(struct api_request *r)
{
    struct consumer_group_describe *d =
        ARENA_NEW(r->arena, struct consumer_group_describe);
    struct group_describe_consumers *consumers = &d->consumers;

    if (!API_DECODE(r, consumer_group_describe, &d->body)) {
        return;
    }
    d->r = r;
    consumers->ask = ask_make(r, STR_LIT(""), consumer_group_describe_done);
    consumers->is_share = r->key == API_SHARE_GROUP_DESCRIBE;
    consumers->has_details = d->body.include_details && !consumers->is_share;
    consumers->groups_count = MAX(d->body.group_ids_count, 0);
    consumers->groups = arena_array(r->arena, (size_t)consumers->groups_count,
                                    sizeof(*consumers->groups));
    for (int32_t i = 0; i < consumers->groups_count; i++) {
        struct consumer_group_describe_response_described_group *group =
            &consumers->groups[i];

        consumer_group_describe_response_described_group_init(group);
        group->group_id = d->body.group_ids[i];
        group->error_code = err_wire(
            authorize(r, ACL_GROUP, group->group_id, &group->error_message));
    }
    group_describe_consumers(consumers);
}
