/* configs.c - builds the entries of DescribeConfigs. */
#include "server/api/configs.h"

#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "server/api/authorize.h"
#include "metadata/model/defaults_core.h"
#include <stdio.h>
#include <stdlib.h>

enum { CONFIGS_SYNONYMS_MAX = 5 };

/* The settings are sorted by name. */
enum err configs_authorize(struct api_request *r, int8_t type, struct str name,
                           struct str *text)
{
    switch (type) {
    case CONFIGS_OF_TOPIC:
        return authorize(r, ACL_TOPIC, name, text);
    case CONFIGS_OF_GROUP:
        return authorize(r, ACL_GROUP, name, text);
    case CONFIGS_OF_BROKER:
    case CONFIGS_OF_BROKER_LOGGER:
    case CONFIGS_OF_CLIENT_METRICS:
        return authorize_cluster(r, text);
    default:
        return ERR_NONE;
    }
}

const struct api_setting *configs_find_setting(const struct api *api,
                                               struct str name)
{
    const struct api_setting *all = api->options.broker_settings;
    size_t low = 0;
    size_t high = api->options.broker_settings_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = str_cmp(str_of(all[middle].name), name);

        if (order == 0) {
            return &all[middle];
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

static bool configs_wants(const struct configs_ask *ask, struct str name)
{
    for (int32_t i = 0; i < ask->names_count; i++) {
        if (str_eq(ask->names[i], name)) {
            return true;
        }
    }
    return ask->names_count <= 0;
}

/* Adds a synonym. The first one has the highest priority and gives the entry
 * its source. */
static void configs_add(const struct configs_ask *ask, struct arena *arena,
                        struct describe_configs_response_synonym synonym,
                        struct describe_configs_response_resource *out)
{
    if (out->config_source == -1) {
        out->config_source = synonym.source;
    }
    if (ask->synonyms) {
        if (out->synonyms == NULL) {
            out->synonyms = arena_array(arena, CONFIGS_SYNONYMS_MAX,
                                        sizeof(*out->synonyms));
        }
        out->synonyms[out->synonyms_count++] = synonym;
    }
}

/* Writes a number from 0 to 1 as Java does, since tools compare the texts:
 * 0.5, 1.0, 1.0E-4. */
static struct str configs_java_ratio(struct str text, struct arena *arena)
{
    char digits[32];
    double ratio = strtod(arena_printf(arena, "%.*s", STR_ARG(text)).ptr, NULL);
    char *exponent;

    if (ratio <= 0 || ratio >= 1) {
        return ratio <= 0 ? STR_LIT("0.0") : STR_LIT("1.0");
    }
    for (int more = 1; more <= 20; more++) {
        snprintf(digits, sizeof(digits), ratio < 1e-3 ? "%.*E" : "%.*f", more,
                 ratio);
        if (strtod(digits, NULL) == ratio) {
            break;
        }
    }
    exponent = strstr(digits, "E-0");
    if (exponent != NULL) {
        memmove(exponent + 2, exponent + 3, strlen(exponent + 2));
    }
    return arena_str(arena, str_of(digits));
}

/* A value of the setting, as this client gets it. */
static struct str configs_setting_text(const struct configs_ask *ask,
                                       const struct api_setting *setting,
                                       const char *text, struct arena *arena)
{
    if (setting->type == TOPIC_CONFIG_BOOLEAN &&
        strcmp(text, "loopback") == 0) {
        return ask->is_local ? STR_LIT("true") : STR_LIT("false");
    }
    return setting->type == TOPIC_CONFIG_DOUBLE
               ? configs_java_ratio(str_of(text), arena)
               : arena_str(arena, str_of(text));
}

/* The setting with the cluster's values in place of this broker's. */
static struct api_setting configs_in_force(const struct api *api,
                                           const struct api_setting *own,
                                           struct arena *arena)
{
    const struct image *image = controller_image(api->options.controller);
    struct api_setting setting = *own;
    struct str name = own->default_name;
    struct str majority;

    if (own->with_acls != NULL &&
        authorizer_mode(image->auth) != AUTH_MODE_OFF) {
        setting.value = setting.initial = own->with_acls;
    }
    if (own->of_queues != NULL) {
        struct queue_settings all = queue_settings_declared(
            image->groups, image->feature_level, STR_LIT(""));

        setting.value = queue_config_text(own->of_queues, &all, arena).ptr;
        setting.given =
            strcmp(setting.value, own->initial) == 0 ? NULL : own->name;
    }
    if (str_is_null(name) ||
        image->feature_level < STATE_SCHEMA_OF_AGREEMENTS) {
        setting.default_name = STR_NULL;
        return setting;
    }
    setting.dynamic = defaults_in(image->configs, LAYER_DYNAMIC, name).ptr;
    setting.by_id = defaults_by_id(image->configs, name).value.ptr;
    majority = defaults_in(image->configs, LAYER_MAJORITY, name);
    if (defaults_are_agreed(image->configs) &&
        !str_eq(majority, defaults_of_broker(image->configs,
                                             api->options.node_id, name))) {
        setting.given = str_is_null(majority) ? NULL : own->name;
        setting.value = str_is_null(majority) ? own->initial : majority.ptr;
    }
    return setting;
}

static void configs_add_setting(const struct configs_ask *ask,
                                const struct api_setting *setting,
                                struct arena *arena,
                                struct describe_configs_response_resource *out)
{
    const struct {
        bool exists;
        int8_t source;
        const char *name;
        const char *value;
    } layers[] = {
        {setting->by_id != NULL, CONFIGS_FROM_DYNAMIC_BROKER, setting->name,
         setting->by_id},
        {setting->dynamic != NULL, CONFIGS_FROM_DYNAMIC_DEFAULT, setting->name,
         setting->dynamic},
        {setting->given != NULL, CONFIGS_FROM_BROKER, setting->given,
         setting->value},
        {true, CONFIGS_FROM_DEFAULT, setting->name, setting->initial}};

    for (size_t i = 0; i < ARRAY_COUNT(layers); i++) {
        if (layers[i].exists &&
            (!ask->only_dynamic ||
             layers[i].source == CONFIGS_FROM_DYNAMIC_DEFAULT)) {
            configs_add(ask, arena,
                        (struct describe_configs_response_synonym){
                            .name = str_of(layers[i].name),
                            .value = configs_setting_text(
                                ask, setting, layers[i].value, arena),
                            .source = layers[i].source},
                        out);
        }
    }
}

/* Writes the throttles that are set, and gives their number. */
static int32_t
configs_show_throttles(const struct api *api, const struct configs_ask *ask,
                       struct arena *arena,
                       struct describe_configs_response_resource *out)
{
    const struct broker *self =
        brokers_find(controller_image(api->options.controller)->brokers,
                     api->options.node_id);
    int32_t count = 0;

    for (enum throttle_rate i = 0; self != NULL && i < THROTTLE_RATES; i++) {
        struct describe_configs_response_resource *config = &out[count];
        struct str name = str_of(throttle_config_rate_name(i));

        if (self->throttles[i] > 0 && configs_wants(ask, name)) {
            describe_configs_response_resource_init(config);
            config->name = name;
            config->value =
                arena_printf(arena, "%lld", (long long)self->throttles[i]);
            config->config_type = TOPIC_CONFIG_LONG;
            configs_add(ask, arena,
                        (struct describe_configs_response_synonym){
                            .name = name,
                            .value = config->value,
                            .source = CONFIGS_FROM_DYNAMIC_BROKER},
                        config);
            count++;
        }
    }
    return count;
}

static void configs_show_setting(const struct configs_ask *ask,
                                 const struct api_setting *setting,
                                 struct arena *arena,
                                 struct describe_configs_response_resource *out)
{
    const char *dynamic = setting->by_id != NULL && !ask->only_dynamic
                              ? setting->by_id
                              : setting->dynamic;

    describe_configs_response_resource_init(out);
    out->name = str_of(setting->name);
    out->value = configs_setting_text(
        ask, setting, dynamic != NULL ? dynamic : setting->value, arena);
    out->read_only = str_is_null(setting->default_name);
    out->config_type = (int8_t)setting->type;
    if (ask->documentation) {
        out->documentation = setting->path == NULL
                                 ? str_of(setting->about)
                                 : arena_printf(arena, "%s In config.lua: %s.",
                                                setting->about, setting->path);
    }
    configs_add_setting(ask, setting, arena, out);
}

static void configs_show_queue(const struct api *api, struct str group_id,
                               const struct queue_config *config,
                               const struct configs_ask *ask,
                               struct arena *arena,
                               struct describe_configs_response_resource *out)
{
    const struct image *image = controller_image(api->options.controller);
    struct queue_settings declared =
        queue_settings_declared(image->groups, image->feature_level, group_id);
    struct queue_settings initial =
        queue_settings_declared(NULL, image->feature_level, group_id);
    struct api_setting setting = {
        .name = config->name,
        .value = queue_config_text(config, &declared, arena).ptr,
        .initial = queue_config_text(config, &initial, arena).ptr};
    /* Sessions and heartbeats have the defaults of consumer groups. */
    const struct api_setting *shared =
        configs_find_setting(api, arena_printf(arena, "group.consumer%s",
                                               strchr(config->name, '.')));

    setting.given =
        strcmp(setting.value, setting.initial) == 0 ? NULL : config->name;
    setting = shared == NULL ? setting : *shared;
    describe_configs_response_resource_init(out);
    out->name = str_of(config->name);
    out->config_type = (int8_t)config->type;
    out->value = arena_str(
        arena, group_configs_find(&image->group_configs, group_id, out->name));
    if (str_is_null(out->value)) {
        out->value = str_of(setting.value);
    } else {
        configs_add(ask, arena,
                    (struct describe_configs_response_synonym){
                        .name = out->name,
                        .value = out->value,
                        .source = CONFIGS_FROM_GROUP},
                    out);
    }
    configs_add_setting(ask, &setting, arena, out);
}

int32_t configs_show_group(const struct api *api, struct str group_id,
                           const struct configs_ask *ask, struct arena *arena,
                           struct describe_configs_response_resource **out)
{
    static const char *const names[] = {"consumer.heartbeat.interval.ms",
                                        "consumer.session.timeout.ms"};
    int32_t count = 0;

    *out =
        arena_array(arena, ARRAY_COUNT(names) + QUEUE_CONFIGS, sizeof(**out));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct api_setting *setting = configs_find_setting(
            api, arena_printf(arena, "group.%s", names[i]));

        if (setting != NULL && configs_wants(ask, str_of(names[i]))) {
            configs_show_setting(ask, setting, arena, &(*out)[count]);
            (*out)[count++].name = str_of(names[i]);
        }
    }
    for (size_t i = 0; i < QUEUE_CONFIGS; i++) {
        if (configs_wants(ask, str_of(queue_configs[i].name))) {
            configs_show_queue(api, group_id, &queue_configs[i], ask, arena,
                               &(*out)[count++]);
        }
    }
    return count;
}

int32_t configs_show_broker(const struct api *api,
                            const struct configs_ask *ask, struct arena *arena,
                            struct describe_configs_response_resource **out)
{
    size_t all = api->options.broker_settings_count;
    int32_t count = 0;

