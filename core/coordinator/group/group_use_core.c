/* group_use_core.c - see group_use_core.h. */
#include "coordinator/group/group_use_core.h"

#include "coordinator/consumer/embedded_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/readers_core.h"

struct group_use group_use_of(const struct state *state, struct str group_id)
{
    const struct stored_group *stored = groups_find(&state->groups, group_id);
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, group_id);
    struct group_use use = {.at_ms = -1};

    if (stored != NULL) {
        use.has_members = stored->members_count > 0;
        use.at_ms = stored->saved_at_ms;
    }
    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        const struct offsets_topic *topic = &group->topics[t];

        use.offsets += topic->count;
        for (int32_t i = 0; i < topic->count; i++) {
            use.at_ms = MAX(use.at_ms, topic->items[i].committed_at_ms);
        }
    }
    return use;
}

static const char *use_find_topic_need(const struct state *state,
                                       struct str group_id,
                                       const struct offsets_topic *offsets)
{
    const struct topic *source = topics_resolve(
        &state->topics, topics_find_id(&state->topics, offsets->topic_id));

    for (int32_t i = 0; i < offsets->count; i++) {
        const struct offset *offset = &offsets->items[i];

        if (offset->leader_epoch == MIRROR_OFFSET_EPOCH &&
            mirror_is_read_only(source->settings.mirror)) {
            return "mirror";
        }
        if (offset->queue != NULL && offset->queue->open > 0) {
            return "queue";
        }
    }
    return barrier_is_over(source->barrier) ||
                   barrier_ignores(source->barrier, group_id)
               ? NULL
               : "keep_order";
}

const char *group_use_find_need(const struct state *state, struct str group_id)
{
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, group_id);
    const char *need = NULL;
    size_t prefix = strlen(MIRROR_ID_PREFIX);

    if (!str_is_null(pipeline_of_group(group_id))) {
        return "pipeline";
    }
    if (group_id.len > prefix &&
        memcmp(group_id.ptr, MIRROR_ID_PREFIX, prefix) == 0) {
        return "mirror";
    }
    if (transactions_has_group(&state->transactions, group_id)) {
        return "transaction";
    }
    for (int32_t t = 0; need == NULL && group != NULL && t < group->count;
         t++) {
        need = use_find_topic_need(state, group_id, &group->topics[t]);
    }
    return need;
}

/* ---- pairs ---- */

/* group: NULL is accepted. */
static int64_t use_count_committed(const struct state *state,
                                   const struct offsets_group *group)
{
    struct str id = group == NULL
                        ? STR_NULL
                        : str_sub(group->group_id, group->group_id_bytes);
    int64_t count = group == NULL ? 0 : group->count;

    for (int32_t t = 0; !str_is_null(pipeline_of_group(id)) && t < group->count;
         t++) {
        count -= readers_has_left(
            state, id,
            topics_find_id(&state->topics, group->topics[t].topic_id));
    }
    return count;
}

/* The assigned topics in which the group has not committed. */
static int64_t use_count_assigned(const struct state *state,
                                  const struct stored_group *stored,
                                  const struct offsets_group *group)
{
    struct map seen = {0}; /* a set of ids */
    int64_t count = 0;

    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        (void)map_put(&seen,
                      str_sub(&group->topics[t].topic_id, sizeof(struct uuid)),
                      &seen);
    }
    for (int32_t m = 0; m < stored->members_count; m++) {
        struct consumer_protocol_assignment read;
        struct arena arena = {0};
        bool is_good = embedded_read_assignment(stored->members[m].assignment,
                                                &arena, &read);

        for (int32_t t = 0; is_good && t < read.assigned_partitions_count;
             t++) {
            const struct topic *topic =
                topics_find(&state->topics, read.assigned_partitions[t].topic);

            count += topic != NULL &&
                     read.assigned_partitions[t].partitions_count > 0 &&
                     map_put(&seen, str_sub(&topic->id, sizeof(topic->id)),
                             &seen) == NULL;
        }
        arena_reset(&arena);
    }
    map_fini(&seen);
    return count;
}

struct group_pairs group_use_count_pairs(const struct state *state)
{
    const struct offsets_group *group;
    const struct stored_group *stored;
    struct group_pairs pairs = {0};

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        pairs.all += use_count_committed(state, group);
    }
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        int64_t assigned = 0;

        if (stored->members_count == 0) {
            continue;
        }
        group = offsets_find_group(&state->offsets, stored->group_id);
        if (str_eq(stored->protocol_type, STR_LIT("consumer"))) {
            assigned = use_count_assigned(state, stored, group);
        }
        pairs.all += assigned;
        pairs.with_members += assigned + use_count_committed(state, group);
    }
    return pairs;
}
