/* describe_groups.c - the DescribeGroups request (api key 15).
 *
 * A group that is not there is "Dead"; from version 6 on this is an error, too.
 * So is a consumer group of KIP-848. Why a group rebalanced last is told to
 * clients that ask for it.
 *
 * Source: KIP-345 (static members), KIP-430 (operations), KIP-1043 (errors). */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "coordinator/group/group_describe.h"
#include "wire/describe_groups.h"

struct describe_groups {
    struct api_request *r;
    struct describe_groups_request body;
    struct group_describe_groups describe;
    struct str *denials; /* by group; null: it is not denied */
};

static void
describe_groups_members(struct arena *arena,
                        const struct group_describe_group *group,
                        struct describe_groups_response_described_group *out)
{
    out->members_count = group->members_count;
    out->members =
        arena_array(arena, (size_t)group->members_count, sizeof(*out->members));
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct group_describe_member *member = &group->members[i];

        out->members[i] =
            (struct describe_groups_response_described_group_member){
                .member_id = member->member_id,
                .group_instance_id = member->instance_id,
                .client_id = member->client_id,
                .client_host = member->client_host,
                .member_metadata = member->metadata,
                .member_assignment = member->assignment};
    }
}

static struct str
describe_groups_missing(struct arena *arena,
                        const struct group_describe_group *group)
{
    return group->is_other_type
               ? arena_printf(arena,
                              "group \"%.*s\" is not a classic group: use "
                              "ConsumerGroupDescribe",
                              STR_ARG(group->group_id))
               : arena_printf(arena, "there is no group \"%.*s\"",
                              STR_ARG(group->group_id));
}

static void
describe_groups_fill(const struct describe_groups *d,
                     const struct group_describe_group *group,
                     struct describe_groups_response_described_group *out)
{
    struct arena *arena = d->r->arena;

    describe_groups_response_described_group_init(out);
    out->group_id = group->group_id;
    if (group->err == ERR_GROUP_ID_NOT_FOUND) {
        out->group_state = STR_LIT("Dead");
    }
    if (group->err == ERR_GROUP_ID_NOT_FOUND && d->r->version < 6) {
        return;
    }
    if (group->err != ERR_NONE) {
        out->error_code = err_wire(group->err);
        out->error_message = group->err == ERR_GROUP_ID_NOT_FOUND
                                 ? describe_groups_missing(arena, group)
                                 : str_of(err_text(group->err));
        return;
    }
    out->group_state = str_of(group->state);
    out->protocol_type = group->protocol_type;
    out->protocol_data = group->protocol;
    describe_groups_members(arena, group, out);
    if (d->body.include_rebalance_reason) {
        out->rebalance_reason = str_of(group->reason);
        out->assignor = group->assignor;
        out->assignor_note = group->assignor_note;
    }
}

static void describe_groups_done(struct coordinator_ask *ask)
{
    struct describe_groups *d =
        container_of(ask, struct describe_groups, describe.ask);
    struct describe_groups_response response;

    describe_groups_response_init(&response);
    response.groups_count = d->describe.groups_count;
    response.groups = arena_array(d->r->arena, (size_t)response.groups_count,
                                  sizeof(*response.groups));
    for (int32_t i = 0; i < response.groups_count; i++) {
        struct describe_groups_response_described_group *out =
            &response.groups[i];

        describe_groups_fill(d, &d->describe.groups[i], out);
        if (!str_is_null(d->denials[i])) {
            out->error_message = d->denials[i];
        }
        if (d->body.include_authorized_operations && out->error_code == 0) {
            out->authorized_operations =
                authorize_operations(d->r, ACL_GROUP, out->group_id);
        }
    }
    API_ANSWER(d->r, describe_groups, &response, 512);
}

void handle_describe_groups(struct api_request *r)
{
    struct describe_groups *d = ARENA_NEW(r->arena, struct describe_groups);
    struct group_describe_groups *describe = &d->describe;

    if (!API_DECODE(r, describe_groups, &d->body)) {
        return;
    }
    d->r = r;
    describe->ask = ask_make(r, STR_LIT(""), describe_groups_done);
    describe->groups_count = MAX(d->body.groups_count, 0);
    describe->groups = arena_array(r->arena, (size_t)describe->groups_count,
                                   sizeof(*describe->groups));
    d->denials = arena_array(r->arena, (size_t)describe->groups_count,
                             sizeof(*d->denials));
    for (int32_t i = 0; i < describe->groups_count; i++) {
        describe->groups[i].group_id = d->body.groups[i];
        describe->groups[i].err =
            authorize(r, ACL_GROUP, d->body.groups[i], &d->denials[i]);
    }
    group_describe_groups(describe);
}
