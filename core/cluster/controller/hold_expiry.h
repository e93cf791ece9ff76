/* hold_expiry.h - ends the hold of a backup that no longer renews it.
 *
 * The controller measures each lease on its monotonic clock, so a wrong date
 * has no effect. A new controller begins all leases again. Control loop. */
#ifndef CLUSTER_HOLD_EXPIRY_H
#define CLUSTER_HOLD_EXPIRY_H

#include "cluster/controller/controller_task.h"

/* controller_task_close() ends it. */
struct controller_task *hold_expiry_open(struct controller *controller);

#endif
