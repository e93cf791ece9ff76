/* settings_find_core.c - finds a declared topic, view or pipeline by name. */
#include "config/settings/settings.h"

#include "metadata/model/pipeline_core.h"

#include <stdlib.h>

static int settings_order_name(const void *name, const void *topic)
{
    return str_cmp(*(const struct str *)name,
                   str_of(((const struct settings_topic *)topic)->name));
}

static const struct settings_topic *
settings_search(const struct settings_topic *sorted, size_t count,
                struct str name)
{
    return count == 0 || str_is_null(name)
               ? NULL
               : bsearch(&name, sorted, count, sizeof(*sorted),
                         settings_order_name);
}

const struct settings_topic *
settings_find_topic(const struct settings *settings, struct str name)
{
    return settings_search(settings->topics, settings->topic_count, name);
}

bool settings_provides_topic(const struct settings *settings, struct str name)
{
    struct str owner_name = topic_name_without_dlq(name);
    const struct settings_topic *owner =
        str_is_null(owner_name) ? NULL
                                : settings_find_topic(settings, owner_name);
    const struct settings_topic *pipeline =
        settings_find_pipeline(settings, pipeline_owner_name(name));

    return settings_find_topic(settings, name) != NULL ||
           (pipeline != NULL && pipeline_owns(pipeline->pipeline, name)) ||
           (owner != NULL && !owner->absent &&
            settings_has_dead_letters(owner));
}

const struct settings_topic *settings_find_view(const struct settings *settings,
                                                struct str name)
{
    return settings_search(settings->views, settings->view_count, name);
}

const struct settings_topic *
settings_find_pipeline(const struct settings *settings, struct str name)
{
    return settings_search(settings->pipelines, settings->pipeline_count, name);
}

const struct settings_config *
settings_find_config(const struct settings_configs *configs, struct str name)
{
    for (size_t i = 0; i < configs->count; i++) {
        if (str_eq(name, str_of(configs->items[i].name))) {
            return &configs->items[i];
        }
    }
    return NULL;
}

bool settings_mentions_config(const struct settings_topic *topic,
                              struct str name)
{
    return settings_find_config(&topic->configs, name) != NULL ||
           settings_find_config(&topic->resets, name) != NULL;
}
