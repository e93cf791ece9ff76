/* auto_balance.h - moves replicas and leaders without an operator.
 *
 * On the controller, this task gives topics their replicas, drains and removes
 * leaving brokers, and returns leadership to preferred replicas. It never runs
 * on a single node. Control loop. */
#ifndef CLUSTER_AUTO_BALANCE_H
#define CLUSTER_AUTO_BALANCE_H

#include "cluster/controller/controller_task.h"

/* Opens the task; controller_task_close() ends it. */
struct controller_task *auto_balance_open(struct controller *controller);

#endif