    *out = arena_array(arena, all + THROTTLE_RATES, sizeof(**out));
    for (size_t i = 0; i < all; i++) {
        struct api_setting setting =
            configs_in_force(api, &api->options.broker_settings[i], arena);

        if (configs_wants(ask, str_of(setting.name)) &&
            (setting.dynamic != NULL || !ask->only_dynamic)) {
            configs_show_setting(ask, &setting, arena, &(*out)[count++]);
        }
    }
    return ask->only_dynamic
               ? count
               : count + configs_show_throttles(api, ask, arena, *out + count);
}

/* The value that somebody set for the topic; null: nobody did. */
static struct str configs_override(const struct configs_topic *topic,
                                   struct str name)
{
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        if (str_eq(topic->overrides[i].name, name)) {
            return topic->overrides[i].value;
        }
    }
    return STR_NULL;
}

/* The value of a config; *is_own: whether it was set for the topic. Plugins
 * never count as set: tools copy such configs, and clients cannot set these. */
static struct str configs_value(const struct configs_topic *topic,
                                const struct topic_config *config,
                                struct arena *arena, bool *is_own)
{
    struct str own = configs_override(topic, str_of(config->name));
    struct str plugins =
        topic_show_plugins(topic->topic, str_of(config->name), arena);
    struct str text;
    int64_t number;

