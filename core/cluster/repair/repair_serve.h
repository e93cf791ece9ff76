/* repair_serve.h - answers the requests of damaged replicas on other brokers.
 * Leaders and followers answer alike. Control loop. */
#ifndef REPAIR_REPAIR_SERVE_H
#define REPAIR_REPAIR_SERVE_H

#include "cluster/replica/replicas.h"
#include "cluster/rpc/mesh.h"

enum { REPAIR_READ, REPAIR_VERSION = 0 }; /* the only kind of MESH_REPAIR */

/* Caller's memory. */
struct repair_server {
    struct mesh *mesh;
    const struct replicas *replicas;
    void (*closed)(struct repair_server *server);
    int32_t open_count; /* private from here on */
    bool is_closing;
};

void repair_serve(struct repair_server *server);
/* Calls closed when the last request is answered, perhaps at once. */
void repair_serve_close(struct repair_server *server);

#endif
