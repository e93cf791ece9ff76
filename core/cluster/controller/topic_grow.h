/* topic_grow.h - adds partitions to an existing topic. For CreatePartitions.
 *
 * Source: KIP-195. */
#ifndef CLUSTER_TOPIC_GROW_H
#define CLUSTER_TOPIC_GROW_H

#include "cluster/controller/topic_create.h"

/* The request. All borrowed until the change is done. */
struct topic_grow_spec {
    struct str topic;
    int32_t partitions; /* the new total */
    /* Of the new partitions, in their order; `partition` is filled in. */
    struct topic_create_assignment *assignments;
    int32_t assignments_count; /* -1: the broker chooses */
    const char *source;        /* "client" */
    struct author by;
    /* Replaces the partitioner in the same command; NULL: it stays. The caller
     * has stored its source, and created its internal topics. */
    const struct attachment_spec *partitioner;
};

struct topic_grow {
    struct controller_change change; /* first start it, then wait for done */
    const struct topic_grow_spec *spec;
    int32_t partitions_max; /* of one topic */
    int64_t switch_of;      /* as in the command */
    int64_t at_ms;
};

/* Any loop. Fills in what is private and starts the change; done, controller
 * and check_only of the change are the caller's to set before. The new
 * partitions serve when it is done. Errors (in change.err):
 * ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_INVALID_PARTITIONS (not more than it
 * has), ERR_INVALID_REPLICA_ASSIGNMENT, ERR_POLICY_VIOLATION (more than limits
 *     allow), ERR_FULL. */
void topic_grow_start(struct topic_grow *grow, struct env *env);

#endif
