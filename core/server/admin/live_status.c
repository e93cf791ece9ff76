/* live_status.c - the verb live.status: the facts for status_core.h, in the
 * partitions that this broker leads. */
#include "server/admin/live.h"

#include "coordinator/group/lag.h"
#include "metadata/model/barrier_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/status_core.h"
#include "server/queue/queue_survey.h"

struct live_status {
    struct admin_call *call;
    struct queue_survey survey;
    struct map queues; /* status_key() -> struct queue_stats */
    struct lag_walk walk;
};

static struct str status_key(struct arena *arena, struct str group_id,
                             struct str topic, int32_t partition)
{
    return arena_printf(arena, "%d %.*s %.*s", (int)partition, STR_ARG(topic),
                        STR_ARG(group_id));
}

/* NULL: the group has no loaded queue here. */
static const struct queue_stats *
status_find_queue(const struct live_status *live, const struct lag_rates *p)
{
    struct arena scratch = {0};
    const struct queue_stats *stats =
        map_find(&live->queues,
                 status_key(&scratch, p->group_id, p->topic, p->partition));

    arena_reset(&scratch);
    return stats;
}

/* The lowest offset that the queue could deliver; INT64_MAX: its open jobs are
 * not due, and may hold the later ones back. stats: NULL is accepted. */
static int64_t status_queue_position(const struct queue_stats *stats,
                                     const struct lag_rates *p)
{
    const struct stored_queue *stored = p->offset->queue;

    if (stats == NULL) {
        return stored->open > 0 ? p->offset->offset : stored->next;
    }
    if (stats->states[QUEUE_READY] + stats->states[QUEUE_FAILED] > 0) {
        return stats->start;
    }
    if (stats->states[QUEUE_DELAYED] > 0) {
        return INT64_MAX;
    }
    return stats->states[QUEUE_BLOCKED] > 0 ? stats->start : stats->next;
}

/* A new leader does not know what the former one has skipped in a view. So a
 * reader counts as up to date while this one has only skipped records. */
static int64_t status_consumer_position(const struct live_status *live,
                                        const struct status_reader *reader,
                                        const struct lag_rates *p)
{
    const struct topic *topic = topics_find(&reader->state->topics, p->topic);
    struct lag_view_place place = {.group_id = p->group_id,
                                   .view_id = topic->id,
                                   .partition = p->partition,
                                   .at_least = replica_led_from(p->replica)};

    if (!topic_is_view(topic) || status_has_left(reader)) {
        return p->next;
    }
    return MAX(p->next, lag_view_position(live->walk.controller,
                                          live->walk.replicas, &place));
}

/* keep_order holds readers at its barrier, and releases the later records all
 * at once. */
static bool status_is_held(const struct status_reader *reader,
                           const struct lag_rates *p, int64_t position)
{
    const struct order_barrier *barrier = reader->source->barrier;
    int64_t limit = barrier_limit(barrier, p->partition);

    if (limit == INT64_MAX) {
        return barrier != NULL &&
               barrier->since_ms > reader->now_ms - status_patience_ms(reader);
    }
    return position >= replica_records_end(p->replica, limit);
}

static enum status_unread status_find_unread(struct live_status *live,
                                             const struct status_reader *reader,
                                             const struct lag_rates *p)
{
    bool is_queue = p->offset != NULL && p->offset->queue != NULL;
    const struct queue_stats *queue =
        is_queue ? status_find_queue(live, p) : NULL;
    int64_t position = MAX(is_queue ? status_queue_position(queue, p)
                                    : status_consumer_position(live, reader, p),
                           replica_start_offset(p->replica));
    int64_t end =
        replica_records_end(p->replica, replica_last_stable_offset(p->replica));
    int64_t patience_ms = status_patience_ms(reader);
    double usual = p->produced * (double)patience_ms / 1000;
    int64_t old_end;

    if (position >= end) {
        return STATUS_UNREAD_NONE;
    }
    old_end = replica_records_end_at(p->replica, reader->now_ms - patience_ms);
    if (position >= old_end || status_is_held(reader, p, position)) {
        return STATUS_UNREAD_YOUNG;
    }
    /* A delayed job waits only from its due time. A new leader does not know
     * when the earlier records came. */
    if (queue != NULL && queue->states[QUEUE_DELAYED] > 0) {
        return (double)queue->states[QUEUE_READY] < usual ? STATUS_UNREAD_FEW
                                                          : STATUS_UNREAD_OLD;
    }
    return old_end <= replica_led_from(p->replica) &&
                   (double)(end - position) < usual
               ? STATUS_UNREAD_FEW
               : STATUS_UNREAD_OLD;
}

static bool status_row(struct admin_call *call)
{
    struct live_status *live = call->own;
    struct controller *controller = call->options->controller;
    const struct topics *topics = &controller_state(controller)->topics;
    struct status_reader reader;
    struct lag_rates p;
    enum status status;

    if (!lag_walk_next_rates(&live->walk, &p)) {
        return false;
    }
    /* A new leader may not know the last high watermark yet. */
    if (p.replica == NULL || !replica_is_settled(p.replica)) {
        return true;
    }
    reader = (struct status_reader){
        .state = controller_state(controller),
        .group_id = p.group_id,
        .source = topics_resolve(topics, topics_find(topics, p.topic)),
        .offset = p.offset,
        .has_owner = p.owner > 0,
        .now_ms = env_wall_ms(loop_env(controller_loop(controller)))};
    status = status_of(&reader, status_find_unread(live, &reader, &p));
    ADMIN_ROW(call, JSON_TEXT("group_id", p.group_id),
              JSON_TEXT("topic", p.topic),
              JSON_NUMBER("partition", p.partition),
              JSON_WORD("status", status_names[status]),
              JSON_IF(status == STATUS_LATE || status == STATUS_STALLED,
                      JSON_NUMBER("owner", p.owner),
                      JSON_NUMBER_OR_NULL("produced", live_rate(p.produced)),
                      JSON_NUMBER_OR_NULL("consumed", live_rate(p.consumed))));
    return true;
}

static void status_end(struct admin_call *call)
{
    struct live_status *live = call->own;

    lag_walk_end(&live->walk);
    map_fini(&live->queues);
    admin_done(call);
}

static void status_walk_groups(struct queue_survey *survey)
{
    struct live_status *live = container_of(survey, struct live_status, survey);
    struct admin_call *call = live->call;

    for (struct queue_report *at = survey->first; at != NULL; at = at->next) {
        (void)map_put(
            &live->queues,
            status_key(&call->arena, at->group_id, at->topic, at->partition),
            &at->stats);
    }
    lag_walk_begin(&live->walk, admin_text(call, "group"), &call->arena);
    admin_rows(call, status_row, status_end);
}

void live_status(struct admin_call *call)
{
    struct live_status *live = ARENA_NEW(&call->arena, struct live_status);

    live->call = call;
    live->walk.controller = call->options->controller;
    live->walk.replicas = call->options->replicas;
    live->survey = (struct queue_survey){.queues = call->options->queues,
                                         .arena = &call->arena,
                                         .done = status_walk_groups};
    call->own = live;
    queue_survey_start(&live->survey);
}
