/* pipeline_check_core.c - see pipeline_check_core.h. */
#include "metadata/model/pipeline_check_core.h"

#include "base/array.h"
#include "metadata/model/lineage_core.h"

#define CHECK_STATE_NEEDS                                                      \
    "one partition, no plugins, and its own cleanup.policy=compact, "          \
    "tidemark.flush=commit and max.message.bytes of 1MiB or more"

/* The largest entry of a state fits. */
enum { CHECK_STATE_BATCH_BYTES = 1 << 20 };

/* A pipeline, and one of its sources. */
struct check_reader {
    const struct pipeline *pipeline;
    struct str source;
    struct str topic; /* the source, or the topic of that view */
};

struct check {
    const struct pipeline_graph *graph;
    struct str goal;              /* the topic that closes a cycle */
    struct check_reader *readers; /* of the other pipelines' sources */
    size_t readers_count;
    struct map seen; /* the topics that the search has reached */
    struct arena arena;
    struct why *why;
};

struct pipeline_graph pipeline_graph_of(const struct topics *topics)
{
    const struct pipelines *list = topics->pipelines;

    return (struct pipeline_graph){
        .topics = topics,
        .pipelines =
            list == NULL ? NULL : (const struct pipeline *const *)list->items,
        .count = pipelines_count(list)};
}

void pipeline_topic_set(struct pipeline_topic *topic, struct str config,
                        struct str value)
{
    struct topic_settings own = {.flush = TOPIC_FLUSH_ASYNC};

    if (!str_is_null(value)) {
        /* A bad value counts as none. */
        (void)!topic_config_set(&own, config, value, NULL);
    }
    if (str_eq(config, STR_LIT("cleanup.policy"))) {
        topic->cleanup_policy = own.cleanup_policy;
    } else if (str_eq(config, STR_LIT("tidemark.flush"))) {
        topic->is_durable = own.flush == TOPIC_FLUSH_COMMIT;
    } else if (str_eq(config, STR_LIT("max.message.bytes"))) {
        topic->takes_large_batches =
            own.max_message_bytes >= CHECK_STATE_BATCH_BYTES;
    }
}

struct pipeline_topic pipeline_topic_of(const struct pipeline_graph *graph,
                                        struct str name)
{
    const struct topic *topic =
        graph->topics == NULL ? NULL : topics_find(graph->topics, name);
    struct pipeline_topic facts = {.is_missing = graph->topics != NULL};

    if (topic != NULL) {
        facts = (struct pipeline_topic){
            .exists = true,
            .view_of = topic_is_view(topic) ? topic->view_of : STR_NULL,
            .partitions = topic->partitions_count,
            .has_plugins = topic_has_partitioner(topic) ||
                           lineup_count(topic->serializers) > 0,
            .has_dead_letters = topic_has_dead_letters(topic)};
        for (int32_t i = 0; i < topic->overrides_count; i++) {
            pipeline_topic_set(&facts, topic->overrides[i].name,
                               topic->overrides[i].value);
        }
    }
    if (graph->amend != NULL) {
        graph->amend(graph, name, &facts);
    }
    return facts;
}

static struct str check_join(struct check *check, struct str name,
                             const char *suffix)
{
    return arena_printf(&check->arena, "%.*s%s", STR_ARG(name), suffix);
}

/* --- cycles. Each search returns its path to the goal, or null. --- */

static struct check_reader check_reader_of(const struct check *check,
                                           const struct pipeline *pipeline,
                                           int32_t place)
{
    struct str source = pipeline->sources[place];
    struct str view_of = pipeline_topic_of(check->graph, source).view_of;

    return (struct check_reader){pipeline, source,
                                 str_is_null(view_of) ? source : view_of};
}

static struct str check_search_topic(struct check *check, struct str topic);

static struct str check_search_outputs(struct check *check,
                                       struct lineage_node node)
{
    struct lineage lineage = lineage_of(node, &check->arena);
    struct str path = STR_NULL;

    for (size_t i = 0; i < lineage.count && str_is_null(path); i++) {
        if (!lineage_is_input(&lineage.links[i])) {
            path = check_search_topic(check, lineage.links[i].topic);
        }
    }
    return path;
}

static struct str check_search_pipeline(struct check *check,
                                        const struct check_reader *reader)
{
    struct str path =
        check_search_outputs(check, lineage_pipeline(reader->pipeline));

    if (str_is_null(path)) {
        return path;
    }
    path = arena_printf(&check->arena, "pipeline %s -> %.*s",
                        reader->pipeline->name.ptr, STR_ARG(path));
    return str_eq(reader->topic, reader->source)
               ? path
               : arena_printf(&check->arena, "view %s -> %s",
                              reader->source.ptr, path.ptr);
}

