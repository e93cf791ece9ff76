/* cluster_faults.h - asks each live broker for the problems that only it knows,
 * such as damaged files (server/health/problems.h). */
#ifndef CLI_OPS_CLUSTER_FAULTS_H
#define CLI_OPS_CLUSTER_FAULTS_H

#include "tools/cluster/cluster_view.h"

struct cluster_problem {
    struct str text;
    struct str remedy;
    struct str kind;  /* "damaged"; null from here on: found in the metadata */
    struct str cause; /* "full"; may be null */
    struct str topic; /* null: it concerns no partition */
    int32_t partition;
    int32_t broker;       /* the first one that reported it */
    int32_t other_broker; /* of the kinds "address" and "unconfirmed" */
    int64_t first_offset; /* -1: none */
    int64_t last_offset;
    bool is_fatal; /* records are in danger until an operator acts */
    struct cluster_problem *next;
};

/* Whether it explains why a running broker does not take part. */
bool cluster_faults_is_hindrance(const struct cluster_problem *problem);
/* A list in the view's arena; NULL: there is no problem. Equal texts appear
 * once. A live broker that does not answer is a problem too. Other brokers
 * report only hindrances, if they are reachable. */
struct cluster_problem *cluster_faults_read(struct cluster_view *view);

#endif
