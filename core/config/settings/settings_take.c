/* settings_take.c - puts what config.lua assigned into the slots of the
 * settings.
 *
 * Complains about names that are unknown, planned, or given twice in one place;
 * the values themselves are checked afterwards (settings_check.c). */
#include "config/settings/settings_take.h"

static const char *take_path(struct settings_work *work, const char *parent,
                             struct str key)
{
    return arena_printf(work->complaints.arena, "%s%s%.*s", parent,
                        parent[0] == '\0' ? "" : ".", STR_ARG(key))
        .ptr;
}

static void take_node_config(struct settings_work *work,
                             const struct value *table)
{
    struct arena *arena = work->complaints.arena;

    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        struct taken taken = {
            &table->table.items[i],
            arena_printf(arena, "node.config[\"%.*s\"]", STR_ARG(key)).ptr,
            SETTING_FROM_FILE,
        };
        const char *nearest;

        if (take_kafka(work, key, &taken)) {
            continue;
        }
        nearest = settings_kafka_nearest(key);
        complaint_add(&work->complaints, taken.value->place, "node.config",
                      nearest == NULL ? "\"%.*s\" is not supported: remove it%s"
                                      : "unknown key \"%.*s\"; did you mean "
                                        "\"%s\"?",
                      STR_ARG(key), nearest == NULL ? "" : nearest);
    }
}

bool take_is_map(struct settings_work *work, const struct value *value,
                 const char *path, const char *example)
{
    if (value->kind == VALUE_MAP) {
        return true;
    }
    if (value->kind != VALUE_MISSING) {
        complaint_add(&work->complaints, value->place, path,
                      "expected a table such as %s, got %s", example,
                      value_show(work->complaints.arena, value).ptr);
    }
    return false;
}

static void take_configs(struct settings_work *work, const struct value *table,
                         const char *path, struct setting_config_given **list)
{
    if (!take_is_map(work, table, path, "{ [\"retention.ms\"] = \"7d\" }")) {
        return;
    }
    for (size_t i = 0; i < table->table.count; i++) {
        struct taken taken = {&table->table.items[i], path, SETTING_FROM_FILE};

        if (list == &work->configs) {
            taken.path = take_path(work, path, table->table.keys[i]);
            take_default_config(work, table->table.keys[i], &taken);
        } else {
            take_config(work, list, table->table.keys[i], &taken);
        }
    }
}

/* A table of settings, such as node, limits or security. */
static void take_section(struct settings_work *work, const struct value *table,
                         struct str name)
{
    const char *section = take_path(work, "", name);

    if (!take_is_map(work, table, section, "{ key = value }")) {
        return;
    }
    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        const char *path = take_path(work, section, key);
        struct taken taken = {&table->table.items[i], path, SETTING_FROM_FILE};
        struct setting_given *slot = take_scalar_slot(work, str_of(path));

        if (slot != NULL) {
            take_give(work, slot, &taken);
        } else if (strcmp(path, "defaults.config") == 0) {
            take_configs(work, taken.value, path, &work->configs);
        } else if (strcmp(path, "security.oauth") == 0) {
            take_section(work, taken.value, str_of(path));
        } else if (strcmp(path, "node.config") == 0) {
            if (take_is_map(work, taken.value, path,
                            "{ [\"num.partitions\"] = 3 }")) {
                take_node_config(work, taken.value);
            }
        } else if (!take_is_later(work, &taken, path)) {
            take_unknown(work, &taken, section, key);
        }
    }
}

/* tls = { ... } of a listener. */
static void take_listener_tls(struct settings_work *work,
                              struct listener_given *listener,
                              const struct value *table, const char *parent)
{
    static const char *const keys[] = {"cert", "key", "client_ca", "principal",
                                       "names"};

    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        struct taken taken = {&table->table.items[i],
                              take_path(work, parent, key), SETTING_FROM_FILE};
        struct setting_given *slot =
            take_field(settings_of_listener, LISTENER_FIELDS, listener->fields,
                       str_of(take_path(work, "tls", key)));
        const char *nearest = complaint_nearest(key, keys, ARRAY_COUNT(keys));

        if (slot != NULL) {
            take_give(work, slot, &taken);
        } else {
            complaint_add(
                &work->complaints, taken.value->place, parent,
                "unknown key \"%.*s\"; %s%s%s", STR_ARG(key),
                nearest == NULL
                    ? "the keys are cert, key, client_ca, principal and names"
                    : "did you mean \"",
                nearest == NULL ? "" : nearest, nearest == NULL ? "" : "\"?");
        }
    }
}

