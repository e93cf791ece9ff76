/* state_mirrors_core.c - protects mirrored topics from other commands, and
 * other topics from mirrors. A part of state_core.c. */
#include "metadata/model/mirror_core.h"
#include "metadata/model/feature_core.h"
#include "metadata/state/state_checkpoints_core.h"
#include "metadata/state/state_private.h"

#include <stdio.h>

static bool mirrors_is_read_only(const struct topic *topic)
{
    return topic != NULL && mirror_is_read_only(topic->settings.mirror);
}

/* Whether the broker itself writes to a topic of this name, and cannot wait for
 * its promotion. */
static bool mirrors_has_writer(const struct state *state, struct str name)
{
    const struct topics *topics = &state->topics;
    const struct topic *topic = topics_find(topics, name);
    const struct topic *owner =
        topics_find(topics, topic_name_without_dlq(name));
    bool may_wait = state->schema_version >= STATE_SCHEMA_OF_STANDBYS;
    bool has = owner != NULL && topic_has_dead_letters(owner) &&
               !(may_wait && mirrors_is_read_only(owner));

    if (!may_wait) {
        has = has || lineup_count(topics_find_lineup(topics, name)) > 0 ||
              (topic != NULL && topics_find_lanes(topics, topic) != NULL);
    }
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        const struct pipeline *pipeline = topics->pipelines->items[i];

        has = has || ((pipeline_writes(pipeline, name) ||
                       pipeline_owns(pipeline, name)) &&
                      (!may_wait || state_pipeline_has_run(state, pipeline)));
    }
    return has;
}

static enum err mirrors_check_new(const struct state *state, struct str name,
                                  struct why *why)
{
    if (feature_require(state->schema_version, STATE_SCHEMA_OF_AGREEMENTS, why,
                        "mirrors need")) {
        return ERR_UNSUPPORTED_VERSION;
    }
    return mirrors_has_writer(state, name)
               ? why_set(why, ERR_POLICY_VIOLATION,
                         "plugins or a pipeline already write to it here")
               : ERR_NONE;
}

/* Whether a mirror may still make this change. next: the new TOPIC_MIRROR. */
static enum err mirrors_check_change(const struct state *state,
                                     const struct topic *topic,
                                     struct str source,
                                     const struct mirror_config *next,
                                     struct why *why)
{
    struct mirror_config now = topic_mirror(topic);
    struct str worker = mirror_of_source(source);
    bool may_resume = state->schema_version >= STATE_SCHEMA_OF_STANDBYS;
    bool resumes = may_resume && now.state == MIRROR_STOPPED && next != NULL &&
                   next->state == MIRROR_COPYING && worker.len > 0;
    bool is_allowed =
        now.state == MIRROR_COPYING || resumes
            ? next == NULL || (next->state != MIRROR_NONE &&
                               next->state != MIRROR_ADOPTING &&
                               uuid_eq(next->source_id, now.source_id))
            : next != NULL && now.state == MIRROR_ADOPTING && worker.len > 0;

    return is_allowed && (worker.len == 0 || str_eq(worker, now.name))
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION,
                         "it is stopped, promoted or not a topic of this "
                         "mirror: see `tidemark mirror status`");
}

static enum err mirrors_check_alter(const struct state *state,
                                    const struct topic *topic,
                                    const struct command_alter_topic *c,
                                    struct why *why)
{
    for (int32_t i = 0; i < c->configs_count; i++) {
        if (str_eq(c->configs[i].name, STR_LIT(TOPIC_MIRROR))) {
            struct mirror_config next =
                mirror_config_parse(c->configs[i].value);

            return topic->settings.mirror == MIRROR_NONE &&
                           next.state == MIRROR_ADOPTING
                       ? mirrors_check_new(state, topic->name, why)
                       : mirrors_check_change(state, topic, c->source, &next,
                                              why);
        }
    }
    return mirrors_check_change(state, topic, c->source, NULL, why);
}

enum err state_allows_plugins(const struct state *state, struct str name,
                              bool has_dead_letters, struct why *why)
{
    char into[TOPIC_NAME_BYTES_MAX];
    const struct topic *dlq =
        topics_find(&state->topics, topic_name_of_dead_letters(name, into));
    const struct topic *topic = topics_find(&state->topics, name);

    if (state->schema_version >= STATE_SCHEMA_OF_STANDBYS &&
        mirrors_is_read_only(topic)) {
        return ERR_NONE; /* it takes no records before its promotion */
    }
    if (has_dead_letters && topic_check_mirror(dlq, why)) {
        return why_wrap(why, ERR_POLICY_VIOLATION, "topic \"%s\"",
                        dlq->name.ptr);
    }
    return topic_check_mirror(topic, why);
}

enum err state_guard_mirrors(const struct state *state, const struct command *c,
                             struct why *why)
{
    struct str name = state_changed_topic(&state->topics, c);
    const struct topic *topic = topics_find(&state->topics, name);

