/* cluster_lost_work.h - the part of `cluster accept-loss` for the table
 * `losses`. */
#ifndef OPS_CLUSTER_LOST_WORK_H
#define OPS_CLUSTER_LOST_WORK_H

#include "tools/cluster/cluster_verb.h"

/* Shows the open rows of the command's topic, asks, and accepts them. The view
 * must be loaded. partition: -1 for all. found: whether there were any. */
MUST_USE enum err cluster_lost_work_accept(struct cluster_verb *job,
                                           int64_t partition, bool *found);

#endif
