/* defaults_alter.c - checks new defaults, alone and with each topic. */
#include "cluster/controller/defaults_alter.h"

#include "base/array.h"
#include "metadata/model/defaults_core.h"
#include "metadata/model/feature_core.h"

/* The request's effect on one default. */
struct defaults_edit {
    struct topic_alter *alter;
    const struct state *state;
    struct str name;
    struct str broker; /* the id that the request names; empty: none */
    bool is_by_client;
    const struct topic_alter_config *asked; /* NULL: it is not named */
    struct str value; /* the new one; null: it is removed */
};

/* The defaults to which the request appends, or from which it subtracts. */
static struct topic_settings
defaults_alter_base(const struct defaults_edit *edit)
{
    const struct state *state = edit->state;
    struct cluster_configs *configs = cluster_configs_ref(state->configs);
    struct topic_settings base = state->topics.own_defaults;

    if (edit->broker.len == 0) {
        defaults_put_dynamic(
            &configs, edit->name,
            defaults_in(state->configs, LAYER_DYNAMIC, edit->name));
    }
    defaults_override(configs, &base);
    cluster_configs_unref(configs);
    return base;
}

/* Sets edit->value. */
static enum err defaults_alter_value(struct defaults_edit *edit,
                                     struct why *why)
{
    const struct state *state = edit->state;
    const struct topic_alter_config *in = edit->asked;
    const struct topic_config_change how = {.is_by_client = edit->is_by_client,
                                            .arena =
                                                &edit->alter->change.arena};
    struct topic plain = {.settings = defaults_alter_base(edit)};
    struct str *out = &edit->value;
    enum err err = ERR_NONE;
    int64_t replicas;

    *out = in->operation == TOPIC_ALTER_DELETE ? STR_NULL : in->value;
    if (topic_config_find(in->name) != NULL) {
        err = topic_alter_value(&plain, in, &how, out, why);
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
    return defaults_normalize(in->name, out, how.arena, why);
}

static void defaults_alter_put(const struct defaults_edit *edit,
                               struct str broker, struct str value)
{
    struct controller_change *change = &edit->alter->change;
    struct command_alter_defaults *command = &change->command.alter_defaults;
    struct cluster_config row = defaults_dynamic_row(broker, edit->name, value);

    if (!str_eq(value, cluster_configs_find(edit->state->configs, &row))) {
        *ARRAY_PUSH_LEAN(&change->arena, command->configs,
                         command->configs_count) =
            (struct command_alter_defaults_config){
                edit->name, value, arena_str(&change->arena, broker)};
    }
}

/* A client's default stays hidden behind a single broker's value by id, as in
 * Kafka. With more brokers it must take effect, and all have the same value. */
static void defaults_alter_cluster(const struct defaults_edit *edit)
{
    const struct state *state = edit->state;
    struct str owner = defaults_by_id(state->configs, edit->name).resource;
    bool is_repeated =
        edit->alter->spec->replaces &&
        str_eq(edit->value,
               defaults_in(state->configs, LAYER_DYNAMIC, edit->name));
    bool sets = !str_is_null(edit->value) && !is_repeated;

    if (owner.len > 0 &&
        (!edit->is_by_client || (sets && state->brokers->count > 1))) {
        defaults_alter_put(edit, owner, STR_NULL);
    }
    defaults_alter_put(edit, STR_NULL, edit->value);
}

/* Below DEFAULTS_BY_ID_LEVEL there is room for only one dynamic value. */
static enum err defaults_alter_shared(const struct defaults_edit *edit,
                                      struct why *why)
{
    struct str stored = defaults_dynamic(edit->state->configs, edit->name);

    if (!str_is_null(stored) && !str_eq(stored, edit->value) &&
        feature_require(edit->state->schema_version, DEFAULTS_BY_ID_LEVEL, why,
                        "%s has a dynamic default, so a change by id needs",
                        defaults_broker_name(edit->name).ptr)) {
        return feature_suggest(why, ERR_INVALID_REQUEST,
                               "use --entity-default");
    }
    defaults_alter_put(edit, STR_NULL, edit->value);
    return ERR_NONE;
}

static bool defaults_alter_has_broker(const struct state *state,
                                      struct str text)
{
    int64_t id;

