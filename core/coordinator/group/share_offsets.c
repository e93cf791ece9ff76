/* share_offsets.c - see share_offsets.h. */
#include "coordinator/group/share_offsets.h"

#include "coordinator/group/coordinator_private.h"
#include "coordinator/group/survey.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/stored_queue_core.h"

enum { SHARE_SURVEY_MS = 2000 };

struct share_survey {
    struct share_offsets *offsets;
    struct describe_share_group_offsets_response_group *group;
    struct seating seating; /* its topics are parallel to the group's */
    struct survey survey;
};

/* For another cluster's mirror, an added partition starts at 0 even before a
 * worker has read it. The copy could not tell that it was added. */
static int32_t share_offsets_first_added(const struct share_offsets *offsets,
                                         const struct state *state,
                                         struct str group_id,
                                         struct uuid topic_id)
{
    return offsets->has_finished && !offsets->is_worker
               ? offsets_first_partitions(&state->offsets, group_id, topic_id)
               : INT32_MAX;
}

static void share_offsets_list_all(
    const struct share_offsets *offsets, const struct state *state,
    const struct offsets_group *all,
    struct describe_share_group_offsets_response_group *group)
{
    struct arena *arena = offsets->ask.arena;

    group->topics_count = all->count;
    group->topics =
        arena_array(arena, (size_t)all->count, sizeof(*group->topics));
    for (int32_t t = 0; t < all->count; t++) {
        const struct offsets_topic *from = &all->topics[t];
        struct describe_share_group_offsets_response_topic *out =
            &group->topics[t];
        const struct topic *topic =
            topics_find_id(&state->topics, from->topic_id);
        int32_t end =
            (topic_is_view(topic) ? topics_find(&state->topics, topic->view_of)
                                  : topic)
                ->partitions_count;
        int32_t added =
            MIN(share_offsets_first_added(offsets, state, group->group_id,
                                          from->topic_id),
                end);

        out->topic_id = from->topic_id;
        out->topic_name = arena_str(arena, topic->name);
        out->partitions =
            arena_array(arena, (size_t)(from->count + end - added),
                        sizeof(*out->partitions));
        for (int32_t i = 0; i < from->count; i++) {
            out->partitions[out->partitions_count++].partition_index =
                from->items[i].partition;
        }
        for (int32_t p = added; p < end; p++) {
            if (offsets_find(&state->offsets, group->group_id, from->topic_id,
                             p) == NULL) {
                out->partitions[out->partitions_count++].partition_index = p;
            }
        }
    }
}

static void share_offsets_release(struct share_offsets *offsets)
{
    if (--offsets->open == 0) {
        coordinator_ask_answer(&offsets->ask, ERR_NONE);
    }
}

static void
share_offsets_fill(const struct share_survey *s, struct uuid topic_id,
                   const struct seating_partition *p,
                   struct describe_share_group_offsets_response_partition *out)
{
    const struct state *state = controller_state(s->survey.node->controller);
    const struct offset *offset =
        offsets_find(&state->offsets, s->group->group_id, topic_id, p->id);
    const struct stored_queue *queue = offset == NULL ? NULL : offset->queue;

    out->start_offset = offset == NULL ? -1 : offset->offset;
    if (out->start_offset < 0 &&
        p->id >= share_offsets_first_added(s->offsets, state,
                                           s->group->group_id, topic_id)) {
        out->start_offset = 0;
    }
    out->leader_epoch = queue == NULL ? 0 : queue->next_epoch;
    if (s->offsets->is_worker && offset != NULL &&
        offset->leader_epoch == MIRROR_OFFSET_EPOCH) {
        out->leader_epoch = MIRROR_OFFSET_EPOCH;
    }
    if (s->offsets->has_finished && queue != NULL) {
        out->finished_count =
            stored_queue_finished(queue, s->offsets->ask.arena, &out->finished);
    }
    out->lag = out->start_offset < 0 || p->committed < 0 ? -1 : p->lag;
    if (queue != NULL && out->lag >= 0) { /* it may have moved meanwhile */
        out->lag = queue->open + MAX(p->committed + p->lag - queue->next, 0);
    }
}

static void share_offsets_surveyed(struct survey *survey)
{
    struct share_survey *s = container_of(survey, struct share_survey, survey);

    for (int32_t t = 0; t < s->group->topics_count; t++) {
        for (int32_t i = 0; i < s->group->topics[t].partitions_count; i++) {
            struct describe_share_group_offsets_response_partition *out =
                &s->group->topics[t].partitions[i];
            int32_t at =
                seating_find_partition(&s->seating, t, out->partition_index);

            if (at != SEATING_NONE && out->error_code == 0) {
                share_offsets_fill(s, s->group->topics[t].topic_id,
                                   &s->seating.partitions[at], out);
            }
        }
    }
    share_offsets_release(s->offsets);
}

static enum err
share_offsets_survey(struct share_offsets *offsets,
                     struct describe_share_group_offsets_response_group *group)
{
    const struct coordinator *coordinator = offsets->ask.coordinator;
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct offsets_group *all =
        offsets_find_group(&state->offsets, group->group_id);
    struct arena *arena = offsets->ask.arena;
    enum err err = coordinator_admit(coordinator, group->group_id);
    struct share_survey *s;

    if (err || all == NULL ||
        coordinator_type(coordinator, group->group_id) != GROUP_TYPE_SHARE) {
        return err;
    }
    if (arena_used_bytes(arena) > COMMITTED_FETCH_BYTES) {
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    if (group->topics_count < 0) {
        share_offsets_list_all(offsets, state, all, group);
    }
    s = ARENA_NEW(arena, struct share_survey);
    *s = (struct share_survey){
        offsets,
        group,
        {.group_id = group->group_id,
         .topics = arena_array(arena, (size_t)group->topics_count,
                               sizeof(*s->seating.topics)),
         .topics_count = group->topics_count},
        {.node = &coordinator->options,
         .seating = &s->seating,
         .arena = arena,
         .wait_ms = SHARE_SURVEY_MS,
         .done = share_offsets_surveyed}};
    for (int32_t t = 0; t < group->topics_count; t++) {
        s->seating.topics[t].name = group->topics[t].topic_name;
    }
    offsets->open++;
    if (survey_start(&s->survey, NULL) != ERR_NONE) {
        offsets->open--;
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    return ERR_NONE;
}

static void share_offsets_run(struct coordinator_ask *ask)
{
    struct share_offsets *offsets =
        container_of(ask, struct share_offsets, ask);

    offsets->open = 1;
    for (int32_t i = 0; i < offsets->response.groups_count; i++) {
        struct describe_share_group_offsets_response_group *group =
            &offsets->response.groups[i];

        if (group->error_code == 0) {
            group->error_code = err_wire(share_offsets_survey(offsets, group));
        }
    }
    share_offsets_release(offsets);
}

void share_offsets_describe(struct share_offsets *offsets)
{
    coordinator_ask_start(&offsets->ask, share_offsets_run);
}
