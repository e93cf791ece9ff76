/* partition_change.c - two steps of a flow. Without a controller they end the
 * flow with an error, which the handler gives for the whole request. */
#include "server/api/partition_change.h"

#include "server/api/authorize.h"

enum { PARTITIONS_MAX = 100000 };

static void partition_change_caught_up(struct controller_barrier *barrier)
{
    struct partition_change *p =
        container_of(barrier, struct partition_change, barrier);

    flow_resume(&p->r->flow, api_change_err(barrier->err));
}

enum flow_verdict partition_change_catch_up(struct flow *flow)
{
    struct partition_change *p = api_own(flow);

    p->denied = authorize_cluster(p->r, &p->denial);
    if (p->denied != ERR_NONE) {
        return FLOW_NEXT;
    }
    p->barrier.controller = p->r->api->options.controller;
    p->barrier.done = partition_change_caught_up;
    controller_catch_up(&p->barrier);
    return FLOW_WAIT;
}

bool partition_change_reserve(struct partition_change *p, size_t count)
{
    if (count > PARTITIONS_MAX) {
        p->r->flow.err = ERR_POLICY_VIOLATION;
        return false;
    }
    p->results = arena_array(p->r->arena, count, sizeof(*p->results));
    return true;
}

void partition_change_answer(const struct partition_change *p,
                             struct partition_change_result result,
                             enum err err)
{
    const char *text = err == ERR_POLICY_VIOLATION
                           ? "a request may name 100000 partitions"
                       : err == p->denied ? p->denial.ptr
                                          : p->explain(err);

    *result.error_code = err_wire(err);
    *result.error_message = err == ERR_NONE
                                ? STR_NULL
                                : str_of(text != NULL ? text : err_text(err));
}

bool partition_change_refuses_view(const struct partition_change *p,
                                   struct partition_change_result result,
                                   const struct topic *topic)
{
    if (p->denied != ERR_NONE || topic == NULL || !topic_is_view(topic)) {
        return false;
    }
    *result.error_code = err_wire(ERR_POLICY_VIOLATION);
    *result.error_message = STR_LIT(
        "a view has the replicas and leaders of its source: name that topic");
    return true;
}

static void partition_change_done(struct controller_change *change)
{
    struct partition_change *p =
        container_of(change, struct partition_change, change);
    enum err err = api_change_err(change->err);

    for (int32_t i = 0; i < p->count; i++) {
        partition_change_answer(p, p->results[i], err);
    }
    for (uint32_t i = 0; i < change->refusals_count; i++) {
        const struct state_refusal *refusal = &change->refusals[i];

        /* The command has ids, but the client has named its topics. */
        partition_change_answer(p, p->results[refusal->entry],
                                refusal->err == ERR_UNKNOWN_TOPIC_ID
                                    ? ERR_UNKNOWN_TOPIC_OR_PARTITION
                                    : refusal->err);
    }
    controller_change_end(change);
    flow_resume(&p->r->flow, err);
}

enum flow_verdict partition_change_propose(struct flow *flow)
{
    struct partition_change *p = api_own(flow);

    if (p->count == 0) {
        return FLOW_NEXT;
    }
    p->change.controller = p->r->api->options.controller;
    p->change.by = api_author(p->r);
    p->change.done = partition_change_done;
    controller_change(&p->change);
    return FLOW_WAIT;
}
