/* cluster_configs_core.h - the table cluster_configs in memory.
 *
 * A list never changes: a change makes another one, so all loops share it. NULL
 * is an empty list. defaults_core.h says what the values mean. Pure. */
#ifndef META_CLUSTER_CONFIGS_CORE_H
#define META_CLUSTER_CONFIGS_CORE_H

#include "base/arena.h"
#include <stdatomic.h>

enum config_layer {
    LAYER_DYNAMIC,  /* a client or `tidemark apply` has set it */
    LAYER_MAJORITY, /* the config files of most brokers have it */
    LAYER_BROKER,   /* one broker's config file has it */
    LAYER_APPLIED,  /* `tidemark apply` has set it since the files' last edit */
    LAYER_BY_ID,    /* a client has set it by the id of the only broker */
    LAYER_COUNT,
};

struct cluster_config {
    enum config_layer layer;
    /* Of LAYER_BROKER and LAYER_BY_ID: the broker's id. Of LAYER_APPLIED: the
     * value. Else empty. */
    struct str resource;
    struct str name;
    struct str value;
};

struct cluster_configs {
    _Atomic uint32_t refs; /* private */
    int32_t count;
    struct cluster_config *items; /* in no order; texts end in a NUL */
    uint64_t digest;
    struct arena arena; /* private */
};

/* Replaces *list by one with this config; a null value removes it. */
void cluster_configs_put(struct cluster_configs **list,
                         const struct cluster_config *config);
struct cluster_configs *cluster_configs_ref(struct cluster_configs *list);
void cluster_configs_unref(struct cluster_configs *list);
/* The value of the config with this layer, resource and name; null: none. */
struct str cluster_configs_find(const struct cluster_configs *list,
                                const struct cluster_config *key);

const char *config_layer_name(enum config_layer layer);
/* LAYER_COUNT: no layer has this name. */
enum config_layer config_layer_find(struct str name);

#endif
