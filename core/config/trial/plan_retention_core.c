/* plan_retention_core.c - see plan_retention_core.h. */
#include "config/trial/plan_retention_core.h"

struct config_changes config_changes_of(const struct topics *topics,
                                        struct plan_item *items, size_t count)
{
    struct config_changes changes = {.topics = topics};

    for (size_t i = 0; i < count; i++) {
        if (items[i].kind != PLAN_CONFIGS && items[i].kind != PLAN_CREATE) {
            continue;
        }
        if (items[i].resource == RESOURCE_DEFAULTS) {
            changes.defaults = &items[i];
        } else {
            (void)map_put(&changes.by_topic, items[i].name, &items[i]);
        }
    }
    return changes;
}

void config_changes_fini(struct config_changes *changes)
{
    map_fini(&changes->by_topic);
}

/* item: may be NULL. The comparison has checked its values. Defaults that are
 * not topic configs fail here, and change nothing. */
static void changes_apply_item(const struct plan_item *item,
                               struct topic_settings *after)
{
    if (item == NULL) {
        return;
    }
    for (size_t i = 0; i < item->configs_count; i++) {
        (void)!topic_config_set(after, item->configs[i].name,
                                item->configs[i].to, NULL);
    }
    for (size_t i = 0;
         item->kind == PLAN_CREATE && i < item->topic.wanted->configs.count;
         i++) {
        const struct settings_config *config =
            &item->topic.wanted->configs.items[i];

        (void)!topic_config_set(after, str_of(config->name),
                                str_of(config->value), NULL);
    }
}

struct topic_settings config_changes_apply(const struct config_changes *changes,
                                           struct str name)
{
    const struct topic *topic = topics_find(changes->topics, name);
    struct topic_settings after =
        topic == NULL ? changes->topics->defaults : topic->settings;

    changes_apply_item(changes->defaults, &after);
    if (topic != NULL) {
        topic_override_settings(topic, &after);
    }
    changes_apply_item(map_find(&changes->by_topic, name), &after);
    return after;
}

static int64_t retention_ms_of(const struct topic_settings *settings)
{
    return (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) == 0 ||
                   settings->retention_ms < 0
               ? RETENTION_FOR_EVER
               : settings->retention_ms;
}

struct retention retention_after(const struct config_changes *changes,
                                 struct str name)
{
    struct topic_settings after = config_changes_apply(changes, name);

    return (struct retention){.ms = retention_ms_of(&after),
                              .has_append_times = after.timestamp_type ==
                                                  TOPIC_LOG_APPEND_TIME};
}
