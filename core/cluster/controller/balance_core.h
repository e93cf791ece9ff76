/* balance_core.h - a plan that evens out replicas and leaders with few moves.
 *
 * First the replicas of each partition are spread over as many racks as
 * possible. Then replicas move from the fullest brokers to the emptiest, until
 * their numbers differ by at most one, or the racks forbid more. Then preferred
 * leaders are evened out by reordering replicas, which copies nothing. A
 * balanced cluster gets an empty plan. Pure; any thread. */
#ifndef CLUSTER_BALANCE_CORE_H
#define CLUSTER_BALANCE_CORE_H

#include "base/arena.h"

struct balance_partition {
    const int32_t *replicas; /* the preferred leader first */
    int32_t replicas_count;
    /* Out. */
    int32_t *target; /* replicas_count brokers; in the arena */
    bool is_changed; /* target differs from replicas, perhaps only in order */
    int32_t copies;  /* brokers in target that have no replica yet */
};

struct balance_broker {
    int32_t id;
    struct str rack; /* null: none */
    /* Out. */
    int32_t replicas_before;
    int32_t replicas_after;
    int32_t leaders_before; /* preferred leaders */
    int32_t leaders_after;
};

struct balance {
    /* The brokers that take part. Replicas on any other broker stay there. */
    struct balance_broker *brokers;
    int32_t brokers_count;
    struct balance_partition *partitions; /* without lanes: they follow */
    int32_t partitions_count;
    /* Out. */
    int32_t changed_count; /* partitions */
    int32_t copies;        /* replicas to copy */
};

/* Fills in the fields marked "Out". The same input gives the same plan. */
void balance_plan(struct balance *balance, struct arena *arena);

#endif
