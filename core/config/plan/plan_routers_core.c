/* plan_routers_core.c - refuses a plan after which a queue would wait.
 *
 * No config names the topics of a queue, so only those with offsets count. */
#include "config/plan/plan_private.h"

#include "metadata/model/queue_order_core.h"
#include "metadata/state/readers_core.h"

/* groups: the plan's item; NULL: they do not change. */
static const struct attachment *
plan_router_after(const struct plan_work *work, const struct plan_item *groups,
                  struct str group_id)
{
    const struct state *state = work->input->state;
    struct lineup after;

    if (groups == NULL) {
        return state_queue_settings(state, group_id).router;
    }
    after = plan_outline_groups(groups->lineup, work->arena);
    return queue_settings_declared(&after, state->schema_version, group_id)
        .router;
}

/* placing: the item of the topic's partitioner; NULL: it does not change. */
static bool plan_keeps_order(const struct plan_work *work,
                             const struct attachment *router,
                             const struct topic *topic,
                             const struct plan_item *placing)
{
    const struct plan_item *growth =
        work->input->is_for_broker
            ? NULL
            : plan_find_item(work, PLAN_PARTITIONS, topic->name);
    int32_t partitions =
        growth == NULL ? topic->partitions_count : growth->topic.to;
    const struct attachment_spec *wanted;

    if (placing == NULL) {
        return queue_order_holds(router, topic->partitioner, partitions);
    }
    wanted = &placing->topic.partitioner.wanted->spec;
    return queue_order_holds(
        router,
        str_eq(wanted->words.mode, STR_LIT("live"))
            ? &(struct attachment){.plugin = wanted->plugin,
                                   .options = wanted->options,
                                   .mode = ATTACHMENT_LIVE}
            : NULL,
        partitions);
}

static struct str plan_explain_wait(const struct topic_reader *queue,
                                    struct arena *arena)
{
    return arena_printf(
        arena,
        "%s would wait in topic \"%.*s\", because " QUEUE_ORDER_CAUSE
        ": " QUEUE_ORDER_REMEDY "; if it no longer reads that topic, run "
                                "`tidemark group delete` with --topic",
        readers_name(arena, queue->place.group_id),
        STR_ARG(queue->place.topic_name));
}

static void plan_check_router(struct plan_work *work,
                              const struct topic_reader *queue)
{
    const struct state *state = work->input->state;
    const struct topic *topic = queue->source;
    struct str id = queue->place.group_id;
    struct plan_item *groups = plan_find_item(work, PLAN_LINEUP, STR_LIT(""));
    struct plan_item *placing = plan_find_item(work, PLAN_PLUGIN, topic->name);
    const struct attachment *now = plan_router_after(work, NULL, id);

    if (plan_keeps_order(work, plan_router_after(work, groups, id), topic,
                         placing) ||
        (work->input->allow_delete &&
         plan_find_item(work, PLAN_DELETE, queue->place.topic_name) != NULL)) {
        return;
    }
    /* An apply ends the grace after an upgrade, even if it changes nothing. */
    if (!work->input->is_for_broker) {
        plan_add(work, PLAN_ERROR, RESOURCE_GROUPS, "settings")->why =
            plan_explain_wait(queue, work->arena);
        return;
    }
    /* A broker leaves out only the edits that would stop a working queue. It
     * stores its first queues, because the defaults could skip their jobs. */
    if (!plan_keeps_order(work, now, topic, NULL)) {
        return;
    }
    if (groups != NULL && lineup_has_queues(state_assignors(state)) &&
        !plan_keeps_order(work, plan_router_after(work, groups, id), topic,
                          NULL)) {
        plan_item_refuse(groups, plan_explain_wait(queue, work->arena));
        groups = NULL;
    }
    if (placing != NULL &&
        !plan_keeps_order(work, plan_router_after(work, groups, id), topic,
                          placing)) {
        plan_item_refuse(placing, plan_explain_wait(queue, work->arena));
    }
}

void plan_check_routers(struct plan_work *work)
{
    const struct state *state = work->input->state;
    struct topic_readers all;

    if (state->schema_version < QUEUE_DEFAULTS_LEVEL) {
        return;
    }
    all = readers_list(state, work->arena);
    for (int32_t i = 0; i < all.count; i++) {
        if (groups_is_share(&state->groups, all.items[i].place.group_id)) {
            plan_check_router(work, &all.items[i]);
        }
    }
}