static struct str check_search_topic(struct check *check, struct str topic)
{
    struct str path = STR_NULL;

    if (str_eq(topic, check->goal)) {
        return topic;
    }
    if (map_put(&check->seen, topic, check) != NULL) {
        return STR_NULL;
    }
    for (size_t i = 0; i < check->readers_count && str_is_null(path); i++) {
        if (str_eq(check->readers[i].topic, topic)) {
            path = check_search_pipeline(check, &check->readers[i]);
        }
    }
    if (str_is_null(path)) {
        struct lineage_node node = {
            .resource = RESOURCE_TOPIC,
            .name = topic,
            .has_dead_letters =
                pipeline_topic_of(check->graph, topic).has_dead_letters};

        path = check_search_outputs(check, node);
    }
    return str_is_null(path) ? path
                             : arena_printf(&check->arena, "%.*s -> %.*s",
                                            STR_ARG(topic), STR_ARG(path));
}

/* except: the name of a pipeline to leave out, or null. */
static void check_list_readers(struct check *check, struct str except)
{
    for (int32_t i = 0; i < check->graph->count; i++) {
        const struct pipeline *other = check->graph->pipelines[i];

        for (int32_t j = 0;
             !str_eq(other->name, except) && j < other->sources_count; j++) {
            *ARRAY_PUSH_LEAN(&check->arena, check->readers,
                             check->readers_count) =
                check_reader_of(check, other, j);
        }
    }
}

/* Searches from the reader, or without one from the goal's dead letters. */
static enum err check_cycle(struct check *check,
                            const struct check_reader *first)
{
    struct str path =
        first != NULL
            ? check_search_pipeline(check, first)
            : check_search_topic(check, check_join(check, check->goal, ".dlq"));

    map_fini(&check->seen);
    return str_is_null(path)
               ? ERR_NONE
               : why_set(check->why, ERR_INVALID_CONFIG,
                         "records would run in a cycle: %.*s -> %.*s; let a "
                         "pipeline write to another topic",
                         STR_ARG(check->goal), STR_ARG(path));
}

/* --- the other rules. Each returns the fault with its remedy, or NULL. --- */

static const char *check_name(const struct check *check, struct str name)
{
    const struct topics *topics = check->graph->topics;
    const struct lineup *lineup =
        topics == NULL ? NULL : topics_find_lineup(topics, name);

    if (topic_name_check(name, NULL) != ERR_NONE ||
        name.len > TOPIC_LANES_OF_BYTES_MAX) {
        return "is not valid: use 1 to 241 letters, digits, \".\", \"_\" and "
               "\"-\"";
    }
    if (attachment_matches(STR_LIT("__*"), name) ||
        !str_is_null(pipeline_owner_name(name))) {
        return "is reserved: it must not begin with \"__\", or end in \".dlq\" "
               "or \".state\"";
    }
    if (pipeline_topic_of(check->graph, name).exists ||
        (topics != NULL && topics_find(topics, name) != NULL)) {
        return "belongs to a topic or a view: rename the pipeline";
    }
    return lineup != NULL && !lineup_is_pipeline(lineup)
               ? "still has the serializers of a deleted topic: rename the "
                 "pipeline, or first apply state = \"absent\" for that topic"
               : NULL;
}

static bool check_is_state_of(const struct pipeline *pipeline, struct str topic)
{
    return pipeline_owns(pipeline, topic) &&
           str_is_null(topic_name_without_dlq(topic));
}

