/* problems_store.h - figures of tiered storage, for problems, verbs and
 * metrics. Control loop. */
#ifndef PROBLEMS_PROBLEMS_STORE_H
#define PROBLEMS_PROBLEMS_STORE_H

#include "cluster/replica/replicas.h"
#include "cluster/tier/tier.h"

struct repair;

/* The bytes of closed segments on this broker that the store lacks. */
struct store_backlog {
    int64_t bytes;
    int64_t led_bytes; /* of these, in partitions that it leads */
    /* Of all, in partitions whose uploads have reached an open transaction. */
    int64_t held_bytes;
    const struct topic *held_topic; /* of one such partition, or NULL */
    bool has_topics;                /* the cluster has tiered topics */
};

struct store_backlog problems_store_backlog(const struct controller *controller,
                                            const struct replicas *replicas);

/* Whether the leader lacks records of a stored object. Otherwise it can upload
 * the object again. repair: may be NULL. */
bool problems_is_only_copy(const struct state *state,
                           const struct replicas *replicas,
                           const struct repair *repair,
                           const struct tier_object *object);

#endif
