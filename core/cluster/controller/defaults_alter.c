/* defaults_alter.c - checks new defaults, alone and with each topic. */
#include "cluster/controller/defaults_alter.h"

#include "base/array.h"
#include "metadata/model/defaults_core.h"

/* The new value; null: it is removed. */
static enum err defaults_alter_value(const struct state *state,
                                     const struct topic_alter_config *in,
                                     const struct topic_config_change *how,
                                     struct str *out, struct why *why)
{
    struct topic plain = {.settings = state->topics.defaults};
    enum err err = ERR_NONE;
    int64_t replicas;

    *out = in->operation == TOPIC_ALTER_DELETE ? STR_NULL : in->value;
    if (topic_config_find(in->name) != NULL) {
        err = topic_alter_value(&plain, in, how, out, why);
    } else if (in->operation != TOPIC_ALTER_DELETE &&
               (in->operation != TOPIC_ALTER_SET || str_is_null(*out))) {
        err = why_set(why, ERR_INVALID_CONFIG, "%.*s must be set to a value",
                      STR_ARG(in->name));
    }
    if (err || str_is_null(*out)) {
        return err;
    }
    if (str_eq(in->name, STR_LIT(DEFAULT_REPLICAS)) &&
        str_to_i64(*out, &replicas) &&
        replicas > brokers_count_staying(state->brokers)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       DEFAULT_REPLICAS "=%lld: the cluster has fewer brokers",
                       (long long)replicas);
    }
    return defaults_normalize(in->name, out, how->arena, why);
}

/* *value: the stored value, and then the one that the spec asks for. */
static enum err defaults_alter_one(struct topic_alter *alter,
                                   const struct state *state, struct str name,
                                   struct str *value, struct why *why)
{
    const struct topic_alter_spec *spec = alter->spec;
    const struct topic_config_change how = {
        .is_by_client = strcmp(spec->source, "client") == 0,
        .arena = &alter->change.arena};
    const struct topic_alter_config *found = NULL;

    for (int32_t i = 0; i < spec->configs_count; i++) {
        if (!str_eq(spec->configs[i].name, name)) {
            continue;
        }
        if (found != NULL) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "the request names %s more than once",
                           defaults_broker_name(name).ptr);
        }
        found = &spec->configs[i];
    }
    *value = spec->replaces ? STR_NULL : *value;
    return found == NULL ? ERR_NONE
                         : defaults_alter_value(state, found, &how, value, why);
}

static enum err
defaults_alter_check(const struct state *state,
                     const struct command_alter_defaults *command,
                     struct why *why)
{
    struct cluster_configs *after = cluster_configs_ref(state->configs);
    struct topic_settings defaults = state->topics.own_defaults;

    for (int32_t i = 0; i < command->configs_count; i++) {
        defaults_put_dynamic(&after, command->configs[i].name,
                             command->configs[i].value);
    }
    defaults_override(after, &defaults);
    cluster_configs_unref(after);
    return topics_check_defaults(&state->topics, &defaults, why);
}

/* On the control loop. */
static enum err defaults_alter_prepare(struct controller_change *change,
                                       const struct state *state,
                                       struct why *why)
{
    struct topic_alter *alter =
        container_of(change, struct topic_alter, change);
    struct command_alter_defaults *command = &change->command.alter_defaults;
    struct str name;

    change->command.type = COMMAND_ALTER_DEFAULTS;
    *command = (struct command_alter_defaults){
        .source = str_of(alter->spec->source), .at_ms = alter->at_ms};
    AUTHOR_COPY(&command->by, &alter->spec->by);
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str stored = defaults_in(state->configs, LAYER_DYNAMIC, name);
        struct str value = stored;
        enum err err = defaults_alter_one(alter, state, name, &value, why);

        if (err) {
            return err;
        }
        if (!str_eq(value, stored)) {
            *ARRAY_PUSH_LEAN(&change->arena, command->configs,
                             command->configs_count) =
                (struct command_alter_defaults_config){name, value};
        }
    }
    change->check_only = change->check_only || command->configs_count == 0;
    return defaults_alter_check(state, command, why);
}

void defaults_alter_start(struct topic_alter *alter, struct env *env)
{
    alter->at_ms = env_wall_ms(env);
    alter->change.prepare = defaults_alter_prepare;
    controller_change(&alter->change);
}

static enum err defaults_alter_check_group(const struct topic_alter_spec *spec,
                                           int32_t at, struct why *why)
{
    const struct topic_alter_config *in = &spec->configs[at];
    bool is_wrong =
        in->operation == TOPIC_ALTER_SET &&
        (str_is_null(in->value) || in->value.len > GROUP_CONFIG_BYTES_MAX);

    for (int32_t i = 0; i < at; i++) {
        is_wrong |= str_eq(spec->configs[i].name, in->name);
    }
    if (is_wrong) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "%.*s needs exactly one value of at most %d bytes",
                       STR_ARG(in->name), GROUP_CONFIG_BYTES_MAX);
    }
    if (in->operation == TOPIC_ALTER_SET) {
        return queue_config_set(&(struct queue_settings){0}, in->name,
                                in->value, why);
    }
    return in->operation == TOPIC_ALTER_DELETE
               ? ERR_NONE
               : why_set(why, ERR_INVALID_CONFIG,
                         "%.*s is not a list: set or delete it",
                         STR_ARG(in->name));
}

/* The command does not depend on the stored configs, so it cannot conflict. */
static enum err defaults_alter_prepare_group(struct controller_change *change,
                                             const struct state *state,
                                             struct why *why)
{
    const struct topic_alter_spec *spec =
        container_of(change, struct topic_alter, change)->spec;
    struct command_alter_defaults *command = &change->command.alter_defaults;
    enum err err = ERR_NONE;

    change->command.type = COMMAND_ALTER_DEFAULTS;
    *command = (struct command_alter_defaults){.group_id = spec->topic,
                                               .source = STR_LIT("client")};
    AUTHOR_COPY(&command->by, &change->by);
    for (int32_t i = 0; i < spec->configs_count && !err; i++) {
        err = defaults_alter_check_group(spec, i, why);
    }
    for (size_t i = 0; i < QUEUE_CONFIGS; i++) {
        struct command_alter_defaults_config out = {
            str_of(queue_configs[i].name), STR_NULL};
        bool is_named = spec->replaces;

        for (int32_t j = 0; j < spec->configs_count; j++) {
            const struct topic_alter_config *in = &spec->configs[j];

            if (str_eq(in->name, out.name)) {
                is_named = true;
                out.value =
                    in->operation == TOPIC_ALTER_SET ? in->value : STR_NULL;
            }
        }
        if (is_named) {
            *ARRAY_PUSH_LEAN(&change->arena, command->configs,
                             command->configs_count) = out;
        }
    }
    return err ? err : state_allows_queues(state, why);
}

void defaults_alter_start_group(struct topic_alter *alter)
{
    alter->change.prepare = defaults_alter_prepare_group;
    controller_change(&alter->change);
}
