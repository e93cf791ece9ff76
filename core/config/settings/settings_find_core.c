/* settings_find_core.c - finds a declared topic, view or pipeline by name. */
#include "config/settings/settings.h"

#include "base/wildcard.h"
#include "metadata/model/label_core.h"
#include "metadata/model/pipeline_core.h"

#include <assert.h>
#include <stdlib.h>

static_assert(offsetof(struct settings_topic, name) == 0, "see name_of()");
static_assert(offsetof(struct settings_view, name) == 0, "see name_of()");
static_assert(offsetof(struct settings_pipeline, name) == 0, "see name_of()");

/* item: a topic, a view or a pipeline. */
static struct str name_of(const void *item)
{
    return str_of(*(const char *const *)item);
}

static int settings_order_items(const void *left, const void *right)
{
    return str_cmp(name_of(left), name_of(right));
}

void settings_sort(void *items, size_t count, size_t item_bytes)
{
    if (count > 0) {
        qsort(items, count, item_bytes, settings_order_items);
    }
}

static int settings_order_name(const void *name, const void *item)
{
    return str_cmp(*(const struct str *)name, name_of(item));
}

static const void *settings_search(const void *sorted, size_t count,
                                   size_t item_bytes, struct str name)
{
    return count == 0 || str_is_null(name)
               ? NULL
               : bsearch(&name, sorted, count, item_bytes, settings_order_name);
}

const struct settings_topic *
settings_find_topic(const struct settings *settings, struct str name)
{
    return settings_search(settings->topics, settings->topic_count,
                           sizeof(*settings->topics), name);
}

bool settings_provides_topic(const struct settings *settings, struct str name)
{
    struct str owner_name = topic_name_without_dlq(name);
    const struct settings_topic *owner =
        str_is_null(owner_name) ? NULL
                                : settings_find_topic(settings, owner_name);
    const struct settings_pipeline *pipeline =
        settings_find_pipeline(settings, pipeline_owner_name(name));

    return settings_find_topic(settings, name) != NULL ||
           (pipeline != NULL && pipeline_owns(pipeline->pipeline, name)) ||
           (owner != NULL && !owner->absent &&
            settings_has_dead_letters(owner));
}

bool settings_ignores_topic(const struct settings *settings, struct str name)
{
    char text[TOPIC_NAME_BYTES_MAX + 1];

    if (settings_find_topic(settings, name) != NULL ||
        !str_copy(name, text, sizeof(text))) {
        return false;
    }
    for (size_t i = 0; i < settings->unmanaged_count; i++) {
        if (wildcard_matches(settings->unmanaged[i].ptr, text)) {
            return true;
        }
    }
    return false;
}

const struct settings_view *settings_find_view(const struct settings *settings,
                                               struct str name)
{
    return settings_search(settings->views, settings->view_count,
                           sizeof(*settings->views), name);
}

const struct settings_pipeline *
settings_find_pipeline(const struct settings *settings, struct str name)
{
    return settings_search(settings->pipelines, settings->pipeline_count,
                           sizeof(*settings->pipelines), name);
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

enum err settings_require_labels(const struct settings_topic *topic,
                                 int32_t level, struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < topic->configs.count; i++) {
        err = label_require(level, str_of(topic->configs.items[i].name), why);
    }
    return err;
}
