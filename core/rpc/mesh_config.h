/* mesh_config.h - the table `cluster` of the settings, as the mesh takes it. */
#ifndef RPC_MESH_CONFIG_H
#define RPC_MESH_CONFIG_H

#include "base/str.h"

struct mesh_peer {
    int32_t id;
    const char *address; /* "HOST:PORT"; HOST may be a name or "[IPv6]" */
};

struct mesh_config {
    const struct mesh_peer *peers; /* this node among them */
    size_t peer_count;
    const char *bind; /* "ADDRESS:PORT"; NULL or "": this node's peer address */
    struct str secret;
    bool always_tls; /* also on loopback */
};

#endif
