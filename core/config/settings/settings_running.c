/* settings_running.c - see settings_running.h. */
#include "config/settings/settings_running.h"

#include "base/units.h"
#include "config/settings/settings_private.h"
#include "metadata/model/defaults_core.h"

static const struct setting *running_find_setting(struct str name)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (str_eq(name, str_of(settings_scalars[i].path))) {
            return &settings_scalars[i];
        }
    }
    return NULL;
}

/* The topic config whose default the row is; NULL: none. */
static const struct topic_config *running_find_config(struct str name)
{
    const struct setting *setting = running_find_setting(name);
    const struct str head = STR_LIT("defaults.config[\"");

    if (setting != NULL && setting->type == SETTING_CONFIG) {
        return topic_config_find(str_of(setting->config));
    }
    if (name.len < head.len + 2 || memcmp(name.ptr, head.ptr, head.len) != 0) {
        return NULL;
    }
    return topic_config_find(
        str_sub(name.ptr + head.len, name.len - head.len - 2));
}

struct str settings_running_default(struct str name)
{
    const struct topic_config *config = running_find_config(name);
    const struct setting *setting = running_find_setting(name);

    if (config != NULL) {
        return str_of(config->name);
    }
    return setting == NULL ? STR_NULL
                           : defaults_find_broker_name(str_of(setting->kafka));
}

/* The number with its unit, if the type has one. */
static const char *running_with_unit(struct str value, enum setting_type type,
                                     struct arena *arena)
{
    int64_t number;

    if (str_to_i64(value, &number) && number > 0) {
        if (type == SETTING_DURATION) {
            return units_duration_text(arena, number);
        }
        if (type == SETTING_SIZE || type == SETTING_MEMORY) {
            return units_size_text(arena, number);
        }
    }
    return value.len == 0 ? "\"\"" : arena_str(arena, value).ptr;
}

static enum setting_type running_config_type(const struct topic_config *config)
{
    const char *end = strrchr(config->name, '.');

    if (end != NULL && strcmp(end, ".ms") == 0) {
        return SETTING_DURATION;
    }
    return end != NULL && strcmp(end, ".bytes") == 0 ? SETTING_SIZE
                                                     : SETTING_TEXT;
}

static bool running_is_comparable(const struct settings *settings,
                                  const struct setting *setting,
                                  const struct settings_origin *origin)
{
    size_t at = setting->offset;

    if (setting->type == SETTING_MEMORY) {
        return origin != NULL && !origin->is_percent;
    }
    if (setting->type > SETTING_CONFIG) {
        return setting->type == SETTING_PEERS ||
               setting->type == SETTING_TEXTS ||
               at == offsetof(struct settings, mirrors_summary);
    }
    /* SIGHUP changes log_level, but not its row. */
    return !settings_is_of_file(setting) &&
           at != offsetof(struct settings, log_level) &&
           at != offsetof(struct settings, node.data_dir) &&
           at != offsetof(struct settings, security.oauth.ca) &&
           at != offsetof(struct settings, tier.store.folder) &&
           at != offsetof(struct settings, tier.store.ca) &&
           (at != offsetof(struct settings, security.oauth.jwks) ||
            settings->security.oauth.jwks_is_url) &&
           (at != offsetof(struct settings, defaults.replication_factor) ||
            settings->defaults.replication_factor > 0);
}

static bool running_is_of_node(struct str name)
{
    static const char *const starts[] = {"node.", "listeners", "cluster.bind",
                                         "allow_insecure"};

    for (size_t i = 0; i < ARRAY_COUNT(starts); i++) {
        size_t len = strlen(starts[i]);

        if (name.len >= len && memcmp(name.ptr, starts[i], len) == 0) {
            return true;
        }
    }
    return false;
}

bool settings_running_differs(const struct settings *settings, struct str name,
                              struct str value, struct arena *arena,
                              struct settings_difference *out)
{
    const struct topic_config *config = running_find_config(name);
    const struct setting *setting = running_find_setting(name);
    bool is_advertised = str_eq(name, STR_LIT("listeners.N.advertise"));
    enum setting_type type = SETTING_TEXT;
    struct str wanted;

    *out = (struct settings_difference){
        .origin = settings_find_origin(settings, name),
        .is_of_node = running_is_of_node(name),
        .is_of_topics = config != NULL};
    if (config != NULL) {
        struct topic_settings defaults = settings_topic_defaults(settings);

        out->origin = settings_find_origin(settings, str_of(config->name));
        wanted = topic_config_text(config, &defaults, arena);
        type = running_config_type(config);
    } else if (is_advertised || str_eq(name, STR_LIT("listeners"))) {
        out->origin = settings_find_origin(settings, STR_LIT("listeners"));
        wanted =
            str_of(settings_show_listeners(settings, is_advertised, arena));
    } else if (setting != NULL &&
               running_is_comparable(settings, setting, out->origin)) {
        wanted = str_of(settings_show_value(settings, setting, arena));
        type = setting->type;
    } else {
        return false;
    }
    out->wanted = running_with_unit(wanted, type, arena);
    out->running = running_with_unit(value, type, arena);
    return !str_eq(wanted, value);
}

void settings_running_inherit(struct settings *settings, struct str name,
                              struct str value)
{
    int64_t number;

    if (settings_find_origin(settings, name) != NULL ||
        !str_to_i64(value, &number)) {
        return;
    }
    if (str_eq(name, STR_LIT("defaults.partitions"))) {
        settings->defaults.partitions = (int32_t)number;
    } else if (str_eq(name, STR_LIT("limits.partitions"))) {
        settings->limits.partitions = (uint32_t)number;
    } else if (str_eq(name, STR_LIT("limits.plugin_memory"))) {
        settings->limits.plugin_memory_bytes = (uint32_t)number;
    } else if (str_eq(name, STR_LIT("limits.plugin_time_factor"))) {
        settings->limits.plugin_time_factor = (int32_t)number;
    }
}

void settings_running_take_default(struct topic_settings *defaults,
                                   struct str name, struct str value)
{
    const struct topic_config *config = running_find_config(name);

    if (config != NULL) {
        /* A value that only a newer broker knows leaves our default. */
        (void)!topic_config_set(defaults, str_of(config->name), value, NULL);
    }
}
