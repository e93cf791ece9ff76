/* cluster_health.h - the problems of a cluster, each with its remedy: for
 * `cluster status` and `doctor`. */
#ifndef CLI_OPS_CLUSTER_HEALTH_H
#define CLI_OPS_CLUSTER_HEALTH_H

#include "tools/cluster/cluster_faults.h"

/* The worst comes first. */
enum cluster_health {
    CLUSTER_OFFLINE,
    CLUSTER_UNDER_MIN_ISR,
    CLUSTER_UNDER_REPLICATED,
    CLUSTER_MOVING,
    CLUSTER_HEALTHY,
    CLUSTER_HEALTHS,
};

enum cluster_health cluster_health_of(const struct topic_partition *p);
const char *cluster_health_name(enum cluster_health health);
/* "live", "leaving", "stopping", "down", "unreachable" or "unknown". */
const char *cluster_health_of_broker(const struct cluster_view *view,
                                     const struct broker *broker);

enum { CLUSTER_PROBLEMS_SHOWN = 20 }; /* on a terminal */

/* A list in the view's arena; NULL: there is no problem. */
const struct cluster_problem *
cluster_health_problems(struct cluster_view *view);

#endif
