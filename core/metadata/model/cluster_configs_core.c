/* cluster_configs_core.c - see cluster_configs_core.h. */
#include "metadata/model/cluster_configs_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"

static const char *const layer_names[LAYER_COUNT] = {
    [LAYER_DYNAMIC] = "dynamic",
    [LAYER_MAJORITY] = "majority",
    [LAYER_BROKER] = "broker",
    [LAYER_APPLIED] = "applied",
    [LAYER_BY_ID] = "by_id"};

static bool cluster_config_has_key(const struct cluster_config *config,
                                   const struct cluster_config *key)
{
    return config->layer == key->layer && str_eq(config->name, key->name) &&
           str_eq(config->resource, key->resource);
}

static void cluster_configs_append(struct cluster_configs *list,
                                   const struct cluster_config *config)
{
    uint64_t h = 0;

    list->items[list->count++] = (struct cluster_config){
        config->layer, arena_str(&list->arena, config->resource),
        arena_str(&list->arena, config->name),
        arena_str(&list->arena, config->value)};
    fingerprint_text(&h, str_of(layer_names[config->layer]));
    fingerprint_text(&h, config->resource);
    fingerprint_text(&h, config->name);
    fingerprint_text(&h, config->value);
    list->digest += h;
}

void cluster_configs_put(struct cluster_configs **list,
                         const struct cluster_config *config)
{
    struct cluster_configs *copy = MEM_NEW(struct cluster_configs);
    int32_t count = *list == NULL ? 0 : (*list)->count;

    atomic_init(&copy->refs, 1);
    copy->items =
        arena_array(&copy->arena, (size_t)count + 1, sizeof(*copy->items));
    for (int32_t i = 0; i < count; i++) {
        if (!cluster_config_has_key(&(*list)->items[i], config)) {
            cluster_configs_append(copy, &(*list)->items[i]);
        }
    }
    if (!str_is_null(config->value)) {
        cluster_configs_append(copy, config);
    }
    cluster_configs_unref(*list);
    *list = copy;
}

struct cluster_configs *cluster_configs_ref(struct cluster_configs *list)
{
    if (list != NULL) {
        atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);
    }
    return list;
}

void cluster_configs_unref(struct cluster_configs *list)
{
    if (list != NULL &&
        atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) == 1) {
        arena_reset(&list->arena);
        mem_free(list);
    }
}

struct str cluster_configs_find(const struct cluster_configs *list,
                                const struct cluster_config *key)
{
    for (int32_t i = 0; list != NULL && i < list->count; i++) {
        if (cluster_config_has_key(&list->items[i], key)) {
            return list->items[i].value;
        }
    }
    return STR_NULL;
}

const char *config_layer_name(enum config_layer layer)
{
    return layer_names[layer];
}

enum config_layer config_layer_find(struct str name)
{
    enum config_layer layer = 0;

    while (layer < LAYER_COUNT && !str_eq(name, str_of(layer_names[layer]))) {
        layer++;
    }
    return layer;
}
