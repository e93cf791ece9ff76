/* consumer_plan_core.c - from a group to a seating, and from its plan to the
 * members' targets. */
#include "coordinator/consumer/consumer_plan_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "coordinator/consumer/consumer_private.h"
#include "plugin/tm/assign_core.h"

#include <stdlib.h>

/* A partition of the last target, by the indexes of the seating. */
struct consumer_seated {
    int32_t topic;
    int32_t index;
    int32_t member;
};

/* The words that scripts know from classic groups. */
static const char *consumer_plan_name_reason(enum consumer_reason reason)
{
    switch (reason) {
    case CONSUMER_REASON_JOINED:
        return "join";
    case CONSUMER_REASON_LEFT:
    case CONSUMER_REASON_SESSION_EXPIRED:
    case CONSUMER_REASON_REBALANCE_EXPIRED:
        return "leave";
    case CONSUMER_REASON_SUBSCRIPTION:
        return "subscription";
    case CONSUMER_REASON_ASSIGNOR:
        return "reload";
    default:
        return "metadata";
    }
}

/* Returns the number of their partitions. */
static size_t consumer_plan_copy_topics(struct consumer_plan *plan,
                                        struct consumer_group *group)
{
    struct seating *seating = &plan->seating;
    size_t count = map_count(&group->topics);
    struct {
        struct str name;
        struct consumer_followed *followed;
    } *sorted = arena_array(&plan->arena, count, sizeof(*sorted));
    size_t partitions = 0;
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&group->topics, &at, &key, &value);) {
        struct consumer_followed *followed = value;

        sorted[seating->topics_count].name = followed->topic.name;
        sorted[seating->topics_count++].followed = followed;
    }
    seating_sort(sorted, seating->topics_count, sizeof(*sorted));
    seating->topics =
        arena_array(&plan->arena, count, sizeof(*seating->topics));
    plan->topic_ids = arena_array(&plan->arena, count, sizeof(struct uuid));
    for (int32_t t = 0; t < seating->topics_count; t++) {
        const struct consumer_topic *topic = &sorted[t].followed->topic;

        sorted[t].followed->seat = t;
        seating->topics[t].name = arena_str(&plan->arena, topic->name);
        seating->topics[t].count = topic->partitions_count;
        plan->topic_ids[t] = topic->id;
        partitions += (size_t)topic->partitions_count;
    }
    return partitions;
}

static void consumer_plan_copy_member(struct consumer_plan *plan,
                                      const struct consumer_member *from)
{
    const struct consumer_profile *profile = &from->record.profile;
    struct arena *arena = &plan->arena;
    struct seating_member *to = &plan->seating.members[from->seat];

    *to = (struct seating_member){
        .id = arena_str(arena, profile->id),
        .instance_id = arena_str(arena, profile->instance_id),
        .client_id = arena_str(arena, str_is_null(profile->client.id)
                                          ? STR_LIT("")
                                          : profile->client.id),
        .host = arena_str(arena, seating_trim_host(profile->client.host)),
        .rack = arena_str(arena, profile->rack),
        .joined_at_ms = from->joined_at_ms,
        .topics =
            arena_array(arena, (size_t)from->topics_count, sizeof(int32_t)),
        .topics_count = from->topics_count};
    for (int32_t i = 0; i < from->topics_count; i++) {
        to->topics[i] = from->topics[i]->seat;
    }
}

static void consumer_plan_copy_target(struct consumer_plan *plan,
                                      const struct consumer_group *group,
                                      const struct consumer_member *member)
{
    const struct consumer_followed *followed = NULL;

    for (int32_t i = 0; i < member->target.count; i++) {
        const struct consumer_partition *partition = &member->target.items[i];

        if (followed == NULL ||
            !uuid_eq(followed->topic.id, partition->topic_id)) {
            followed = consumer_topics_find(group, partition->topic_id);
        }
        if (followed != NULL &&
            partition->index < followed->topic.partitions_count) {
            plan->before[plan->before_count++] = (struct consumer_seated){
                followed->seat, partition->index, member->seat};
        }
    }
}

struct consumer_plan *consumer_plan_open(struct consumer_group *group,
                                         enum consumer_assignor assignor)
{
    struct consumer_plan *plan = MEM_NEW(struct consumer_plan);

    plan->assignor = assignor;
    plan->seating = (struct seating){
        .group_id = arena_str(&plan->arena, group->id),
        .is_consumer = true,
        .wants_range = consumer_planning_vote(group) == CONSUMER_RANGE,
        .generation = group->epoch,
        .reason = consumer_plan_name_reason(group->reason),
        .members = arena_array(&plan->arena, group->members_count,
                               sizeof(struct seating_member)),
        .members_count = (int32_t)group->members_count};
    plan->before =
        arena_array(&plan->arena, consumer_plan_copy_topics(plan, group),
                    sizeof(*plan->before));
    for (uint32_t m = 0; m < group->members_count; m++) {
        group->members[m]->seat = (int32_t)m;
        consumer_plan_copy_member(plan, group->members[m]);
        consumer_plan_copy_target(plan, group, group->members[m]);
    }
    return plan;
}

void consumer_plan_prepare(struct consumer_plan *plan)
{
    struct seating *seating = &plan->seating;

    for (int32_t m = 0; m < seating->members_count; m++) {
        seating_sort_topics(&seating->members[m]);
    }
    for (int32_t i = 0; i < plan->before_count; i++) {
        const struct consumer_seated *old = &plan->before[i];
        const struct seating_topic *topic = &seating->topics[old->topic];

        if (old->index < topic->count) {
            seating->partitions[topic->first + old->index].owner = old->member;
        }
    }
}

void consumer_plan_finish(struct consumer_plan *plan)
{
    const struct seating *seating = &plan->seating;
    struct seating_lists lists = seating_list_plan(seating, &plan->arena);
    struct consumer_partition *rest = arena_array(
        &plan->arena, (size_t)seating->partitions_count, sizeof(*rest));

    plan->targets = arena_array(&plan->arena, (size_t)seating->members_count,
                                sizeof(*plan->targets));
    for (int32_t m = 0; m < seating->members_count; m++) {
        int32_t count = 0;

        for (int32_t p = lists.first[m]; p != SEATING_NONE; p = lists.next[p]) {
            rest[count++] = (struct consumer_partition){
                .topic_id = plan->topic_ids[seating->partitions[p].topic],
                .index = seating->partitions[p].id};
        }
        qsort(rest, (size_t)count, sizeof(*rest), consumer_partitions_compare);
        plan->targets[m] = (struct consumer_partitions){rest, count};
        rest += count;
    }
}

void consumer_plan_run(struct consumer_plan *plan)
{
    must(plan->assignor != CONSUMER_PLUGIN);
    seating_lay_out_any(&plan->seating, &plan->arena);
    consumer_plan_prepare(plan);
    if (plan->assignor == CONSUMER_RANGE) {
        assign_ranges_by_instance(&plan->seating);
    } else {
        assign_evenly(&plan->seating);
    }
    consumer_plan_finish(plan);
}

void consumer_plan_close(struct consumer_plan *plan)
{
    arena_reset(&plan->arena);
    mem_free(plan);
}
