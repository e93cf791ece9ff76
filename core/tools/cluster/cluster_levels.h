/* cluster_levels.h - for `cluster status`: the feature level that each broker
 * supports, and the brokers that hold back the cluster's level. */
#ifndef CLI_OPS_CLUSTER_LEVELS_H
#define CLI_OPS_CLUSTER_LEVELS_H

#include "tools/cluster/cluster_view.h"

struct cluster_level {
    int32_t id;
    int32_t supported;  /* -1: unknown */
    struct str version; /* of its program; empty: unknown */
    struct str hold;    /* as the verb cluster.levels names it */
};

/* In the arena of the view. */
struct cluster_levels {
    struct arena *arena;
    int32_t level; /* the cluster's */
    struct cluster_level *brokers;
    int32_t count;
};

/* Asks the view's broker. The list is empty if that broker is down, or has a
 * program without feature levels. */
struct cluster_levels cluster_levels_read(struct cluster_view *view);
/* A broker that is not listed has an unknown level and version. */
struct cluster_level cluster_levels_find(const struct cluster_levels *levels,
                                         int32_t id);
/* Prints nothing unless some broker supports more than the cluster's level. */
void cluster_levels_print_holds(const struct cluster_levels *levels,
                                bool is_json);

#endif
