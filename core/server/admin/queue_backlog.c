/* queue_backlog.c - see queue_backlog.h. */
#include "server/admin/queue_backlog.h"

#include "coordinator/group/lag.h"
#include "metadata/model/stored_queue_core.h"

/* The topic that has the records of this topic or view, or NULL. */
static const struct topic *backlog_source(const struct admin_call *call,
                                          struct str name)
{
    const struct topics *topics =
        &controller_state(call->options->controller)->topics;

    return topics_resolve(topics, topics_find(topics, name));
}

/* NULL: this broker does not lead the partition. */
static struct replica *backlog_leader(const struct admin_call *call,
                                      const struct queue_report *report)
{
    const struct topic *source = backlog_source(call, report->topic);
    struct replica *replica =
        source == NULL ? NULL
                       : replicas_find(call->options->replicas, source->id,
                                       report->partition);

    return replica != NULL && replica_leads(replica) ? replica : NULL;
}

struct queue_report *queue_backlog_list(struct admin_call *call)
{
    const struct state *state = controller_state(call->options->controller);
    struct queue_report *first = NULL;
    const struct offsets_group *group;

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);

        if (!groups_is_share(&state->groups, id)) {
            continue;
        }
        id = arena_str(&call->arena, id);
        for (int32_t i = 0; i < group->count; i++) {
            const struct topic *topic =
                topics_find_id(&state->topics, group->topics[i].topic_id);
            struct queue_report *report =
                ARENA_NEW(&call->arena, struct queue_report);

            report->group_id = id;
            report->topic = arena_str(&call->arena, topic->name);
            report->next = first;
            first = report;
        }
    }
    return first;
}

int32_t queue_backlog_partitions(const struct admin_call *call,
                                 struct str topic)
{
    const struct topic *source = backlog_source(call, topic);

    return source == NULL ? 0 : source->partitions_count;
}

bool queue_backlog_read(const struct admin_call *call,
                        struct queue_report *report)
{
    const struct controller *controller = call->options->controller;
    const struct state *state = controller_state(controller);
    struct queue_settings settings =
        image_queue_settings(controller_image(controller), report->group_id);
    const struct offset *offset = state_find_offset(
        state, report->group_id, report->topic, report->partition);
    struct replica *replica = backlog_leader(call, report);
    struct queue_stats *stats = &report->stats;

    if (replica == NULL) {
        return false;
    }
    if (offset == NULL || offset->queue == NULL || offset->queue->next < 0) {
        struct uuid id = topics_find(&state->topics, report->topic)->id;

        stats->start = stats->next = replica_start_offset(replica);
        return lag_queue_starts_first(
            controller, &(struct lag_view_place){report->group_id, id,
                                                 report->partition, 0, 0});
    }
    stats->start = offset->offset;
    stats->next = offset->queue->next;
    stats->open = offset->queue->open;
    stats->states[QUEUE_DEAD] =
        stored_queue_count_dead(offset->queue, (int32_t)settings.deliveries);
    stats->states[QUEUE_READY] = stats->open - stats->states[QUEUE_DEAD];
    return true;
}

/* A queue without workers still lists the records that retention has deleted.
 */
int64_t queue_backlog_count(const struct admin_call *call,
                            const struct queue_report *report)
{
    struct replica *replica = backlog_leader(call, report);

    return replica == NULL
               ? -1
               : MIN(report->stats.open +
                         lag_records(replica, report->stats.next),
                     lag_records(replica, replica_start_offset(replica)));
}
