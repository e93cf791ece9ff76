/* member_walk.c - groups are met by their numbers (base/roster.h), the members
 * of one by their ids, which are copied when the walk comes to the group. */
#include "coordinator/group/member_walk.h"

#include "coordinator/consumer/consumer_describe_core.h"
#include "coordinator/group/coordinator_private.h"

static struct member_view member_view_classic(const struct group *group,
                                              const struct group_member *member)
{
    struct member_view view = {.group_id = group->id,
                               .group_state = group_state_name(group->state),
                               .id = member->id,
                               .instance_id = member->instance_id,
                               .client_id = member->client_id,
                               .client_host = member->client_host,
                               .joined_at_ms = member->joined_at_ms};

    if (group->state == GROUP_STABLE &&
        str_eq(group->protocol_type, STR_LIT("consumer"))) {
        view.assignment =
            member->assignment.len > 0 ? member->assignment : STR_LIT("");
    }
    return view;
}

static struct member_view
member_view_consumer(const struct consumer_group *group,
                     const struct consumer_member *member)
{
    const struct consumer_profile *profile = &member->record.profile;

    return (struct member_view){.group_id = group->id,
                                .group_state = consumer_describe_state_name(
                                    consumer_describe_state(group)),
                                .id = profile->id,
                                .instance_id = profile->instance_id,
                                .client_id = profile->client.id,
                                .client_host = profile->client.host,
                                .joined_at_ms = member->joined_at_ms,
                                .consumer = member,
                                .is_share = group->is_share};
}

uint32_t member_walk_sample(const struct coordinator *coordinator,
                            struct str group_id, struct member_view *out,
                            uint32_t capacity)
{
    const struct hosted *hosted = map_find(&coordinator->groups, group_id);
    uint32_t count = 0;

    if (hosted == NULL) {
        return 0;
    }
    if (hosted->consumer != NULL) {
        const struct consumer_group *group = hosted->consumer;

        for (; count < MIN(capacity, group->members_count); count++) {
            out[count] = member_view_consumer(group, group->members[count]);
        }
        return group->members_count;
    }
    list_each(node, &hosted->group->members)
    {
        if (count == capacity) {
            break;
        }
        out[count++] = member_view_classic(
            hosted->group, container_of(node, struct group_member, node));
    }
    return hosted->group->members_count;
}

/* Goes to the next group; false: there is none. */
static bool member_walk_enter(struct member_walk *walk)
{
    const struct hosted *hosted =
        roster_next(&walk->coordinator->roster, &walk->next_group);
    struct arena *arena = &walk->arena;

    arena_reset(arena);
    walk->count = walk->at = 0;
    if (hosted == NULL) {
        return false;
    }
    walk->group_id = arena_str(arena, hosted_id(hosted));
    walk->count =
        member_walk_sample(walk->coordinator, walk->group_id, NULL, 0);
    walk->members = arena_array(arena, walk->count, sizeof(*walk->members));
    (void)member_walk_sample(walk->coordinator, walk->group_id, walk->members,
                             walk->count);
    for (uint32_t i = 0; i < walk->count; i++) {
        walk->members[i] =
            (struct member_view){.id = arena_str(arena, walk->members[i].id)};
    }
    return true;
}

/* False: the member has left. */
static bool member_walk_find(const struct hosted *hosted, struct str id,
                             struct member_view *out)
{
    const struct consumer_member *consumer =
        hosted->consumer == NULL ? NULL
                                 : consumer_describe_find(hosted->consumer, id);
    const struct group_member *classic =
        hosted->group == NULL ? NULL : group_find_member(hosted->group, id);

    if (consumer != NULL) {
        *out = member_view_consumer(hosted->consumer, consumer);
    } else if (classic != NULL) {
        *out = member_view_classic(hosted->group, classic);
    }
    return consumer != NULL || classic != NULL;
}

bool member_walk_next(struct member_walk *walk, struct member_view *out)
{
    do {
        const struct hosted *hosted =
            map_find(&walk->coordinator->groups, walk->group_id);

        while (hosted != NULL && walk->at < walk->count) {
            if (member_walk_find(hosted, walk->members[walk->at++].id, out)) {
                return true;
            }
        }
    } while (member_walk_enter(walk));
    return false;
}

void member_walk_end(struct member_walk *walk)
{
    arena_reset(&walk->arena);
}

const struct rebalances *
coordinator_rebalances(const struct coordinator *coordinator)
{
    return &coordinator->rebalances;
}