    *is_own = !str_is_null(own) && str_is_null(plugins);
    if (!str_is_null(plugins)) {
        return plugins;
    }
    if (*is_own && config->type == TOPIC_CONFIG_LIST) {
        return own; /* with its items in the order given */
    }
    if (*is_own && str_to_i64(own, &number) && number < config->min) {
        return own; /* retention.bytes=-5, which the settings hold as -1 */
    }
    text = topic_config_text(config, topic->settings, arena);
    return config->type == TOPIC_CONFIG_DOUBLE
               ? configs_java_ratio(*is_own ? own : text, arena)
               : text;
}

static void configs_show_config(const struct api *api,
                                const struct configs_topic *topic,
                                const struct topic_config *config,
                                const struct configs_ask *ask,
                                struct arena *arena,
                                struct describe_configs_response_resource *out)
{
    const struct api_setting *setting = configs_find_setting(
        api, str_of(config->broker_name == NULL ? config->name
                                                : config->broker_name));
    bool is_own;

    describe_configs_response_resource_init(out);
    out->name = str_of(config->name);
    out->value = configs_value(topic, config, arena, &is_own);
    out->read_only = !str_is_null(topic_show_plugins(NULL, out->name, arena));
    out->config_type = (int8_t)config->type;
    if (ask->documentation) {
        out->documentation = topic_config_about(config, arena);
    }
    if (is_own) {
        configs_add(ask, arena,
                    (struct describe_configs_response_synonym){
                        .name = out->name,
                        .value = out->value,
                        .source = CONFIGS_FROM_TOPIC},
                    out);
    }
    if (setting != NULL) {
        struct api_setting in_force = configs_in_force(api, setting, arena);

        configs_add_setting(ask, &in_force, arena, out);
    } else if (!is_own) {
        out->config_source = CONFIGS_FROM_DEFAULT;
    }
}

