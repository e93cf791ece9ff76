/* export_state.c - reads a cluster from the metadata of a local broker. */
#include "tools/plan/export.h"
#include "metadata/model/defaults_core.h"
#include "base/array.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/letters_core.h"
#include "plugin/attach/internal_topics.h"

/* The topic whose dead letters the broker keeps in this one; NULL: none. */
static const struct topic *export_find_owner(const struct state *state,
                                             const struct map *queued,
                                             const struct topic *topic)
{
    struct str name = topic_name_without_dlq(topic->name);
    const struct topic *owner =
        str_is_null(name) ? NULL : topics_find(&state->topics, name);

    return owner != NULL &&
                   (topic_has_dead_letters(owner) || map_find(queued, name))
               ? owner
               : NULL;
}

/* Whether it is a NAME.dlq or NAME.state as the broker creates it. */
static bool export_is_internal(struct export *export, const struct topic *topic,
                               const struct topic *owner)
{
    const struct pipeline *pipeline =
        pipelines_find_owner(export->state->topics.pipelines, topic->name);
    bool is_state = str_is_null(topic_name_without_dlq(topic->name));
    struct internal_topics wanted;
    struct command_create_topic usual;
    int32_t same = 0;

    if (pipeline != NULL && topic->partitions_count == 1) {
        wanted = internal_topics_of_pipeline(pipeline, export->state);
    } else if (owner != NULL) {
        wanted = internal_topics_of(owner);
    } else {
        return false;
    }
    if (wanted.topic == NULL) { /* the pipeline's source was a copy */
        return false;
    }
    if (wanted.retention_ms == 0 &&
        letters_are_prolonged(&topic->settings,
                              &export->state->topics.defaults)) {
        wanted.retention_ms = topic->settings.retention_ms;
    }
    usual = internal_topics_describe(&wanted, is_state, &export->arena);
    for (int32_t i = 0; i < usual.configs_count; i++) {
        same += str_eq(topic_find_override(topic, usual.configs[i].name),
                       usual.configs[i].value);
    }
    return same == topic->overrides_count && !topic_has_partitioner(topic) &&
           !topic_has_shadow(topic) && lineup_count(topic->serializers) == 0;
}

/* 0: the partitions have different numbers of replicas. */
static int32_t export_count_replicas(const struct topic *topic)
{
    int32_t count = topic_partition_target_count(&topic->partitions[0]);

    for (int32_t i = 1; i < topic->partitions_count; i++) {
        if (topic_partition_target_count(&topic->partitions[i]) != count) {
            return 0;
        }
    }
    return count;
}

/* Whether `unmanaged` leaves it out. A topic stays if a file has given it a
 * label or a plugin, or if the export's views or pipelines need it. */
static bool export_ignores(struct export *export, const struct topic *topic)
{
    const struct topics *topics = &export->state->topics;
    struct topic **views;
    bool is_needed;

    if (export->file == NULL ||
        !settings_ignores_topic(export->file, topic->name)) {
        return false;
    }
    is_needed = topic_has_plugins(topic) ||
                topics_views_of(topics, topic, &export->arena, &views) > 0;
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        is_needed |= label_is(topic->overrides[i].name);
    }
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        is_needed |= pipeline_uses(topics->pipelines->items[i], topic->name);
    }
    return !is_needed;
}

static void export_take_topic(struct export *export, const struct map *queued,
                              const struct topic *topic)
{
    const struct topic *owner = export_find_owner(export->state, queued, topic);
    struct export_topic *out;

    if (topic->is_lanes || topic_name_is_reserved(topic->name) ||
        !export_selects(export, topic->name) || export_ignores(export, topic) ||
        export_is_internal(export, topic, owner)) {
        return;
    }
    out = &export->topics[export->count++];
    out->name = topic->name;
    if (owner == NULL) {
        out->partitions = topic->partitions_count;
        out->replicas = export_count_replicas(topic);
        out->follows_cluster = topic->replication_factor == TOPIC_FACTOR_UNSET;
    }
    out->configs.items =
        arena_array(&export->arena, (size_t)topic->overrides_count,
                    sizeof(out->configs.items[0]));
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        if (str_eq(topic->overrides[i].name, STR_LIT(TOPIC_MIRROR)) ||
            (owner != NULL && export_selects(export, owner->name) &&
             str_eq(topic->overrides[i].name, STR_LIT("retention.ms")) &&
             lineup_sets_retention(owner->serializers,
                                   topic->overrides[i].value)) ||
            export_take_label(out, topic->overrides[i].name,
                              topic->overrides[i].value, &export->arena)) {
            continue;
        }
        out->configs.items[out->configs.count++] =
            export_config_of(topic->overrides[i].name,
                             topic->overrides[i].value, &export->arena);
    }
    if (topic_has_partitioner(topic)) {
        out->partitioner = topic->partitioner;
    }
    if (topic_has_shadow(topic)) {
        out->shadow = topic->shadow;
    }
    if (lineup_count(topic->serializers) > 0) {
        out->serializers = topic->serializers;
    }
}

static void export_take_view(struct export *export, const struct topic *view)
{
    if (export_selects(export, view->name)) {
        export->topics[export->count++] = (struct export_topic){
            .name = view->name,
            .view = view->view_definition,
            .serializers =
                lineup_count(view->serializers) > 0 ? view->serializers : NULL};
    }
}

static void export_take_pipeline(struct export *export, struct str name)
{
    const struct lineup *lineup =
        topics_find_lineup(&export->state->topics, name);

    if (export_selects(export, name)) {
        export->topics[export->count++] = (struct export_topic){
            .name = name, .view = lineup->pipeline, .serializers = lineup};
    }
}

static void export_take_defaults(struct export *export)
{
    const struct cluster_configs *configs = export->state->configs;
    struct arena *arena = &export->arena;
    struct str name;

    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str value = defaults_in_force(configs, name, arena);

        if (!str_is_null(defaults_dynamic(configs, name)) ||
            (!str_is_null(value) &&
             !str_eq(value, defaults_built_in(name, arena)))) {
            *ARRAY_PUSH_LEAN(arena, export->defaults.items,
                             export->defaults.count) =
                (struct export_config){.name = name, .value = value};
        }
    }
}

void export_read_state(struct export *export, const struct state *state)
{
    struct topic *topic;
    const struct pipelines *pipelines = state->topics.pipelines;
    size_t count = (size_t)pipelines_count(pipelines);
    struct map queued = state_find_queue_letters(state);
    size_t at = 0;

    while (topics_next(&state->topics, &at, &topic)) {
        count++;
    }
    for (at = 0; topics_next_view(&state->topics, &at, &topic);) {
        count++;
    }
    export->state = state;
    export->auth = export->patterns_count == 0 ? state->auth : NULL;
    export->cluster_id = str_of(state->cluster_id);
    export->topics =
        arena_array(&export->arena, count, sizeof(export->topics[0]));
    at = 0;
    while (topics_next(&state->topics, &at, &topic)) {
        export_take_topic(export, &queued, topic);
    }
    map_fini(&queued);
    for (at = 0; topics_next_view(&state->topics, &at, &topic);) {
        export_take_view(export, topic);
    }
    for (int32_t i = 0; i < pipelines_count(pipelines); i++) {
        export_take_pipeline(export, pipelines->items[i]->name);
    }
    if (export->patterns_count == 0) {
        export_take_defaults(export);
    }
    export_sort(export);
}
