/* digest_check.h - lets the brokers compare their metadata.
 *
 * On every node of a cluster, this task proposes the node's digest after the
 * start, and again when another broker's digest differs.
 * metadata/model/witness_core.h compares the digests. Control loop. */
#ifndef CLUSTER_DIGEST_CHECK_H
#define CLUSTER_DIGEST_CHECK_H

#include "cluster/controller/controller_task.h"

/* Opens the task; controller_task_close() ends it. */
struct controller_task *digest_check_open(struct controller *controller);

#endif
