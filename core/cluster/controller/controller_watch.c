/* controller_watch.c - this node's role, and the modules that hear of it. */
#include "cluster/controller/controller_private.h"

#include "base/must.h"

static struct controller_watch *controller_watch_of(struct list *node)
{
    return container_of(node, struct controller_watch, node);
}

void controller_watch(struct controller *controller,
                      struct controller_watch *watch)
{
    list_push(&controller->watches, &watch->node);
}

void controller_unwatch(struct controller_watch *watch)
{
    list_remove(&watch->node);
}

void controller_watch_role(struct controller *controller)
{
    list_each_safe(node, &controller->watches)
    {
        struct controller_watch *watch = controller_watch_of(node);

        if (watch->role != NULL) {
            watch->role(watch);
        }
    }
}

void controller_watch_applied(struct controller *controller,
                              const struct state_result *result)
{
    list_each_safe(node, &controller->watches)
    {
        struct controller_watch *watch = controller_watch_of(node);

        if (watch->applied != NULL) {
            watch->applied(watch, result);
        }
    }
}

void controller_watch_installed(struct controller *controller)
{
    list_each_safe(node, &controller->watches)
    {
        struct controller_watch *watch = controller_watch_of(node);

        if (watch->installed != NULL) {
            watch->installed(watch);
        }
    }
}

void controller_watch_standing(struct controller *controller)
{
    const struct broker *broker = brokers_find(
        meta_state(controller->meta)->brokers, controller->options.node_id);
    bool is_registered =
        broker != NULL && uuid_eq(broker->incarnation, controller->incarnation);
    int64_t epoch = is_registered ? broker->epoch : -1;
    bool may_lead = is_registered && (controller->liveness == NULL ||
                                      liveness_is_fit(controller->liveness));

    if (epoch == controller->broker_epoch && may_lead == controller->may_lead) {
        return;
    }
    controller->broker_epoch = epoch;
    controller->may_lead = may_lead;
    list_each_safe(node, &controller->watches)
    {
        struct controller_watch *watch = controller_watch_of(node);

        if (watch->standing != NULL) {
            watch->standing(watch);
        }
    }
}

int32_t controller_term(const struct controller *controller)
{
    const struct quorum *quorum = controller->quorum;

    return quorum_is_leader(quorum) ? quorum_term(quorum) : 0;
}

int64_t controller_broker_epoch(const struct controller *controller)
{
    return controller->broker_epoch;
}

bool controller_may_lead(const struct controller *controller)
{
    return controller->may_lead;
}

int32_t controller_leader_id(const struct controller *controller)
{
    return quorum_node_id(quorum_leader(controller->quorum));
}

/* Lists the members as this node's log has them; gives their number. */
static int32_t controller_list_members(const struct quorum *quorum,
                                       struct controller_member *out)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(quorum, members);
    bool leads = quorum_is_leader(quorum);

    for (uint32_t i = 0; i < count; i++) {
        out[i] = (struct controller_member){
            .node_id = quorum_node_id(members[i].id),
            .is_voter = members[i].votes,
            .end = leads ? (int64_t)members[i].stored + 1 : -1,
            .silent_ms = leads ? members[i].silent_ms : -1};
    }
    return (int32_t)count;
}

struct controller_quorum controller_quorum(const struct controller *controller)
{
    const struct quorum *quorum = controller->quorum;

    must(loop_is_current(controller_loop(controller)));
    return (struct controller_quorum){
        .leader_id = controller_leader_id(controller),
        .term = quorum_term(quorum),
        .committed_end = (int64_t)quorum_applied(quorum) + 1,
        .end = (int64_t)quorum_last(quorum) + 1,
        .members = controller->members,
        .members_count =
            controller->members_count > 0
                ? controller->members_count
                : controller_list_members(quorum, controller->members)};
}
