/* topic_alter.c - checks new configs for an existing topic.
 *
 * topic_alter_prepare() runs on the control loop. It checks each config of the
 * request alone, then all configs that the topic will have together. Appends to
 * lists are resolved here, so that the command only holds values. */
#include "cluster/controller/topic_alter.h"

#include "base/must.h"
#include "cluster/controller/plugin_attach_core.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"

static struct topic_alter *topic_alter_of(struct controller_change *change)
{
    return container_of(change, struct topic_alter, change);
}

/* Cuts the next item off a list such as "compact,delete". False: no more. */
static bool topic_alter_next(struct str *list, struct str *item)
{
    size_t end = 0;

    if (list->len == 0) {
        return false;
    }
    while (end < list->len && list->ptr[end] != ',') {
        end++;
    }
    *item = str_sub(list->ptr, end);
    end = MIN(end + 1, list->len);
    *list = str_sub(list->ptr + end, list->len - end);
    return true;
}

static bool topic_alter_has(struct str list, struct str item)
{
    struct str one;

    while (topic_alter_next(&list, &one)) {
        if (str_eq(one, item)) {
            return true;
        }
    }
    return false;
}

/* Adds the items of `from` to text: those that are in list if has is true, else
 * those that are not. */
static struct str topic_alter_pick(struct str text, struct str from,
                                   struct str list, bool has,
                                   struct arena *arena)
{
    struct str item;

    while (topic_alter_next(&from, &item)) {
        if (topic_alter_has(list, item) == has) {
            text = arena_printf(arena, "%.*s%s%.*s", STR_ARG(text),
                                text.len == 0 ? "" : ",", STR_ARG(item));
        }
    }
    return text;
}

/* The value of a list after an append or a subtraction. */
static enum err topic_alter_list(const struct topic *topic,
                                 const struct topic_alter_config *in,
                                 struct arena *arena, struct str *out,
                                 struct why *why)
{
    const struct topic_config *config = topic_config_find(in->name);
    struct str now = topic_find_override(topic, in->name);

    if (config == NULL) {
        return topic_config_set(NULL, in->name, in->value, why);
    }
    if (config->type != TOPIC_CONFIG_LIST) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s is not a list: set it instead", config->name);
    }
    if (str_is_null(now)) {
        now = topic_config_text(config, &topic->settings, arena);
    }
    *out = in->operation == TOPIC_ALTER_APPEND
               ? topic_alter_pick(now, in->value, now, false, arena)
               : topic_alter_pick(STR_LIT(""), now, in->value, false, arena);
    return ERR_NONE;
}

/* DescribeConfigs shows plugins and labels as configs, but only config.lua can
 * change them. Tools that send back the value that they were shown get no
 * error. */
static enum err topic_alter_read_only(const struct topic *topic,
                                      const struct topic_alter_config *in,
                                      struct str shown, struct why *why)
{
    size_t prefix = strlen("tidemark.");

    if ((in->operation == TOPIC_ALTER_SET && str_eq(in->value, shown)) ||
        (in->operation == TOPIC_ALTER_DELETE && shown.len == 0)) {
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID_CONFIG,
                   "%.*s cannot be changed by clients: set "
                   "topics.%s.%.*s in config.lua, then run `tidemark apply`",
                   STR_ARG(in->name), topic->name.ptr,
                   (int)(in->name.len - prefix), in->name.ptr + prefix);
}

enum err topic_alter_value(const struct topic *topic,
                           const struct topic_alter_config *in,
                           const struct topic_config_change *how,
                           struct str *out, struct why *why)
{
    enum err err;

    *out = in->value;
    if (in->operation < TOPIC_ALTER_SET ||
        in->operation > TOPIC_ALTER_SUBTRACT) {
        return why_set(why, ERR_INVALID_REQUEST, "unknown operation %d",
                       in->operation);
    }
    if (in->operation == TOPIC_ALTER_DELETE) {
        *out = STR_NULL;
        return ERR_NONE;
    }
    if (str_is_null(in->value)) {
        return why_set(why, ERR_INVALID_REQUEST, "%.*s has no value",
                       STR_ARG(in->name));
    }
    if (in->operation != TOPIC_ALTER_SET) {
        err = topic_alter_list(topic, in, how->arena, out, why);
        if (err != ERR_NONE) {
            return err;
        }
    }
    /* A tool may send back the value that the topic has. */
    return str_eq(*out, topic_find_override(topic, in->name))
               ? topic_config_set(NULL, in->name, *out, why)
               : topic_config_admit(how, in->name, out, why);
}

