/* state_pipelines_core.c - checks pipelines, and protects their topics from
 * other commands. state_lineups_core.c stores them. A part of state_core.c. */
#include "metadata/model/pipeline_check_core.h"
#include "metadata/model/feature_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/topics_private.h"
#include "metadata/state/state_checkpoints_core.h"
#include "metadata/state/state_private.h"

enum err state_allows_pipelines(const struct state *state, struct why *why)
{
    return feature_require(state->schema_version, STATE_SCHEMA_OF_PIPELINES,
                           why, "pipelines need");
}

enum err state_allows_sources(const struct state *state,
                              const struct pipeline *pipeline, struct why *why)
{
    if (pipeline->open_count > 0) {
        return feature_require(state->schema_version, PIPELINE_LEVEL_OF_OPEN,
                               why, "`open` needs");
    }
    return pipeline->sources_count == 1
               ? ERR_NONE
               : feature_require(state->schema_version,
                                 STATE_SCHEMA_OF_CHECKPOINTS, why,
                                 "several sources need");
}

enum err state_check_pipeline(const struct state *state, struct str name,
                              struct str definition,
                              const struct attachment *processor,
                              struct why *why)
{
    struct pipeline_graph graph = pipeline_graph_of(&state->topics);
    enum err err = state_allows_pipelines(state, why);
    struct arena arena = {0};
    struct pipeline pipeline;

    if (err != ERR_NONE) {
        return err;
    }
    if (str_eq(definition, PIPELINE_ABSENT) && processor == NULL) {
        return pipelines_find(state->topics.pipelines, name) != NULL
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID_CONFIG,
                             "there is no pipeline \"%.*s\"", STR_ARG(name));
    }
    if (pipeline_read(name, definition, &arena, &pipeline)) {
        if (processor != NULL) {
            pipeline.processor = *processor;
        }
        err = state_allows_sources(state, &pipeline, why);
        err = err ? err : pipeline_check(&graph, &pipeline, why);
        err = err ? err : state_check_moved_pipeline(state, &pipeline, why);
    } else {
        err = why_set(why, ERR_INVALID_CONFIG,
                      "the definition of pipeline \"%.*s\" is malformed",
                      STR_ARG(name));
    }
    arena_reset(&arena);
    return err;
}

/* Changes the facts as the command would. */
static void guard_foresee(const struct command *c, struct pipeline_topic *topic)
{
    topic->exists = true;
    if (c->type == COMMAND_CREATE_TOPIC) {
        topic->partitions = c->create_topic.partitions_count;
        topic->has_plugins |= c->create_topic.partitioner.len > 0;
        topic->has_dead_letters |=
            state_first_has_dead_letters(&c->create_topic);
        for (int32_t i = 0; i < c->create_topic.configs_count; i++) {
            pipeline_topic_set(topic, c->create_topic.configs[i].name,
                               c->create_topic.configs[i].value);
        }
    } else if (c->type == COMMAND_ALTER_TOPIC) {
        for (int32_t i = 0; i < c->alter_topic.configs_count; i++) {
            pipeline_topic_set(topic, c->alter_topic.configs[i].name,
                               c->alter_topic.configs[i].value);
        }
    } else if (c->type == COMMAND_ADD_PARTITIONS) {
        topic->partitions += c->add_partitions.partitions_count;
    } else if (c->type == COMMAND_SET_LINEUP) {
        topic->has_plugins = true;
        topic->has_dead_letters = c->set_lineup.has_dead_letters;
    } else {
        topic->has_plugins = true;
        topic->has_dead_letters =
            str_eq(c->attach_plugin.stage, STR_LIT("partitioner")) &&
            str_eq(c->attach_plugin.on_error, STR_LIT("dead_letter"));
    }
}

/* A pipeline that waits for a promotion lets a mirror copy a topic anew. */
static enum err guard_deletion(const struct state *state, struct str name,
                               struct why *why)
{
    struct pipeline_graph all = pipeline_graph_of(&state->topics);
    bool is_copy = topic_check_mirror(topics_find(&state->topics, name), NULL);
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < all.count; i++) {
        struct pipeline_graph one = {.pipelines = &all.pipelines[i],
                                     .count = 1};

        if (!is_copy || state_pipeline_has_run(state, all.pipelines[i]) ||
            state_find_awaited_copy(state, all.pipelines[i]) == NULL) {
            err = pipeline_check_deletion(&one, name, why);
        }
    }
    return err;
}

enum err state_guard_pipelines(const struct state *state,
                               const struct command *c, struct why *why)
{
    struct pipeline_graph graph = pipeline_graph_of(&state->topics);
    struct str name = state_changed_topic(&state->topics, c);
    struct pipeline_topic topic;

    if (graph.count == 0 || str_is_null(name)) {
        return ERR_NONE;
    }
    if (pipelines_find(state->topics.pipelines, name) != NULL) {
        return topics_check_name(&state->topics, name, why);
    }
    if (c->type == COMMAND_DELETE_TOPIC) {
        return guard_deletion(state, name, why);
    }
    topic = pipeline_topic_of(&graph, name);
    guard_foresee(c, &topic);
    return pipeline_check_topic(&graph, name, &topic, why);
}
