/* settings_defaults.c - gathers the settings that are defaults of the cluster,
 * under the names of metadata/model/defaults_core.h. */
#include "config/settings/settings_private.h"

#include "base/array.h"
#include "metadata/model/defaults_core.h"
#include "metadata/model/topic_core.h"

/* The setting of a default that is not a topic config; else NULL. */
static const struct setting *defaults_find_setting(struct str name)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (str_eq(name, str_of(settings_scalars[i].kafka))) {
            return &settings_scalars[i];
        }
    }
    return NULL;
}

/* Null: a topic config that the settings do not give. */
static struct str defaults_value(struct settings *settings, struct str name)
{
    const struct settings_config *config =
        settings_find_config(&settings->defaults.configs, name);
    struct arena *arena = &settings->arena;
    struct str value = config == NULL ? STR_NULL : str_of(config->value);

    if (str_eq(name, STR_LIT(DEFAULT_REPLICAS))) {
        return arena_printf(arena, "%d", settings->defaults.replication_factor);
    }
    if (topic_config_find(name) == NULL) {
        return str_of(
            settings_show_value(settings, defaults_find_setting(name), arena));
    }
    must(config == NULL || !defaults_normalize(name, &value, arena, NULL));
    return arena_str(arena, value);
}

static void defaults_declare(struct settings *settings, struct str name,
                             struct str value)
{
    struct settings_defaults *declared = &settings->defaults.declared;
    const struct settings_origin *origin = settings_find_origin(
        settings, topic_config_find(name) != NULL
                      ? name
                      : str_of(defaults_find_setting(name)->path));

    if (origin == NULL) {
        return;
    }
    if (origin->file != NULL) {
        declared->file = origin->file;
        declared->line = origin->line;
    }
    *ARRAY_PUSH_LEAN(&settings->arena, declared->configs.items,
                     declared->configs.count) =
        (struct settings_config){name.ptr, value.ptr};
}

/* Refuses a default for the configs that only a topic can change. */
static void defaults_refuse_tiering(struct settings_work *work)
{
    const struct settings_configs *configs = &work->out->defaults.configs;

    for (const struct setting_config_given *c = work->configs; c != NULL;
         c = c->next) {
        const struct topic_config *known = topic_config_find(str_of(c->name));
        const struct settings_config *set =
            settings_find_config(configs, str_of(c->name));
        int64_t is_on = false;

        if (set != NULL && known != NULL && known->has_no_default &&
            !topic_config_read(known, str_of(set->value), &is_on, NULL) &&
            is_on) {
            complaint_add(&work->complaints, c->given.value->place,
                          c->given.path,
                          "%s cannot be a default of the cluster: set it in "
                          "the config of each topic",
                          c->name);
        }
    }
}

void settings_gather_defaults(struct settings_work *work)
{
    struct settings *settings = work->out;
    struct str name;

    defaults_refuse_tiering(work);
    settings->defaults.declared =
        (struct settings_defaults){.file = settings->config_path};
    settings_store_resets(work, work->configs,
                          &settings->defaults.declared.resets);
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str value = defaults_value(settings, name);

        if (str_is_null(value)) {
            continue;
        }
        defaults_declare(settings, name, value);
        if (settings_find_config(&settings->defaults.declared.configs, name) !=
                NULL ||
            !str_eq(value, defaults_built_in(name, &settings->arena))) {
            *ARRAY_PUSH_LEAN(&settings->arena, settings->defaults.report,
                             settings->defaults.report_count) =
                (struct topic_override){name, value};
        }
    }
}
