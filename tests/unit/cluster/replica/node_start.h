/* node_start.h - connects a controller and its replicas, as the broker does. */
#ifndef UNIT_REPLICA_NODE_START_H
#define UNIT_REPLICA_NODE_START_H

#include "base/must.h"
#include "cluster/replica/replica_manager.h"

/* Control loop. The controller owns the manager. */
static inline struct replica_manager *node_start_controller(
    const struct controller_options *options, struct replicas *replicas,
    void (*ready)(void *arg, const struct controller_report *),
    struct controller **out)
{
    struct replica_manager_options logs = {.loops = options->loops,
                                           .replicas = replicas,
                                           .data_folder = options->data_folder,
                                           .retention_check_ms = 300000,
                                           .reserve_bytes =
                                               options->reserve_bytes,
                                           .failed = options->failed,
                                           .arg = options->arg};
    struct replica_manager *manager;

    must(controller_open(options, out, NULL) == ERR_NONE);
    manager = replica_manager_open(*out, &logs);
    must(controller_start(*out, replica_manager_calls(manager), ready, NULL) ==
         ERR_NONE);
    return manager;
}

#endif
