/* seal_fetch.h - a node that lacks the cluster's sealing key asks the other
 * brokers for it, one after the other, until it has the key.
 *
 * Private to the controller. Control loop. */
#ifndef CLUSTER_SEAL_FETCH_H
#define CLUSTER_SEAL_FETCH_H

#include "metadata/db/meta.h"
#include "cluster/rpc/mesh.h"

/* Set the first five fields. mesh_call_end() on its call cancels it. */
struct seal_fetch {
    struct env *env;
    struct meta *meta;
    struct mesh *mesh;
    int32_t node_id;
    uint8_t kind; /* of its calls of MESH_CONTROL */

    struct mesh_call call;
    int64_t next_ms;   /* no question before this time */
    uint32_t attempts; /* chooses the next broker */
    bool has_warned;
};

/* Asks the next broker if that is due. Call it with each tick. */
void seal_fetch_review(struct seal_fetch *fetch);
/* Answers the call of another broker. */
void seal_fetch_serve(const struct seal_fetch *fetch,
                      struct mesh_request *request);

#endif
