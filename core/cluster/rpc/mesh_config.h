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
    struct str old_secret; /* is accepted too; may be empty */
    bool always_tls;       /* also on loopback */
};

static inline bool mesh_config_accepts(const struct mesh_config *config,
                                       struct str secret)
{
    return str_eq(config->secret, secret) ||
           (config->old_secret.len > 0 && str_eq(config->old_secret, secret));
}

#endif
