/* readers_core.c - see readers_core.h. */
#include "metadata/state/readers_core.h"

#include "base/array.h"
#include "base/escape.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/state_checkpoints_core.h"
#include <stdlib.h>

static struct topic_reader readers_make(const struct state *state,
                                        struct str group_id,
                                        const struct topic *topic,
                                        int32_t first_unread)
{
    return (struct topic_reader){{group_id, topic->id, topic->name, 0},
                                 topics_resolve(&state->topics, topic),
                                 first_unread};
}

static void readers_add_queues(const struct state *state,
                               const struct offsets_group *group,
                               struct arena *arena, struct topic_readers *out)
{
    struct str id = str_sub(group->group_id, group->group_id_bytes);
    bool reads_all;

    if (!groups_is_share(&state->groups, id)) {
        return;
    }
    reads_all =
        state_queue_settings(state, id).start_ms == QUEUE_START_EARLIEST;
    for (int32_t i = 0; i < group->count; i++) {
        struct uuid topic_id = group->topics[i].topic_id;
        const struct topic *topic = topics_find_id(&state->topics, topic_id);

        /* Until the promotion, a copied queue does its work at the source. */
        if (group->topics[i].count > 0 &&
            group->topics[i].items[0].leader_epoch == MIRROR_OFFSET_EPOCH &&
            topic_check_mirror(topics_resolve(&state->topics, topic), NULL)) {
            continue;
        }
        *ARRAY_PUSH_LEAN(arena, out->items, out->count) =
            readers_make(state, id, topic,
                         reads_all ? 0
                                   : offsets_first_partitions(&state->offsets,
                                                              id, topic_id));
    }
}

/* Whether the pipeline's checkpoint names the topic as a source. */
static bool readers_has_read(const struct state *state,
                             const struct pipeline *pipeline,
                             const struct topic *topic)
{
    struct str text = state_find_checkpoint(state, pipeline->name);
    char word[sizeof(" source=") + UUID_TEXT_BYTES] = " source=";

    uuid_text(topic->id, word + strlen(word));
    return text.len > 0 &&
           memmem(text.ptr, text.len, word, strlen(word)) != NULL;
}

/* start = "end" holds only until the first commit, which has all partitions.
 * While its group is deleted, a pipeline's position is unknown. The worker
 * reports the missed records when the offsets are back. */
static void readers_add_pipeline(const struct state *state,
                                 const struct pipeline *pipeline,
                                 struct arena *arena, struct topic_readers *out)
{
    struct str id =
        arena_printf(arena, PIPELINE_ID_PREFIX "%.*s", STR_ARG(pipeline->name));

    if (state_find_awaited_copy(state, pipeline) != NULL) {
        return;
    }
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *topic =
            topics_find(&state->topics, pipeline->sources[i]);

        if (topic != NULL &&
            (offsets_find(&state->offsets, id, topic->id, 0) != NULL ||
             (!pipeline->starts_at_end &&
              !readers_has_read(state, pipeline, topic)))) {
            *ARRAY_PUSH_LEAN(arena, out->items, out->count) =
                readers_make(state, id, topic, 0);
        }
    }
}

static int readers_compare(const void *left, const void *right)
{
    const struct topic_reader *a = left;
    const struct topic_reader *b = right;
    int order = uuid_cmp(a->source->id, b->source->id);

    order = order != 0 ? order : str_cmp(a->place.group_id, b->place.group_id);
    return order != 0 ? order : uuid_cmp(a->place.topic_id, b->place.topic_id);
}

struct topic_readers readers_list(const struct state *state,
                                  struct arena *arena)
{
    const struct pipelines *pipelines = state->topics.pipelines;
    const struct offsets_group *group;
    struct topic_readers all = {0};

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        readers_add_queues(state, group, arena, &all);
    }
    for (int32_t i = 0; i < pipelines_count(pipelines); i++) {
        readers_add_pipeline(state, pipelines->items[i], arena, &all);
    }
    if (all.count > 1) {
        qsort(all.items, (size_t)all.count, sizeof(*all.items),
              readers_compare);
    }
    return all;
}

