/* live_members.c - the verbs live.members, live.rates and live.left_offsets. */
#include "server/admin/live.h"

#include "coordinator/group/assigned.h"
#include "coordinator/group/lag.h"
#include "coordinator/group/member_walk.h"
#include "metadata/state/readers_core.h"

#include <math.h>

static void live_members_assignment(struct admin_call *call, struct json *row,
                                    const struct member_view *member)
{
    const struct consumer_member *consumer = member->consumer;
    const struct topics *topics =
        &controller_state(call->options->controller)->topics;

    if (consumer != NULL) {
        struct arena arena = {0};
        struct consumer_partitions set =
            member->is_share ? consumer_group_list_shared(consumer, &arena)
                             : consumer->record.owned;

        assigned_write_set(row, "assignment", &set, topics);
        JSON_ADD(row, JSON_NUMBER_OR_NULL("epoch", consumer->record.epoch));
        assigned_write_set(row, "target",
                           member->is_share ? &set : &consumer->target, topics);
        arena_reset(&arena);
    } else if (!str_is_null(member->assignment)) {
        assigned_write_json(row, "assignment", member->assignment);
    } else {
        JSON_ADD(row, JSON_NULL("assignment"));
    }
}

static bool live_members_row(struct admin_call *call)
{
    struct member_view member;
    struct json row;

    if (!member_walk_next(call->own, &member)) {
        return false;
    }
    row = JSON_BEGIN(call->out, JSON_TEXT("group_id", member.group_id),
                     JSON_TEXT("member_id", member.id),
                     JSON_TEXT("instance_id", member.instance_id),
                     JSON_TEXT("client_id", member.client_id),
                     JSON_TEXT("client_host", member.client_host),
                     JSON_WORD("state", member.group_state),
                     JSON_NUMBER_OR_NULL("joined_at", member.joined_at_ms));
    live_members_assignment(call, &row, &member);
    admin_end_row(call, &row);
    return true;
}

static void live_members_end(struct admin_call *call)
{
    member_walk_end(call->own);
    admin_done(call);
}

void live_members(struct admin_call *call)
{
    struct member_walk *walk = ARENA_NEW(&call->arena, struct member_walk);

    walk->coordinator = call->options->coordinator;
    call->own = walk;
    admin_rows(call, live_members_row, live_members_end);
}

int64_t live_rate(double per_second)
{
    return per_second < 0 ? -1 : (int64_t)round(per_second * 1000);
}

static bool live_rates_row(struct admin_call *call)
{
    struct lag_rates rates;

    if (!lag_walk_next_rates(call->own, &rates)) {
        return false;
    }
    if (rates.replica != NULL) {
        ADMIN_ROW(call, JSON_TEXT("group_id", rates.group_id),
                  JSON_TEXT("topic", rates.topic),
                  JSON_NUMBER("partition", rates.partition),
                  JSON_NUMBER_OR_NULL("produced", live_rate(rates.produced)),
                  JSON_NUMBER_OR_NULL("consumed", live_rate(rates.consumed)),
                  JSON_NUMBER_OR_NULL("position", rates.position),
                  JSON_IF(rates.chosen_offset > 0,
                          JSON_NUMBER("chosen_offset", rates.chosen_offset)));
    }
    return true;
}

static void live_rates_end(struct admin_call *call)
{
    lag_walk_end(call->own);
    admin_done(call);
}

void live_rates(struct admin_call *call)
{
    struct lag_walk *walk = ARENA_NEW(&call->arena, struct lag_walk);

    walk->controller = call->options->controller;
    walk->replicas = call->options->replicas;
    lag_walk_begin(walk, admin_text(call, "group"), &call->arena);
    call->own = walk;
    admin_rows(call, live_rates_row, live_rates_end);
}

static bool live_may_describe(const struct admin_call *call,
                              enum acl_resource type, struct str name)
{
    return admin_allows(call, (struct access){ACL_DESCRIBE, type, name});
}

void live_left_offsets(struct admin_call *call)
{
    const struct state *state = controller_state(call->options->controller);
    const struct offsets_group *group;

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);

        for (int32_t i = 0;
             !str_is_null(pipeline_of_group(id)) && i < group->count; i++) {
            const struct topic *topic =
                topics_find_id(&state->topics, group->topics[i].topic_id);

            if (readers_has_left(state, id, topic) &&
                live_may_describe(call, ACL_GROUP, id) &&
                live_may_describe(call, ACL_TOPIC, topic->name)) {
                ADMIN_ROW(call, JSON_TEXT("group_id", id),
                          JSON_TEXT("topic", topic->name));
            }
        }
    }
    admin_done(call);
}
