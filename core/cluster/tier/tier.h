/* tier.h - tiered storage on this broker: uploads, the cache for reads, the
 * owner of the store, and the deletion of objects.
 *
 * Every broker has this object. Without `tier` in its config it has no thread
 * and no timer, and the store counts as away. Control loop, unless a function
 * says otherwise. */
#ifndef TIER_TIER_H
#define TIER_TIER_H

#include "cluster/controller/controller.h"
#include "cluster/tier/owner_core.h"
#include "io/store/store_pool.h"

struct log;
struct tier;

struct tier_options {
    struct controller *controller;
    const struct store_options *store; /* copied; NULL: there is none */
    int64_t cache_bytes;
    int64_t keep_deleted_ms;
    int64_t metadata_every_ms;
    const char *data_folder; /* borrowed; NULL: meta.db is never copied */
};

/* The calls to the partitions of this broker. */
struct tier_replicas {
    /* For this turn. NULL: the replica is not open, or not in this epoch. */
    struct log *(*find_log)(void *arg, struct uuid topic_id, int32_t partition,
                            int32_t leader_epoch);
    /* Wakes the fetches that wait for the partition. */
    void (*wake)(void *arg, struct uuid topic_id, int32_t partition);
    void *arg;
};

/* Before any replica opens. */
struct tier *tier_open(const struct tier_options *options);
void tier_set_replicas(struct tier *tier, const struct tier_replicas *replicas);
/* Once the broker is registered: begins to use the store. */
void tier_start(struct tier *tier);
/* Ends all waits for the store, and abandons its threads. Call it before
 * controller_close(); a second call does nothing. */
void tier_stop(struct tier *tier);
/* After the loops have closed. tier: NULL is accepted. */
void tier_free(struct tier *tier);

/* This broker leads the partition, and no replica can repair its damage below
 * `end`. The local start then rises above those objects. */
void tier_pass_damage(struct tier *tier, struct uuid topic_id,
                      int32_t partition, int64_t end);

enum tier_operation { TIER_GET, TIER_PUT, TIER_DELETE, TIER_OPERATIONS };

struct tier_counts {
    uint64_t requests;
    uint64_t failures;
    uint64_t bytes;
};

struct tier_status {
    const char *address; /* the folder or the URL; NULL: there is none */
    enum tier_standing standing;
    int64_t since_ms; /* of the standing; wall time */
    /* Why the store is not owned; or else the last failure of a request that no
     * success has followed, for a minute. NULL: there is none. */
    const struct store_failure *failure;
    enum tier_operation failed_operation;
    struct tier_counts counts[TIER_OPERATIONS];
    int64_t cache_bytes;
};

/* Borrowed for this turn. */
struct tier_status tier_status(struct tier *tier);

/* A stored object that this broker has found missing or changed. */
struct tier_damage {
    const struct tier_object *object;
    struct store_failure failure;
};

/* Lists those that are still stored, up to a thousand. They are kept in memory,
 * until the same part is read again or the loss is accepted. */
void tier_list_damage(struct tier *tier,
                      void (*each)(void *arg, const struct tier_damage *damage),
                      void *arg);

#endif
