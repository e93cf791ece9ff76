/* consumer_planning_core.c - which assignor a group has, when it runs, and what
 * becomes of its plan.
 *
 * The group awaits one plan at a time. Changes that come meanwhile share the
 * next plan. */
#include "coordinator/consumer/consumer_private.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/must.h"
#include "coordinator/consumer/consumer_plan_core.h"

static const char *const consumer_assignor_names[CONSUMER_PLUGIN] = {
    [CONSUMER_UNIFORM] = "uniform",
    [CONSUMER_RANGE] = "range",
};

enum consumer_assignor consumer_planning_parse(struct str name)
{
    for (int i = 0; i < CONSUMER_PLUGIN; i++) {
        if (str_eq(name, str_of(consumer_assignor_names[i]))) {
            return (enum consumer_assignor)i;
        }
    }
    return CONSUMER_PLUGIN;
}

static struct consumer_plugin
consumer_planning_plugin(const struct consumer_group *group)
{
    return group->context->find_plugin(group->context, group->id);
}

enum consumer_assignor
consumer_planning_vote(const struct consumer_group *group)
{
    return group->votes[CONSUMER_RANGE] > group->votes[CONSUMER_UNIFORM]
               ? CONSUMER_RANGE
               : CONSUMER_UNIFORM;
}

static enum consumer_assignor
consumer_planning_choose(const struct consumer_group *group)
{
    return str_is_null(consumer_planning_plugin(group).name)
               ? consumer_planning_vote(group)
               : CONSUMER_PLUGIN;
}

struct str consumer_planning_name(const struct consumer_group *group)
{
    enum consumer_assignor assignor = consumer_planning_choose(group);

    if (group->is_share) {
        return STR_LIT("simple"); /* Kafka's name */
    }
    return assignor == CONSUMER_PLUGIN
               ? consumer_planning_plugin(group).name
               : str_of(consumer_assignor_names[assignor]);
}

uint64_t consumer_planning_digest(const struct consumer_group *group)
{
    uint64_t digest = 0;

    fingerprint_text(&digest, consumer_planning_name(group));
    fingerprint_int(&digest, (int64_t)consumer_planning_plugin(group).version);
    return digest;
}

/* reason: NULL if the next plan is not a fallback. */
static void consumer_planning_fall_back(struct consumer_group *group,
                                        const char *reason)
{
    mem_free(group->fallback);
    group->fallback = reason == NULL ? NULL : mem_dupz(reason);
    group->planning.falls_back = reason != NULL;
}

/* Why the plugin cannot be asked now; NULL: it can. */
static const char *
consumer_planning_find_obstacle(const struct consumer_group *group)
{
    if (group->planning.late != NULL) {
        return "its last run has not ended yet";
    }
    if (group->members_count > SEATING_ITEMS_MAX ||
        map_count(&group->topics) > SEATING_ITEMS_MAX ||
        group->subscriptions > SEATING_SUBSCRIPTIONS_MAX) {
        return "the group has too many members, topics or subscriptions for a "
               "plugin";
    }
    return NULL;
}

void consumer_planning_start(struct consumer_group *group, int64_t now_ms,
                             struct consumer_effects *out)
{
    struct consumer_planning *planning = &group->planning;
    enum consumer_assignor assignor;

    if (group->members_count == 0 || group->is_share) {
        group->target_epoch = group->epoch;
        consumer_planning_fall_back(group, NULL);
    }
    if (group->target_epoch == group->epoch || planning->awaited != NULL ||
        group->unmatched_count > 0) {
        return;
    }
    assignor = consumer_planning_choose(group);
    if (assignor != CONSUMER_PLUGIN) {
        consumer_planning_fall_back(group, NULL);
    } else if (!planning->falls_back) {
        consumer_planning_fall_back(group,
                                    consumer_planning_find_obstacle(group));
    }
    if (planning->falls_back) {
        assignor = consumer_planning_vote(group);
    } else if (assignor == CONSUMER_PLUGIN) {
        heap_put(&group->timers, &planning->timer.node,
                 now_ms + group->context->limits.plan_wait_ms);
    }
    planning->falls_back = false;
    must(out->plan == NULL);
    out->plan = consumer_plan_open(group, assignor);
    planning->awaited = out->plan;
    planning->epoch = group->epoch;
}

void consumer_planning_expire(struct consumer_group *group)
{
    group->planning.late = group->planning.awaited;
    group->planning.awaited = NULL;
    consumer_planning_fall_back(
        group, "its plan came too late; the plugin threads may be busy");
}

void consumer_planning_retry(struct consumer_group *group)
{
    group->planning.late = NULL;
    group->planning.falls_back = false;
    if (group->members_count > 0 &&
        consumer_planning_choose(group) == CONSUMER_PLUGIN) {
        group->cause = CONSUMER_REASON_ASSIGNOR;
    }
}

/* Members that joined after the plan began have no seat and no target. */
static void consumer_planning_apply(struct consumer_group *group,
                                    const struct consumer_plan *plan)
{
    must(plan->targets != NULL);
    group->target_epoch = plan->seating.generation;
    for (uint32_t i = 0; i < group->members_count; i++) {
        struct consumer_member *member = group->members[i];

        if (member->seat >= 0) {
            consumer_partitions_set(&member->target,
                                    &plan->targets[member->seat]);
            consumer_owner_set_stable(group, member, false);
        }
    }
}

void consumer_planning_end(struct consumer_group *group,
                           const struct consumer_plan *plan,
                           const char *failure)
{
    struct consumer_planning *planning = &group->planning;

    if (plan == planning->late) {
        planning->late = NULL;
        return;
    }
    must(plan == planning->awaited);
    planning->awaited = NULL;
    heap_remove(&group->timers, &planning->timer.node);
    if (plan->seating.generation <= group->target_epoch) {
        return; /* all its members have left */
    }
    if (failure != NULL) {
        consumer_planning_fall_back(group, failure);
    } else {
        consumer_planning_apply(group, plan);
    }
}
