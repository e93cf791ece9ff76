/* export.c - what both readers of a cluster share. */
#include "export/export.h"

#include <stdlib.h>

struct export_config export_config_of(struct str name, struct str value,
                                      struct arena *arena)
{
    const struct topic_config *known = topic_config_find(name);
    struct export_config config = {.name = name, .value = value};
    struct topic_settings settings;
    struct why why = {""};

    topic_settings_init(&settings);
    if (known != NULL && known->type == TOPIC_CONFIG_DOUBLE && value.len > 0 &&
        memchr(value.ptr, 'E', value.len) != NULL) { /* Java's "1.0E-4" */
        value = arena_printf(arena, "%f",
                             strtod(arena_str(arena, value).ptr, NULL));
    }
    if (known == NULL) {
        config.why = STR_LIT("Tidemark does not have this config");
    } else if (topic_config_set(&settings, name, value, &why) != ERR_NONE) {
        config.why = arena_str(arena, str_of(why.text));
    } else if (!known->is_replica_list) {
        config.value = topic_config_text(known, &settings, arena);
    }
    return config;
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