static void take_listener(struct settings_work *work, const struct value *table,
                          size_t index)
{
    struct listener_given *listener = &work->listeners[index];
    const char *parent =
        arena_printf(work->complaints.arena, "listeners.%zu", index + 1).ptr;

    listener->place = table->place;
    if (!take_is_map(work, table, parent, "{ bind = \"127.0.0.1:9092\" }")) {
        return;
    }
    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        const char *path = take_path(work, parent, key);
        struct taken taken = {&table->table.items[i], path, SETTING_FROM_FILE};
        struct setting_given *slot = take_field(
            settings_of_listener, LISTENER_FIELDS, listener->fields, key);

        if (slot == &listener->fields[LISTENER_TLS] &&
            taken.value->kind == VALUE_MAP && taken.value->table.count > 0) {
            take_listener_tls(work, listener, taken.value, path);
        } else if (slot != NULL) {
            take_give(work, slot, &taken);
        } else if (!take_is_later(work, &taken, path)) {
            take_unknown_field(work, &taken, parent, key, settings_of_listener,
                               LISTENER_FIELDS, NULL);
        }
    }
}

static void take_listeners(struct settings_work *work,
                           const struct value *value)
{
    size_t count = value_is_table(value) ? value->table.count : 0;

    if (value->kind == VALUE_MISSING) {
        return;
    }
    if (value->kind != VALUE_LIST || count > SETTINGS_LISTENERS_MAX) {
        complaint_add(&work->complaints, value->place, "listeners",
                      "expected a list of 1 to %d tables such as "
                      "{ { bind = \"127.0.0.1:9092\" } }",
                      SETTINGS_LISTENERS_MAX);
        return;
    }
    work->listener_count = count;
    for (size_t i = 0; i < count; i++) {
        take_listener(work, &value->table.items[i], i);
    }
}

static void take_topic(struct settings_work *work, struct topic_given *topic,
                       const struct value *table)
{
    const char *parent = take_path(work, "topics", str_of(topic->name));

    if (!take_is_map(work, table, parent, "{ partitions = 3 }")) {
        return;
    }
    for (size_t i = 0; i < table->table.count; i++) {
        struct str key = table->table.keys[i];
        const char *path = take_path(work, parent, key);
        struct taken taken = {&table->table.items[i], path, SETTING_FROM_FILE};
        struct setting_given *slot =
            take_field(settings_of_topic, TOPIC_FIELDS, topic->fields, key);

        if (slot != NULL) {
            take_give(work, slot, &taken);
        } else if (str_eq(key, STR_LIT("views"))) {
            complaint_add(&work->complaints, taken.value->place, path,
                          "views have a table of their own: write views = { "
                          "NAME = { from = \"%s\" } }",
                          topic->name);
        } else if (str_eq(key, STR_LIT("config"))) {
            take_configs(work, taken.value, path, &topic->configs);
        } else if (!take_is_later(work, &taken, path)) {
            take_unknown_field(work, &taken, parent, key, settings_of_topic,
                               TOPIC_FIELDS, "config");
        }
    }
}

static void take_topics(struct settings_work *work, const struct value *value)
{
    if (!take_is_map(work, value, "topics",
                     "{ orders = { partitions = 3 } }")) {
        return;
    }
    /* The keys of a table differ: no need to look whether one is there. */
    for (size_t i = 0; i < value->table.count; i++) {
        struct topic_given *topic =
            ARENA_NEW(work->complaints.arena, struct topic_given);

        topic->name = value->table.keys[i].ptr;
        topic->place = value->table.items[i].place;
        topic->next = work->topics;
        work->topics = topic;
        work->topic_count++;
        take_topic(work, topic, &value->table.items[i]);
    }
}

void settings_take_file(struct settings_work *work, const struct value *root)
{
    static const char *const sections[] = {
        "node",    "storage", "defaults", "limits",  "coordinator",
        "plugins", "cluster", "security", "history", "tier"};

    for (size_t i = 0; i < root->table.count; i++) {
        struct str key = root->table.keys[i];
        const char *path = take_path(work, "", key);
        struct taken taken = {&root->table.items[i], path, SETTING_FROM_FILE};
        struct setting_given *slot = take_scalar_slot(work, key);
        bool section = false;

        for (size_t j = 0; j < ARRAY_COUNT(sections); j++) {
            section = section || strcmp(path, sections[j]) == 0;
        }
        work->has_security |= strcmp(path, "security") == 0;
        if (slot != NULL) {
            take_give(work, slot, &taken);
        } else if (section) {
            take_section(work, taken.value, key);
        } else if (strcmp(path, "listeners") == 0) {
            take_listeners(work, taken.value);
        } else if (strcmp(path, "topics") == 0) {
            take_topics(work, taken.value);
        } else if (strcmp(path, "views") == 0) {
            work->views = taken.value;
        } else if (strcmp(path, "pipelines") == 0) {
            work->pipelines = taken.value;
        } else if (strcmp(path, "schemas") == 0) {
            work->schemas = taken.value;
        } else if (strcmp(path, "alerts") == 0) {
            work->alerts = taken.value;
        } else if (strcmp(path, "groups") == 0) {
            work->groups = taken.value;
        } else if (!take_is_later(work, &taken, path)) {
            take_unknown(work, &taken, "", key);
        }
    }
}
