/* plan_defaults_core.c - compares the file's defaults with the cluster's.
 *
 * The topics are then compared under the new defaults. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "metadata/model/defaults_core.h"

struct config_list {
    struct plan_config *items;
    size_t count;
};

/* The value that the brokers' files give. */
static struct str plan_static_default(const struct plan_work *work,
                                      struct str name)
{
    const struct state *state = work->input->state;
    const struct brokers *brokers = state->brokers;
    struct str value = defaults_in(state->configs, LAYER_MAJORITY, name);

    for (int32_t i = 0; !defaults_are_agreed(state->configs) &&
                        brokers != NULL && i < brokers->count;
         i++) {
        struct str own =
            defaults_of_broker(state->configs, brokers->items[i].id, name);

        if (i > 0 && !str_eq(own, value)) {
            return STR_LIT("each broker's own");
        }
        value = own;
    }
    return str_is_null(value) ? defaults_built_in(name, work->arena) : value;
}

/* False: the file and the cluster agree. */
static bool plan_default_differs(const struct plan_work *work, struct str name,
                                 struct plan_config *out)
{
    const struct settings_defaults *declared =
        &work->input->settings->defaults.declared;
    const struct settings_config *wanted =
        settings_find_config(&declared->configs, name);
    struct str initial = plan_static_default(work, name);

    *out = (struct plan_config){
        .name = name,
        .from = defaults_dynamic(work->input->state->configs, name)};
    if (wanted == NULL) {
        out->is_reset = settings_find_config(&declared->resets, name) != NULL;
        out->to = out->is_reset ? initial : STR_NULL;
        return !str_is_null(out->from);
    }
    out->to = str_of(wanted->value);
    out->initial = str_is_null(out->from) ? initial : STR_NULL;
    return !str_eq(out->to, str_is_null(out->from) ? initial : out->from);
}

static struct plan_item *plan_add_defaults(struct plan_work *work,
                                           enum plan_kind kind,
                                           struct config_list configs)
{
    struct plan_item *item =
        plan_add(work, kind, RESOURCE_DEFAULTS, "defaults");

    item->file = work->input->settings->defaults.declared.file;
    item->line = work->input->settings->defaults.declared.line;
    item->configs = configs.items;
    item->configs_count = configs.count;
    return item;
}

/* Whether the topic will take one of the changed defaults. */
static bool plan_reaches(const struct plan_work *work,
                         const struct plan_item *item,
                         const struct topic *topic)
{
    const struct settings_topic *wanted =
        settings_find_topic(work->input->settings, topic->name);

    for (size_t i = 0; i < item->configs_count; i++) {
        const struct plan_config *config = &item->configs[i];
        const struct settings_config *own =
            wanted == NULL
                ? NULL
                : settings_find_config(&wanted->configs, config->name);

        if (topic_config_find(config->name) != NULL &&
            str_is_null(topic_find_override(topic, config->name)) &&
            (own == NULL || str_eq(str_of(own->value), config->to))) {
            return true;
        }
    }
    return false;
}

static void plan_list_reached(struct plan_work *work, struct plan_item *item)
{
    struct topic *topic;

    for (size_t at = 0;
         topics_next(&work->input->state->topics, &at, &topic);) {
        if (!topic->is_lanes && plan_reaches(work, item, topic)) {
            *ARRAY_PUSH_LEAN(work->arena, item->defaults.reached,
                             item->defaults.reached_count) = topic->name;
        }
    }
    plan_sort_names(item->defaults.reached, item->defaults.reached_count);
}

/* Sets the defaults under which the topics are compared. */
static void plan_take_defaults(struct plan_work *work,
                               struct config_list changes)
{
    const struct state *state = work->input->state;
    struct cluster_configs *after = cluster_configs_ref(state->configs);
    int64_t partitions;

    for (size_t i = 0; i < changes.count; i++) {
        const struct plan_config *config = &changes.items[i];

        defaults_put_dynamic(&after, config->name,
                             config->is_reset ? STR_NULL : config->to);
    }
    work->new_defaults = changes.items;
    work->new_defaults_count = changes.count;
    work->defaults = state->topics.own_defaults;
    defaults_override(after, &work->defaults);
    if (settings_find_config(&work->input->settings->defaults.declared.configs,
                             STR_LIT(DEFAULT_PARTITIONS)) == NULL &&
        str_to_i64(
            defaults_in_force(after, STR_LIT(DEFAULT_PARTITIONS), work->arena),
            &partitions)) {
        work->default_partitions = (int32_t)partitions;
    }
    cluster_configs_unref(after);
}

void plan_compare_defaults(struct plan_work *work)
{
    struct config_list changes = {0};
    struct config_list unmanaged = {0};
    struct plan_config config;
    struct str name;

    if (work->input->is_for_broker ||
        work->input->state->schema_version < STATE_SCHEMA_OF_AGREEMENTS) {
        return;
    }
    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        if (plan_default_differs(work, name, &config)) {
            struct config_list *list =
                str_is_null(config.to) ? &unmanaged : &changes;

            *ARRAY_PUSH_LEAN(work->arena, list->items, list->count) = config;
        }
    }
    if (unmanaged.count > 0) {
        plan_add_defaults(work, PLAN_UNMANAGED, unmanaged);
    }
    if (changes.count > 0) {
        plan_list_reached(work, plan_add_defaults(work, PLAN_CONFIGS, changes));
    }
    plan_take_defaults(work, changes);
}
