/* export.c - what both readers of a cluster share. */
#include "tools/plan/export.h"

#include "base/wildcard.h"
#include "metadata/model/label_core.h"
#include <stdlib.h>

static double export_read_ratio(struct str text, struct arena *arena)
{
    return strtod(arena_str(arena, text).ptr, NULL);
}

struct export_config export_config_of(struct str name, struct str value,
                                      struct arena *arena)
{
    const struct topic_config *known = topic_config_find(name);
    struct export_config config = {.name = name, .value = value};
    struct topic_settings settings;
    struct why why = {""};

    topic_settings_init(&settings);
    if (known == NULL) {
        config.why = STR_LIT("Tidemark does not have this config");
    } else if (topic_config_set(&settings, name, value, &why) != ERR_NONE) {
        config.why = arena_str(arena, str_of(why.text));
    } else if (!known->is_replica_list) {
        struct str usual = topic_config_text(known, &settings, arena);

        /* The usual spelling of a ratio has only six decimals. */
        if (known->type != TOPIC_CONFIG_DOUBLE ||
            export_read_ratio(usual, arena) ==
                export_read_ratio(value, arena)) {
            config.value = usual;
        }
    }
    return config;
}

bool export_take_label(struct export_topic *topic, struct str name,
                       struct str value, struct arena *arena)
{
    if (str_eq(name, STR_LIT(LABEL_OWNER))) {
        topic->owner = arena_str(arena, value);
    } else if (str_eq(name, STR_LIT(LABEL_DESCRIPTION))) {
        topic->description = arena_str(arena, value);
    } else if (str_eq(name, STR_LIT(LABEL_PROTECT))) {
        topic->is_protected = true;
    }
    return label_is(name);
}

static bool export_matches(const char *pattern, struct str topic)
{
    char name[TOPIC_NAME_BYTES_MAX + 1];

    snprintf(name, sizeof(name), "%.*s", STR_ARG(topic));
    return wildcard_matches(pattern, name);
}

bool export_selects(const struct export *export, struct str topic)
{
    for (size_t i = 0; i < export->patterns_count; i++) {
        if (export_matches(export->patterns[i], topic)) {
            return true;
        }
    }
    return export->patterns_count == 0;
}

const char *export_find_unmatched(const struct export *export)
{
    for (size_t i = 0; i < export->patterns_count; i++) {
        size_t at = 0;

        while (at < export->count &&
               !export_matches(export->patterns[i], export->topics[at].name)) {
            at++;
        }
        if (at == export->count) {
            return export->patterns[i];
        }
    }
    return NULL;
}

const struct lineup *export_assignors(const struct export *export)
{
    return export->state == NULL || export->patterns_count > 0
               ? NULL
               : state_assignors(export->state);
}

static int export_order_topics(const void *a, const void *b)
{
    return str_cmp(((const struct export_topic *)a)->name,
                   ((const struct export_topic *)b)->name);
}

static int export_order_configs(const void *a, const void *b)
{
    return str_cmp(((const struct export_config *)a)->name,
                   ((const struct export_config *)b)->name);
}

static void export_sort_configs(struct export_configs *configs)
{
    if (configs->count > 0) {
        qsort(configs->items, configs->count, sizeof(configs->items[0]),
              export_order_configs);
    }
}

void export_sort(struct export *export)
{
    if (export->count > 0) {
        qsort(export->topics, export->count, sizeof(export->topics[0]),
              export_order_topics);
    }
    for (size_t i = 0; i < export->count; i++) {
        export_sort_configs(&export->topics[i].configs);
    }
    export_sort_configs(&export->defaults);
}