    if (str_is_null(name)) {
        return ERR_NONE;
    }
    if (c->type == COMMAND_CREATE_TOPIC &&
        mirror_of_source(c->create_topic.source).len > 0) {
        return mirrors_check_new(state, name, why);
    }
    if (c->type == COMMAND_ALTER_TOPIC &&
        (mirror_of_source(c->alter_topic.source).len > 0 ||
         str_eq(c->alter_topic.source, STR_LIT(MIRROR_BY_PROMOTE)))) {
        return mirrors_check_alter(state, topic, &c->alter_topic, why);
    }
    if (c->type == COMMAND_ADD_PARTITIONS) {
        return mirror_of_source(c->add_partitions.source).len > 0
                   ? mirrors_check_change(state, topic,
                                          c->add_partitions.source, NULL, why)
                   : topic_check_mirror(topic, why);
    }
    if (c->type == COMMAND_CREATE_TOPIC) {
        return state_allows_plugins(
            state, name, state_first_has_dead_letters(&c->create_topic), why);
    }
    if (c->type == COMMAND_ATTACH_PLUGIN && c->attach_plugin.plugin.len > 0) {
        return state_allows_plugins(
            state, name,
            str_eq(c->attach_plugin.on_error, STR_LIT("dead_letter")), why);
    }
    return c->type == COMMAND_SET_LINEUP && c->set_lineup.items_count > 0
               ? state_allows_plugins(state, name,
                                      c->set_lineup.has_dead_letters, why)
               : ERR_NONE;
}

static bool mirrors_is_copy(const struct topic *topic)
{
    return topic != NULL && topic->settings.mirror != MIRROR_NONE;
}

/* Before mirrors existed, a client could store this epoch in any topic. */
bool state_is_copied(const struct state *state, const struct topic *topic,
                     const struct offset *offset)
{
    return offset != NULL && offset->leader_epoch == MIRROR_OFFSET_EPOCH &&
           mirrors_is_copy(topics_resolve(&state->topics, topic));
}

bool state_has_copied_output(const struct state *state,
                             const struct pipeline *pipeline)
{
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        if (mirrors_is_copy(
                topics_find(&state->topics, pipeline->targets[i]))) {
            return true;
        }
    }
    return false;
}

/* NULL: it has no offsets. */
static const struct offsets_group *
mirrors_find_group(const struct state *state, const struct pipeline *pipeline)
{
    char id[sizeof(PIPELINE_ID_PREFIX) + TOPIC_NAME_BYTES_MAX];

    snprintf(id, sizeof(id), PIPELINE_ID_PREFIX "%.*s",
             STR_ARG(pipeline->name));
    return offsets_find_group(&state->offsets, str_of(id));
}

bool state_pipeline_has_run(const struct state *state,
                            const struct pipeline *pipeline)
{
    const struct offsets_group *group = mirrors_find_group(state, pipeline);

    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        for (int32_t p = 0; p < group->topics[t].count; p++) {
            if (group->topics[t].items[p].leader_epoch != MIRROR_OFFSET_EPOCH) {
                return true;
            }
        }
    }
    return !str_is_null(state_find_checkpoint(state, pipeline->name));
}

const struct topic *state_find_awaited_copy(const struct state *state,
                                            const struct pipeline *pipeline)
{
    const struct topic *copy = NULL;
    struct arena arena = {0};
    struct str name;

    for (int32_t i = 0;
         copy == NULL &&
         !str_is_null(name = pipeline_output_at(pipeline, i, &arena));
         i++) {
        const struct topic *topic = topics_find(&state->topics, name);

        copy = mirrors_is_read_only(topic) ? topic : NULL;
    }
    arena_reset(&arena);
    return copy;
}

enum err state_check_copied_parts(const struct state *state,
                                  const struct pipeline *pipeline,
                                  struct why *why)
{
    char name[TOPIC_NAME_BYTES_MAX + sizeof(PIPELINE_STATE_SUFFIX)];
    bool continues = mirrors_find_group(state, pipeline) != NULL &&
                     state_has_copied_output(state, pipeline);

    snprintf(name, sizeof(name), "%.*s" PIPELINE_STATE_SUFFIX,
             STR_ARG(pipeline->name));
    if (!pipeline_has_state(pipeline) ||
        continues ==
            mirrors_is_copy(topics_find(&state->topics, str_of(name))) ||
        state_pipeline_has_run(state, pipeline)) {
        return ERR_NONE;
    }
    return why_set(why, ERR_POLICY_VIOLATION,
                   "a mirror has copied only a part of its offsets, state and "
                   "targets: mirror all three, or choose its start with "
                   "`tidemark group reset " PIPELINE_ID_PREFIX "%.*s`",
                   STR_ARG(pipeline->name));
}

enum err state_check_moved_pipeline(const struct state *state,
                                    const struct pipeline *pipeline,
                                    struct why *why)
{
    const struct topic *copy = state_find_awaited_copy(state, pipeline);
    bool is_stored =
        pipelines_find(state->topics.pipelines, pipeline->name) != NULL;

    if (copy == NULL) {
        return is_stored ? ERR_NONE
                         : state_check_copied_parts(state, pipeline, why);
    }
    if (state->schema_version >= STATE_SCHEMA_OF_STANDBYS &&
        str_is_null(state_find_checkpoint(state, pipeline->name))) {
        return ERR_NONE;
    }
    return why_wrap(why, topic_check_mirror(copy, why), "topic \"%.*s\"",
                    STR_ARG(copy->name));
}