/* Only a router gives a queue an order. */
static bool readers_is_ordered(const struct state *state, struct str group_id)
{
    return !groups_is_share(&state->groups, group_id) ||
           state_queue_settings(state, group_id).router != NULL;
}

static void readers_add_consumer(const struct state *state,
                                 const struct offsets_group *group,
                                 const struct topic *source,
                                 struct arena *arena, struct topic_readers *out)
{
    struct str id = str_sub(group->group_id, group->group_id_bytes);

    for (int32_t i = 0; i < group->count; i++) {
        const struct topic *topic =
            topics_find_id(&state->topics, group->topics[i].topic_id);

        if (topics_resolve(&state->topics, topic) == source &&
            !groups_is_share(&state->groups, id) &&
            str_is_null(pipeline_of_group(id))) {
            *ARRAY_PUSH_LEAN(arena, out->items, out->count) =
                readers_make(state, id, topic, INT32_MAX);
        }
    }
}

struct topic_readers readers_in_order(const struct state *state,
                                      const struct topic *source,
                                      struct arena *arena)
{
    struct topic_readers own =
        readers_of(readers_list(state, arena), source->id);
    const struct offsets_group *group;
    struct topic_readers all = {0};

    for (int32_t i = 0; i < own.count; i++) {
        if (readers_is_ordered(state, own.items[i].place.group_id)) {
            *ARRAY_PUSH_LEAN(arena, all.items, all.count) = own.items[i];
        }
    }
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        readers_add_consumer(state, group, source, arena, &all);
    }
    if (all.count > 1) {
        qsort(all.items, (size_t)all.count, sizeof(*all.items),
              readers_compare);
    }
    return all;
}

struct topic_readers readers_of(struct topic_readers all, struct uuid source_id)
{
    int32_t low = 0;
    int32_t high = all.count;

    while (low < high) {
        int32_t middle = low + (high - low) / 2;

        if (uuid_cmp(all.items[middle].source->id, source_id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    while (high < all.count && uuid_eq(all.items[high].source->id, source_id)) {
        high++;
    }
    return (struct topic_readers){low < high ? &all.items[low] : NULL,
                                  high - low};
}

int64_t readers_position(const struct state *state,
                         const struct topic_reader *reader, int32_t partition,
                         int64_t start)
{
    const struct offset *offset =
        offsets_find(&state->offsets, reader->place.group_id,
                     reader->place.topic_id, partition);

    if (offset == NULL || offset->offset < 0) {
        return partition >= reader->first_unread ? start : INT64_MAX;
    }
    return stored_queue_unfinished(offset, start).first;
}

bool readers_is_awaited(const struct state *state, struct str group_id)
{
    if (state->schema_version < QUEUE_DEFAULTS_LEVEL || state->awaits_apply) {
        return false;
    }
    return groups_is_share(&state->groups, group_id)
               ? state_queue_settings(state, group_id).declared_at_ms != 0
               : !str_is_null(pipeline_of_group(group_id));
}

bool readers_has_left(const struct state *state, struct str group_id,
                      const struct topic *topic)
{
    struct str name = pipeline_of_group(group_id);
    const struct pipeline *pipeline;

    if (str_is_null(name)) {
        return false;
    }
    pipeline = pipelines_find(state->topics.pipelines, name);
    return pipeline == NULL || !pipeline_has_source(pipeline, topic->name);
}

const char *readers_name(struct arena *arena, struct str group_id)
{
    struct str pipeline = pipeline_of_group(group_id);
    bool is_queue = str_is_null(pipeline);
    struct str name = escape_text(arena, is_queue ? group_id : pipeline);

    return arena_printf(arena, "%s \"%.*s\"", is_queue ? "queue" : "pipeline",
                        STR_ARG(name))
        .ptr;
}