static const struct command_alter_topic_config *
topic_alter_find(const struct command_alter_topic *command, struct str name)
{
    for (int32_t i = 0; i < command->configs_count; i++) {
        if (str_eq(command->configs[i].name, name)) {
            return &command->configs[i];
        }
    }
    return NULL;
}

static void topic_alter_put(struct command_alter_topic *command,
                            struct str name, struct str value)
{
    command->configs[command->configs_count++] =
        (struct command_alter_topic_config){.name = name, .value = value};
}

/* Only a worker changes TOPIC_MIRROR. A tool may send back its value. */
static enum err topic_alter_mirror(const struct topic *topic,
                                   const struct topic_alter_config *in,
                                   struct command_alter_topic *command,
                                   struct why *why)
{
    if (mirror_of_source(command->source).len > 0) {
        topic_alter_put(command, in->name, in->value);
    } else if (in->operation != TOPIC_ALTER_SET ||
               !str_eq(in->value, topic_find_override(topic, in->name))) {
        return topic_config_set(NULL, in->name, in->value, why); /* refuses */
    }
    return ERR_NONE;
}

static enum err topic_alter_label(const struct state *state,
                                  const struct topic *topic,
                                  const struct topic_alter_config *in,
                                  struct command_alter_topic *command,
                                  struct why *why)
{
    struct str now = topic_find_override(topic, in->name);

    if (!str_eq(command->source, STR_LIT("config.lua"))) {
        return topic_alter_read_only(topic, in,
                                     str_is_null(now) ? STR_LIT("") : now, why);
    }
    topic_alter_put(command, in->name, in->value);
    return label_require(state->schema_version, in->name, why);
}

/* Whether the config is stored, but is not one that clients can set. */
static bool topic_alter_is_reserved(struct str name)
{
    return str_eq(name, STR_LIT(TOPIC_MIRROR)) || label_is(name);
}

/* The configs that the spec names, and those that it resets because it replaces
 * all. */
static enum err topic_alter_configs(const struct topic_alter *alter,
                                    const struct state *state,
                                    const struct topic *topic,
                                    struct command_alter_topic *command,
                                    struct arena *arena, struct why *why)
{
    const struct topic_alter_spec *spec = alter->spec;
    const struct topic_config_change how = {
        .is_by_client = strcmp(spec->source, "client") == 0,
        .has_older_brokers = state->schema_version < STATE_SCHEMA_OF_FEATURES,
        .is_below_level_9 = state->schema_version < STATE_SCHEMA_OF_AGREEMENTS,
        .arena = arena};
    int32_t named = 0;
    enum err err = ERR_NONE;

    if (spec->configs_count > TOPIC_OVERRIDES_MAX) { /* quadratic below */
        return why_set(why, ERR_INVALID_CONFIG, "%d configs are too many",
                       (int)spec->configs_count);
    }
    command->configs = arena_array(
        arena, (size_t)spec->configs_count + (size_t)topic->overrides_count,
        sizeof(*command->configs));
    for (int32_t i = 0; i < spec->configs_count && err == ERR_NONE; i++) {
        const struct topic_alter_config *in = &spec->configs[i];
        struct str value;

        for (int32_t j = 0; j < i; j++) {
            if (str_eq(spec->configs[j].name, in->name)) {
                return why_set(why, ERR_INVALID_REQUEST,
                               "the request names %.*s more than once",
                               STR_ARG(in->name));
            }
        }
        value = topic_show_plugins(topic, in->name, arena);
        if (!str_is_null(value)) {
            err = topic_alter_read_only(topic, in, value, why);
        } else if (str_eq(in->name, STR_LIT(TOPIC_MIRROR))) {
            err = topic_alter_mirror(topic, in, command, why);
        } else if (label_is(in->name)) {
            err = topic_alter_label(state, topic, in, command, why);
        } else {
            err = topic_alter_value(topic, in, &how, &value, why);
            topic_alter_put(command, in->name, value);
        }
    }
    named = command->configs_count;
    for (int32_t i = 0; spec->replaces && i < topic->overrides_count; i++) {
        struct command_alter_topic so_far = {.configs = command->configs,
                                             .configs_count = named};

        if (topic_alter_find(&so_far, topic->overrides[i].name) == NULL &&
            !topic_alter_is_reserved(topic->overrides[i].name)) {
            topic_alter_put(command, topic->overrides[i].name, STR_NULL);
        }
    }
    return err;
}

