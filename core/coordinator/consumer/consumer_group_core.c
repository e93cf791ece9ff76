/* consumer_group_core.c - a group's beginning and end, its epoch, and the
 * events that are not requests.
 *
 * An event changes members and topics, and then calls consumer_group_settle(),
 * which alone raises the epoch and asks the shell for work. */
#include "coordinator/consumer/consumer_group_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "coordinator/consumer/consumer_plan_core.h"
#include "coordinator/consumer/consumer_private.h"

enum {
    CONSUMER_TOPIC_BYTES = 200, /* its name, and a place in a map */
    CONSUMER_TARGET_BYTES = 40, /* a partition in a target and in a plan */
    CONSUMER_OWNED_BYTES = 120, /* a partition in its owner's list and a map */
};

struct consumer_group *
consumer_group_open(struct str id, int32_t epoch,
                    const struct consumer_context *context)
{
    struct consumer_group *group = MEM_NEW(struct consumer_group);

    group->id = str_sub(str_dup(id), id.len);
    /* Epoch 0 means "join", so no member may get it. */
    group->epoch = MAX(epoch, 1);
    group->target_epoch = group->epoch;
    group->context = context;
    group->assignor_digest = consumer_planning_digest(group);
    group->storing.is_whole = true; /* classic members may still be stored */
    group->storing.pause.kind = CONSUMER_TIMER_STORE;
    group->planning.timer.kind = CONSUMER_TIMER_PLAN;
    list_init(&group->unasked);
    list_init(&group->storing.changed);
    return group;
}

void consumer_group_close(struct consumer_group *group)
{
    must(group->storing.running.count == 0 && group->storing.next.count == 0);
    while (group->members_count > 0) {
        consumer_member_remove(group, group->members[group->members_count - 1],
                               CONSUMER_REASON_LEFT);
    }
    consumer_changes_clear(group);
    heap_remove(&group->timers, &group->storing.pause.node);
    heap_remove(&group->timers, &group->planning.timer.node);
    heap_fini(&group->timers);
    map_fini(&group->by_id);
    map_fini(&group->by_instance);
    map_fini(&group->owners);
    map_fini(&group->topics);
    map_fini(&group->patterns);
    mem_free(group->storing.running.items);
    mem_free(group->storing.next.items);
    mem_free(group->members);
    mem_free(group->fallback);
    mem_free((char *)group->id.ptr);
    mem_free(group);
}

/* The members' topics are not known while an expression is unmatched, so they
 * are compared only afterwards. An epoch whose plan has not begun needs no
 * successor, because that plan will see the change. */
static void consumer_group_compare(struct consumer_group *group)
{
    uint64_t assignor_digest = consumer_planning_digest(group);
    enum consumer_reason found = CONSUMER_REASON_NONE;

    if (group->unmatched_count == 0 &&
        group->topics_digest != group->members_digest) {
        group->topics_digest = group->members_digest;
        found = CONSUMER_REASON_TOPICS;
    }
    if (!group->is_share && group->assignor_digest != assignor_digest) {
        group->assignor_digest = assignor_digest;
        found = CONSUMER_REASON_ASSIGNOR;
    }
    if (group->cause == CONSUMER_REASON_NONE && group->members_count > 0 &&
        MAX(group->target_epoch, group->planning.epoch) == group->epoch) {
        group->cause = found;
    }
}

void consumer_group_settle(struct consumer_group *group, int64_t now_ms,
                           struct consumer_effects *out)
{
    struct consumer_storing *storing = &group->storing;

    consumer_group_compare(group);
    if (group->cause != CONSUMER_REASON_NONE) {
        group->epoch++;
        group->reason = group->cause;
        group->cause = CONSUMER_REASON_NONE;
        storing->is_due = true;
        out->epoch_raised = true;
    }
    consumer_planning_start(group, now_ms, out);
    if (storing->is_due && !storing->is_requested && !storing->is_running &&
        !consumer_timer_runs(&storing->pause)) {
        storing->is_requested = true;
        out->store = true;
    }
    out->match = !list_is_empty(&group->unasked);
    out->limit_reached |= group->is_cut;
    group->is_cut = false;
}

void consumer_group_refresh(struct consumer_group *group, int64_t now_ms,
                            struct consumer_effects *out)
{
    for (uint32_t i = 0; i < group->members_count; i++) {
        consumer_topics_subscribe(group, group->members[i], false);
    }
    consumer_group_settle(group, now_ms, out);
}

void consumer_group_matched(struct consumer_group *group, struct str expression,
                            const struct str *names, int32_t count,
                            int64_t now_ms, struct consumer_effects *out)
{
    consumer_topics_match(group, expression, names, count);
    consumer_group_settle(group, now_ms, out);
}

void consumer_group_planned(struct consumer_group *group,
                            const struct consumer_plan *plan,
                            const char *failure, int64_t now_ms,
                            struct consumer_effects *out)
{
    consumer_planning_end(group, plan, failure);
    consumer_group_settle(group, now_ms, out);
}

bool consumer_group_replace_late(struct consumer_group *group,
                                 const struct consumer_plan *plan,
                                 int64_t now_ms, struct consumer_effects *out)
{
    if (plan != group->planning.late) {
        return false;
    }
    consumer_planning_retry(group);
    consumer_group_settle(group, now_ms, out);
    return true;
}

static void consumer_group_expire(struct consumer_group *group,
                                  struct consumer_timer *timer)
{
    heap_remove(&group->timers, &timer->node);
    switch (timer->kind) {
    case CONSUMER_TIMER_SESSION:
        consumer_member_remove(
            group, container_of(timer, struct consumer_member, session),
            CONSUMER_REASON_SESSION_EXPIRED);
        break;
    case CONSUMER_TIMER_REBALANCE:
        consumer_member_remove(
            group, container_of(timer, struct consumer_member, rebalance),
            CONSUMER_REASON_REBALANCE_EXPIRED);
        break;
    case CONSUMER_TIMER_PLAN:
        consumer_planning_expire(group);
        break;
    case CONSUMER_TIMER_STORE:
        break; /* consumer_group_settle() asks for the store again */
    }
}

void consumer_group_tick(struct consumer_group *group, int64_t now_ms,
                         struct consumer_effects *out)
{
    while (consumer_group_deadline_ms(group) <= now_ms) {
        consumer_group_expire(group, container_of(heap_first(&group->timers),
                                                  struct consumer_timer, node));
    }
    consumer_group_settle(group, now_ms, out);
}

int64_t consumer_group_deadline_ms(const struct consumer_group *group)
{
    const struct heap_node *first = heap_first(&group->timers);

    return first == NULL ? INT64_MAX : first->key;
}

bool consumer_group_is_idle(const struct consumer_group *group)
{
    return group->members_count == 0 && !group->storing.is_due &&
           !group->storing.is_running;
}

uint64_t consumer_group_bytes(const struct consumer_group *group)
{
    return group->members_count * sizeof(struct consumer_member) +
           group->profile_bytes + group->matched_bytes +
           group->storing.left_bytes + group->subscriptions * sizeof(void *) +
           map_count(&group->topics) * CONSUMER_TOPIC_BYTES +
           (uint64_t)group->partitions_count * CONSUMER_TARGET_BYTES +
           map_count(&group->owners) * CONSUMER_OWNED_BYTES;
}

void consumer_effects_fini(struct consumer_effects *effects)
{
    mem_free(effects->released.items);
    *effects = (struct consumer_effects){0};
}