/* It counts as a default, so that tools do not copy it. */
static void configs_show_extra(const struct topic_override *extra,
                               struct describe_configs_response_resource *out)
{
    describe_configs_response_resource_init(out);
    out->name = extra->name;
    out->value = extra->value;
    out->read_only = true;
    out->config_type = TOPIC_CONFIG_STRING;
    out->config_source = CONFIGS_FROM_DEFAULT;
}

int32_t configs_show_topic(const struct api *api,
                           const struct configs_topic *topic,
                           const struct configs_ask *ask, struct arena *arena,
                           struct describe_configs_response_resource **out)
{
    size_t most = topic_config_count() + (size_t)topic->overrides_count +
                  ARRAY_COUNT(topic->extras);
    bool is_view = topic->topic != NULL && topic_is_view(topic->topic);
    int32_t count = 0;

    *out = arena_array(arena, most, sizeof(**out));
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *config = topic_config_at(i);

        if (configs_wants(ask, str_of(config->name))) {
            configs_show_config(api, topic, config, ask, arena,
                                &(*out)[count++]);
        }
    }
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        struct str name = topic->overrides[i].name;

        if (is_view && label_is(name)) {
            continue; /* it describes the view's source */
        }
        if ((str_eq(name, STR_LIT(TOPIC_MIRROR)) || label_is(name)) &&
            configs_wants(ask, name)) {
            configs_show_extra(&topic->overrides[i], &(*out)[count++]);
        } else if (topic_config_find(name) == NULL &&
                   configs_wants(ask, name)) {
            struct describe_configs_response_resource *config =
                &(*out)[count++];

            describe_configs_response_resource_init(config);
            config->name = name;
            config->is_sensitive = true;
            configs_add(ask, arena,
                        (struct describe_configs_response_synonym){
                            .name = name, .source = CONFIGS_FROM_TOPIC},
                        config);
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(topic->extras); i++) {
        const struct topic_override *extra = &topic->extras[i];

        if (!str_is_null(extra->name) && configs_wants(ask, extra->name)) {
            configs_show_extra(extra, &(*out)[count++]);
        }
    }
    return count;
}
