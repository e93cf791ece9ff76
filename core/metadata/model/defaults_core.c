/* defaults_core.c - see defaults_core.h. */
#include "metadata/model/defaults_core.h"

#include <stdio.h>

enum { DEFAULTS_PARTITIONS_MAX = 100000 };

/* The defaults that are not topic configs. */
static const struct {
    const char *name;
    const char *built_in;
} defaults_of_creation[] = {{DEFAULT_AUTO_CREATE, "loopback"},
                            {DEFAULT_REPLICAS, "-1"},
                            {DEFAULT_PARTITIONS, "1"}};

struct str defaults_next(size_t *at)
{
    size_t first = ARRAY_COUNT(defaults_of_creation);

    if (*at < first) {
        return str_of(defaults_of_creation[(*at)++].name);
    }
    while (*at - first < topic_config_count()) {
        const struct topic_config *config = topic_config_at((*at)++ - first);

        if (!config->fixed && !config->has_no_default) {
            return str_of(config->name);
        }
    }
    return STR_NULL;
}

bool defaults_is_of_creation(struct str name)
{
    return str_eq(name, STR_LIT(DEFAULT_AUTO_CREATE)) ||
           str_eq(name, STR_LIT(DEFAULT_REPLICAS)) ||
           str_eq(name, STR_LIT(DEFAULT_PARTITIONS));
}

struct str defaults_broker_name(struct str name)
{
    const struct topic_config *config = topic_config_find(name);

    return config == NULL || config->broker_name == NULL
               ? name
               : str_of(config->broker_name);
}

struct str defaults_find_broker_name(struct str broker_name)
{
    struct str name;
    size_t at = 0;

    do {
        name = defaults_next(&at);
    } while (!str_is_null(name) &&
             !str_eq(defaults_broker_name(name), broker_name));
    return name;
}

struct str defaults_built_in(struct str name, struct arena *arena)
{
    struct topic_settings settings;

    for (size_t i = 0; i < ARRAY_COUNT(defaults_of_creation); i++) {
        if (str_eq(name, str_of(defaults_of_creation[i].name))) {
            return str_of(defaults_of_creation[i].built_in);
        }
    }
    if (str_eq(name, STR_LIT("min.insync.replicas"))) {
        return STR_LIT("majority");
    }
    topic_settings_init(&settings);
    return topic_config_text(topic_config_find(name), &settings, arena);
}

static enum err defaults_normalize_count(struct str name, struct str *value,
                                         struct arena *arena, struct why *why)
{
    bool is_factor = str_eq(name, STR_LIT(DEFAULT_REPLICAS));
    int max = is_factor ? INT16_MAX : DEFAULTS_PARTITIONS_MAX;
    int64_t count;

    if (!str_to_i64(*value, &count) || count > max ||
        (count < 1 && !(is_factor && count == -1))) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%.*s=%.*s: must be a number from 1 to %d",
                       STR_ARG(name), STR_ARG(*value), max);
    }
    *value = arena_printf(arena, "%d", (int)count);
    return ERR_NONE;
}

enum err defaults_normalize(struct str name, struct str *value,
                            struct arena *arena, struct why *why)
{
    struct topic_settings settings = {0};
    enum err err;

    if (str_eq(name, STR_LIT(DEFAULT_AUTO_CREATE))) {
        char *lower = arena_alloc(arena, value->len + 1);

        for (size_t i = 0; i < value->len; i++) {
            char c = value->ptr[i];

            lower[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        }
        value->ptr = lower;
        return str_eq(*value, STR_LIT("true")) ||
                       str_eq(*value, STR_LIT("false")) ||
                       str_eq(*value, STR_LIT("loopback"))
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID_CONFIG,
                             "%.*s=%.*s: must be true, false or loopback",
                             STR_ARG(name), STR_ARG(*value));
    }
    if (defaults_is_of_creation(name)) {
        return defaults_normalize_count(name, value, arena, why);
    }
    err = topic_config_set(&settings, name, *value, why);
    if (!err) {
        *value = topic_config_text(topic_config_find(name), &settings, arena);
    }
    return err;
}

