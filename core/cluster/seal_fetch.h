/* seal_fetch.h - a node that lacks the cluster's sealing key asks the other
 * brokers for it, one after the other, until it has the key.
 *
 * Private to the controller. Control loop. */
#ifndef CLUSTER_SEAL_FETCH_H
#define CLUSTER_SEAL_FETCH_H

#include "rpc/mesh.h"

struct controller;

/* Zero is valid. mesh_call_end() on its call cancels it. */
struct seal_fetch {
    struct mesh_call call;
    int64_t next_ms;   /* no question before this time */
    uint32_t attempts; /* chooses the next broker */
    bool has_warned;
};

/* Asks the next broker if that is due. Call it with each tick. */
void seal_fetch_review(struct controller *controller);
/* Answers CONTROLLER_SEAL_KEY. */
void seal_fetch_serve(struct controller *controller,
                      struct mesh_request *request);

#endif
