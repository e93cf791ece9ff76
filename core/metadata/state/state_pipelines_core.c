/* state_pipelines_core.c - checks pipelines, and protects their topics from
 * other commands. state_lineups_core.c stores them. A part of state_core.c. */
#include "metadata/model/pipeline_check_core.h"
#include "metadata/model/topics_private.h"
#include "metadata/state/state_private.h"

enum err state_allows_pipelines(const struct state *state, struct why *why)
{
    return state->schema_version >= STATE_SCHEMA_OF_PIPELINES
               ? ERR_NONE
               : why_set(why, ERR_UNSUPPORTED_VERSION,
                         "pipelines need feature level %d, and the cluster is "
                         "at %d: `tidemark cluster status` names the brokers "
                         "that hold it back",
                         STATE_SCHEMA_OF_PIPELINES, (int)state->schema_version);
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
        err = pipeline_check(&graph, &pipeline, why);
    } else {
        err = why_set(why, ERR_INVALID_CONFIG,
                      "the definition of pipeline \"%.*s\" is malformed",
                      STR_ARG(name));
    }
    arena_reset(&arena);
    return err;
}

/* Empty if no topic has the id. The command refuses that itself. */
static struct str guard_name(const struct topics *topics, struct uuid id)
{
    const struct topic *topic = topics_find_id(topics, id);

    return topic == NULL ? STR_LIT("") : topic->name;
}

static enum err guard_state(const struct topics *topics, struct str topic,
                            const char *part, struct why *why)
{
    return pipelines_find_by_state(topics->pipelines, topic) == NULL
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION,
                         "topic \"%.*s\" holds the state of a pipeline, so its "
                         "%s cannot change",
                         STR_ARG(topic), part);
}

static enum err guard_configs(const struct topics *topics,
                              const struct command_alter_topic *c,
                              struct why *why)
{
    for (int32_t i = 0; i < c->configs_count; i++) {
        struct str name = c->configs[i].name;
        struct str value = c->configs[i].value;

        if ((str_eq(name, STR_LIT("cleanup.policy")) &&
             !str_eq(value, STR_LIT("compact"))) ||
            (str_eq(name, STR_LIT("tidemark.flush")) &&
             !str_eq(value, STR_LIT("commit")))) {
            return guard_state(topics, guard_name(topics, c->topic_id),
                               "cleanup.policy and tidemark.flush", why);
        }
    }
    return ERR_NONE;
}

static enum err guard_plugins(const struct topics *topics, struct str topic,
                              bool has_dead_letters, struct why *why)
{
    struct pipeline_graph graph = pipeline_graph_of(topics);
    enum err err = pipelines_find(topics->pipelines, topic) != NULL
                       ? topics_check_name(topics, topic, why)
                       : guard_state(topics, topic, "plugins", why);

    return err || !has_dead_letters
               ? err
               : pipeline_check_dead_letters(&graph, topic, why);
}

static enum err guard_deletion(const struct topics *topics, struct str topic,
                               struct why *why)
{
    struct pipeline_graph graph = pipeline_graph_of(topics);
    const struct pipeline *user = pipeline_find_user(&graph, topic);

    return user == NULL
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION,
                         "the pipeline \"%s\" uses it: first apply %s for that "
                         "pipeline",
                         user->name.ptr,
                         pipeline_owns(user, topic) ? "paused = true"
                                                    : "state = \"absent\"");
}

enum err state_guard_pipelines(const struct state *state,
                               const struct command *c, struct why *why)
{
    const struct topics *topics = &state->topics;

    switch (c->type) {
    case COMMAND_DELETE_TOPIC:
        return guard_deletion(
            topics, guard_name(topics, c->delete_topic.topic_id), why);
    case COMMAND_ALTER_TOPIC:
        return guard_configs(topics, &c->alter_topic, why);
    case COMMAND_ADD_PARTITIONS:
        return guard_state(topics,
                           guard_name(topics, c->add_partitions.topic_id),
                           "partitions", why);
    case COMMAND_ATTACH_PLUGIN:
        return guard_plugins(
            topics, guard_name(topics, c->attach_plugin.topic_id),
            str_eq(c->attach_plugin.stage, STR_LIT("partitioner")) &&
                str_eq(c->attach_plugin.on_error, STR_LIT("dead_letter")),
            why);
    case COMMAND_SET_LINEUP:
        return c->set_lineup.pipeline.len > 0
                   ? ERR_NONE
                   : guard_plugins(topics, c->set_lineup.topic,
                                   c->set_lineup.has_dead_letters, why);
    default:
        return ERR_NONE;
    }
}