bool defaults_keep_less(struct str name, struct str from, struct str to)
{
    struct topic_settings before;
    struct topic_settings after;

    topic_settings_init(&before);
    before.cleanup_policy = TOPIC_CLEANUP_DELETE | TOPIC_CLEANUP_COMPACT;
    after = before;
    return !topic_config_set(&before, name, from, NULL) &&
           !topic_config_set(&after, name, to, NULL) &&
           topic_settings_keep_less(&before, &after);
}

struct str defaults_in(const struct cluster_configs *configs,
                       enum config_layer layer, struct str name)
{
    return cluster_configs_find(
        configs, &(struct cluster_config){layer, STR_LIT(""), name, STR_NULL});
}

struct str defaults_of_broker(const struct cluster_configs *configs,
                              int32_t broker_id, struct str name)
{
    char id[16];

    snprintf(id, sizeof(id), "%d", (int)broker_id);
    return cluster_configs_find(
        configs,
        &(struct cluster_config){LAYER_BROKER, str_of(id), name, STR_NULL});
}

struct cluster_config defaults_by_id(const struct cluster_configs *configs,
                                     struct str name)
{
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        if (configs->items[i].layer == LAYER_BY_ID &&
            str_eq(configs->items[i].name, name)) {
            return configs->items[i];
        }
    }
    return (struct cluster_config){LAYER_BY_ID, STR_LIT(""), name, STR_NULL};
}

struct str defaults_dynamic(const struct cluster_configs *configs,
                            struct str name)
{
    struct str value = defaults_by_id(configs, name).value;

    return str_is_null(value) ? defaults_in(configs, LAYER_DYNAMIC, name)
                              : value;
}

struct cluster_config defaults_dynamic_row(struct str broker, struct str name,
                                           struct str value)
{
    return broker.len > 0
               ? (struct cluster_config){LAYER_BY_ID, broker, name, value}
               : (struct cluster_config){LAYER_DYNAMIC, STR_LIT(""), name,
                                         value};
}

void defaults_put_dynamic(struct cluster_configs **configs, struct str name,
                          struct str value)
{
    struct cluster_config by_id = defaults_by_id(*configs, name);

    by_id.value = STR_NULL;
    cluster_configs_put(configs, &by_id);
    cluster_configs_put(configs, &(struct cluster_config){
                                     LAYER_DYNAMIC, STR_LIT(""), name, value});
}

bool defaults_has_report(const struct cluster_configs *configs,
                         int32_t broker_id)
{
    return !str_is_null(
        defaults_of_broker(configs, broker_id, STR_LIT(DEFAULTS_COMPLETE)));
}

bool defaults_are_agreed(const struct cluster_configs *configs)
{
    return !str_is_null(
        defaults_in(configs, LAYER_MAJORITY, STR_LIT(DEFAULTS_COMPLETE)));
}

struct str defaults_in_force(const struct cluster_configs *configs,
                             struct str name, struct arena *arena)
{
    struct str value = defaults_dynamic(configs, name);

    if (!str_is_null(value) || !defaults_are_agreed(configs)) {
        return value;
    }
    value = defaults_in(configs, LAYER_MAJORITY, name);
    return str_is_null(value) ? defaults_built_in(name, arena) : value;
}

/* Skips the values that are not topic configs of this version. */
static void defaults_set_layer(const struct cluster_configs *configs,
                               enum config_layer layer,
                               struct topic_settings *settings)
{
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        const struct cluster_config *config = &configs->items[i];

        if (config->layer == layer && topic_config_find(config->name) != NULL) {
            (void)!topic_config_set(settings, config->name, config->value,
                                    NULL);
        }
    }
}

void defaults_override(const struct cluster_configs *configs,
                       struct topic_settings *settings)
{
    if (defaults_are_agreed(configs)) {
        topic_settings_init(settings);
        defaults_set_layer(configs, LAYER_MAJORITY, settings);
    }
    defaults_set_layer(configs, LAYER_DYNAMIC, settings);
    defaults_set_layer(configs, LAYER_BY_ID, settings);
}
