/* cluster_pipeline_loss.h - the part of `cluster accept-loss` and `cluster
 * elect` that concerns the state and the output of pipelines. */
#ifndef CLI_OPS_CLUSTER_PIPELINE_LOSS_H
#define CLI_OPS_CLUSTER_PIPELINE_LOSS_H

#include "tools/cluster/cluster_verb.h"

/* Names the pipelines that stop if the topic loses records, on stderr. */
void cluster_pipeline_loss_warn(const struct cluster_view *view,
                                struct str topic);
/* Lets a pipeline continue that differs from its checkpoint. Asks first. */
MUST_USE enum err cluster_pipeline_loss_accept(struct cluster_verb *job,
                                               struct str name);

#endif