/* Checks all configs that the topic will have together. *changes: whether the
 * command changes anything. */
static enum err topic_alter_settle(const struct topic_alter *alter,
                                   const struct state *state,
                                   const struct topic *topic, bool *changes,
                                   struct why *why)
{
    const struct command_alter_topic *command =
        &alter->change.command.alter_topic;
    struct topic_tiering tiering = {
        .level = state->schema_version,
        .has_store = controller_has_store(alter->change.controller),
        .was_tiered = topic->settings.is_tiered};
    struct topic_settings settings = state->topics.defaults;

    *changes = false;
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        const struct topic_override *o = &topic->overrides[i];

        if (topic_alter_find(command, o->name) == NULL) {
            /* Another version may have accepted what this one refuses. */
            enum err ignored =
                topic_config_set(&settings, o->name, o->value, NULL);

            (void)ignored;
        }
    }
    for (int32_t i = 0; i < command->configs_count; i++) {
        const struct command_alter_topic_config *c = &command->configs[i];

        if (!str_is_null(c->value) && !topic_alter_is_reserved(c->name)) {
            must(topic_config_set(&settings, c->name, c->value, NULL) ==
                 ERR_NONE);
        }
        *changes =
            *changes || !str_eq(c->value, topic_find_override(topic, c->name));
    }
    topic_settings_settle(&settings, topic->partitions[0].replicas_count);
    /* A mirror's copy follows its source. */
    if (mirror_of_source(command->source).len == 0 &&
        topic_check_protection(topic, &settings, why)) {
        return ERR_POLICY_VIOLATION;
    }
    if (topic->partitioner != NULL &&
        !str_is_null(topic->partitioner->plugin) &&
        settings.cleanup_policy != topic->settings.cleanup_policy) {
        enum err err = plugin_attach_allows(topic->name, &settings,
                                            alter->spec->is_by_key, why);

        if (err != ERR_NONE) {
            return err;
        }
    }
    return topic_settings_check(&settings, why)
               ? ERR_INVALID_CONFIG
               : topic_settings_check_tiering(&settings, tiering, why);
}

/* On the control loop. */
static enum err topic_alter_prepare(struct controller_change *change,
                                    const struct state *state, struct why *why)
{
    struct topic_alter *alter = topic_alter_of(change);
    const struct topic_alter_spec *spec = alter->spec;
    struct command_alter_topic *command = &change->command.alter_topic;
    const struct topic *topic = topics_find(&state->topics, spec->topic);
    bool changes;
    enum err err;

    if (topic == NULL || topic->is_lanes) {
        return why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                       "there is no topic \"%.*s\"", STR_ARG(spec->topic));
    }
    if (topic_is_view(topic)) {
        return topic_check_writable(topic, why);
    }
    change->command.type = COMMAND_ALTER_TOPIC;
    command->source = str_of(spec->source);
    err =
        topic_alter_configs(alter, state, topic, command, &change->arena, why);
    if (err == ERR_NONE) {
        err = topic_alter_settle(alter, state, topic, &changes, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    change->check_only = change->check_only || !changes;
    command->topic_id = topic->id;
    command->at_ms = alter->at_ms;
    AUTHOR_COPY(&command->by, &spec->by);
    return ERR_NONE;
}

void topic_alter_start(struct topic_alter *alter, struct env *env)
{
    alter->at_ms = env_wall_ms(env);
    alter->change.prepare = topic_alter_prepare;
    controller_change(&alter->change);
}
