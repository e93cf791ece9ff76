/* replication.h - keeps this node's replicas equal to those on other brokers.
 *
 * Replicas use it through replica_options. It has no timer and no link until a
 * partition has more than one replica. Control loop only. */
#ifndef REPLICA_REPLICATION_H
#define REPLICA_REPLICATION_H

#include "cluster/controller/controller.h"
#include "cluster/replica/replicas.h"

struct replication;

struct replication_options {
    struct loops *loops;
    struct replicas *replicas;
    int64_t replica_lag_ms; /* a follower that lags longer leaves the ISR */
};

/* Starts to answer the fetches of followers. */
struct replication *replication_open(struct controller *controller,
                                     const struct replication_options *options);
/* After all replicas are closed, and before the mesh is freed. done: later. */
void replication_close(struct replication *replication, void (*done)(void *arg),
                       void *arg);

#endif