    return str_to_i64(text, &id) && id >= 0 && id <= INT32_MAX &&
           brokers_find(state->brokers, (int32_t)id) != NULL;
}

/* A value by id outlasts its broker. Any broker's id can then change it. */
static enum err defaults_alter_broker(const struct defaults_edit *edit,
                                      struct why *why)
{
    const struct state *state = edit->state;
    struct str owner = defaults_by_id(state->configs, edit->name).resource;
    bool exists = defaults_alter_has_broker(state, edit->broker);
    bool is_single = exists && state->brokers->count == 1;
    bool has_layer = state->schema_version >= DEFAULTS_BY_ID_LEVEL;

    if (edit->asked == NULL && !(is_single && has_layer)) {
        return ERR_NONE;
    }
    if (!is_single && !(exists && has_layer && str_is_null(edit->value))) {
        return why_set(
            why, ERR_INVALID_REQUEST,
            "all brokers have the same defaults: use --entity-default, or an "
            "empty name, instead of a broker's id");
    }
    if (!has_layer) {
        return defaults_alter_shared(edit, why);
    }
    if (owner.len > 0 && !str_eq(owner, edit->broker)) {
        if (defaults_alter_has_broker(state, owner)) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "%s was set for broker %s, and all brokers use that "
                           "value: delete it with --entity-name %s",
                           defaults_broker_name(edit->name).ptr, owner.ptr,
                           owner.ptr);
        }
        defaults_alter_put(edit, owner, STR_NULL);
    }
    defaults_alter_put(edit, edit->broker, edit->value);
    return ERR_NONE;
}

/* Adds the changes of one default to the command. */
static enum err defaults_alter_one(struct defaults_edit *edit, struct why *why)
{
    const struct topic_alter_spec *spec = edit->alter->spec;
    enum err err;

    for (int32_t i = 0; i < spec->configs_count; i++) {
        if (!str_eq(spec->configs[i].name, edit->name)) {
            continue;
        }
        if (edit->asked != NULL) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "the request names %s more than once",
                           defaults_broker_name(edit->name).ptr);
        }
        edit->asked = &spec->configs[i];
    }
    err = edit->asked == NULL ? ERR_NONE : defaults_alter_value(edit, why);
    if (err || (edit->asked == NULL && !spec->replaces)) {
        return err;
    }
    if (edit->broker.len > 0) {
        return defaults_alter_broker(edit, why);
    }
    defaults_alter_cluster(edit);
    return ERR_NONE;
}

static enum err
defaults_alter_check(const struct state *state,
                     const struct command_alter_defaults *command,
                     struct why *why)
{
    struct cluster_configs *after = cluster_configs_ref(state->configs);
    struct topic_settings defaults = state->topics.own_defaults;

    for (int32_t i = 0; i < command->configs_count; i++) {
        const struct command_alter_defaults_config *c = &command->configs[i];
        struct cluster_config row =
            defaults_dynamic_row(c->broker, c->name, c->value);

        cluster_configs_put(&after, &row);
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
    bool is_by_client = strcmp(alter->spec->source, "client") == 0;
    struct str broker = is_by_client ? alter->spec->topic : STR_NULL;
    struct str name;
    int64_t id;

    if (str_to_i64(broker, &id)) { /* "01" is broker 1 */
        broker = arena_printf(&change->arena, "%lld", (long long)id);
    }
    change->command.type = COMMAND_ALTER_DEFAULTS;
    *command = (struct command_alter_defaults){
        .source = str_of(alter->spec->source), .at_ms = alter->at_ms};
    AUTHOR_COPY(&command->by, &alter->spec->by);
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct defaults_edit edit = {.alter = alter,
                                     .state = state,
                                     .name = name,
                                     .broker = broker,
                                     .is_by_client = is_by_client};
        enum err err = defaults_alter_one(&edit, why);

        if (err) {
            return err;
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
            .name = str_of(queue_configs[i].name)};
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
