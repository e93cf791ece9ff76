/* alter_resources.h - what AlterConfigs and IncrementalAlterConfigs share.
 *
 * Each resource is a separate change; they run in parallel and fail separately.
 * Clients may change configs of topics, and the throttles of a broker. Its
 * other settings are refused with an error that names their place in
 * config.lua. */
#ifndef API_ALTER_RESOURCES_H
#define API_ALTER_RESOURCES_H

#include "server/api/api.h"
#include "cluster/controller/topic_alter.h"

struct alter_resource {
    int8_t type;
    struct topic_alter_spec spec; /* topic: the name of any resource */
    /* Out. */
    enum err err;
    struct str text; /* null: no error */
};

struct alter_resources {
    struct api_request *r;
    struct alter_resource *items;
    int32_t count;
    bool validate_only;
    uint32_t pending; /* private */
};

/* A step of the request's flow: it ends when all changes have. */
enum flow_verdict alter_resources_start(struct alter_resources *all);

#endif