static bool check_fits_lookup(const struct pipeline_topic *topic)
{
    return !topic->exists ||
           (topic->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
}

static bool check_fits_state(const struct pipeline_topic *topic)
{
    return !topic->exists || (topic->partitions == 1 && !topic->has_plugins &&
                              topic->cleanup_policy == TOPIC_CLEANUP_COMPACT &&
                              topic->is_durable && topic->takes_large_batches);
}

/* place: as for pipeline_topic_at(). */
static const char *check_topic(const struct check *check,
                               const struct pipeline *pipeline, int32_t place)
{
    struct str name = pipeline_topic_at(pipeline, place);
    struct pipeline_topic topic = pipeline_topic_of(check->graph, name);
    bool is_target = place < pipeline->targets_count;

    if (topic_name_is_reserved(name) || pipeline_owns(pipeline, name)) {
        return "is internal: use another topic";
    }
    if (topic.is_missing) {
        return "does not exist or is declared absent: declare it in topics";
    }
    if (place >= pipeline->targets_count + pipeline->lookups_count) {
        return NULL;
    }
    if (!str_is_null(topic.view_of)) {
        return "is a view, which only `from` can name: use a topic";
    }
    for (int32_t i = 0; is_target && i < check->graph->count; i++) {
        if (check_is_state_of(check->graph->pipelines[i], name)) {
            return "holds the state of a pipeline: write to another topic";
        }
    }
    return !is_target && !check_fits_lookup(&topic)
               ? "must be compacted for a lookup: set its own cleanup.policy "
                 "to \"compact\""
               : NULL;
}

static const char *check_state(const struct check *check, struct str name)
{
    struct pipeline_topic topic = pipeline_topic_of(check->graph, name);

    for (int32_t i = 0; i < check->graph->count; i++) {
        if (pipeline_writes(check->graph->pipelines[i], name)) {
            return "is the target of a pipeline, so it cannot hold the state: "
                   "rename this pipeline";
        }
    }
    return check_fits_state(&topic)
               ? NULL
               : "cannot hold the state, which needs " CHECK_STATE_NEEDS
                 ": set these configs if a mirror has copied the state; "
                 "otherwise delete that topic, or rename the pipeline";
}

static enum err check_refuse(const struct check *check, const char *noun,
                             struct str name, const char *fault)
{
    return fault == NULL
               ? ERR_NONE
               : why_set(check->why, ERR_INVALID_CONFIG, "%s \"%.*s\" %s", noun,
                         STR_ARG(name), fault);
}

enum err pipeline_check(const struct pipeline_graph *graph,
                        const struct pipeline *pipeline, struct why *why)
{
    struct check check = {.graph = graph, .why = why};
    struct str name = pipeline->name;
    enum err err =
        check_refuse(&check, "the name", name, check_name(&check, name));
    int32_t others = 0;

    for (int32_t i = 0; i < graph->count; i++) {
        others += !str_eq(graph->pipelines[i]->name, name);
    }
    if (others >= PIPELINES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "a cluster can have %d pipelines: delete or merge some",
                       PIPELINES_MAX);
    }
    check_list_readers(&check, name);
    for (int32_t i = 0; !err && i < pipeline->sources_count; i++) {
        struct check_reader reader = check_reader_of(&check, pipeline, i);

        check.goal = reader.topic;
        err = check_cycle(&check, &reader);
    }
    for (int32_t i = 0;
         !err && !str_is_null(name = pipeline_topic_at(pipeline, i)); i++) {
        err = check_refuse(&check, "topic", name,
                           check_topic(&check, pipeline, i));
    }
    if (!err && pipeline_has_state(pipeline)) {
        name = check_join(&check, pipeline->name, PIPELINE_STATE_SUFFIX);
        err = check_refuse(&check, "topic", name, check_state(&check, name));
    }
    arena_reset(&check.arena);
    return err;
}

enum err pipeline_check_topic(const struct pipeline_graph *graph,
                              struct str name,
                              const struct pipeline_topic *topic,
                              struct why *why)
{
    struct check check = {.graph = graph, .goal = name, .why = why};
    enum err err;

    for (int32_t i = 0; i < graph->count; i++) {
        const struct pipeline *pipeline = graph->pipelines[i];

        if (check_is_state_of(pipeline, name) && !check_fits_state(topic)) {
            return why_set(why, ERR_POLICY_VIOLATION,
                           "topic \"%.*s\" holds the state of a pipeline, so "
                           "it needs " CHECK_STATE_NEEDS,
                           STR_ARG(name));
        }
        if (pipeline_looks_up(pipeline, name) && !check_fits_lookup(topic)) {
            return why_set(
                why, ERR_POLICY_VIOLATION,
                "topic \"%.*s\" is a lookup of the pipeline \"%s\", so it must "
                "stay compacted: first apply that pipeline without it",
                STR_ARG(name), pipeline->name.ptr);
        }
    }
    if (!topic->has_dead_letters) {
        return ERR_NONE;
    }
    check_list_readers(&check, STR_NULL);
    err = check_cycle(&check, NULL);
    arena_reset(&check.arena);
    return err;
}

enum err pipeline_check_deletion(const struct pipeline_graph *graph,
                                 struct str topic, struct why *why)
{
    for (int32_t i = 0; i < graph->count; i++) {
        const struct pipeline *pipeline = graph->pipelines[i];

        if (pipeline_uses(pipeline, topic) ||
            (check_is_state_of(pipeline, topic) && !pipeline->is_paused)) {
            return why_set(
                why, ERR_POLICY_VIOLATION,
                "the pipeline \"%s\" uses it: first apply %s for that pipeline",
                pipeline->name.ptr,
                pipeline_owns(pipeline, topic) ? "paused = true"
                                               : "state = \"absent\"");
        }
    }
    return ERR_NONE;
}
