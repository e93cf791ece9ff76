/* spread.h - delays the answer to a change of a topic, or of security, until it
 * is in effect.
 *
 * A client that creates a topic through one broker goes straight on to the
 * leaders, and some clients never retry. So the answer waits until this node
 * and every other live broker have applied the change and their logs have
 * followed it. A broker that fails, or takes more than five seconds, is not
 * waited for: the change itself is safe already.
 *
 * Private to the controller. Control loop. */
#ifndef CLUSTER_SPREAD_H
#define CLUSTER_SPREAD_H

#include "cluster/controller/controller.h"

/* From now on this node answers the other brokers. */
void spread_listen(struct controller *controller);
/* Waits as described above, then calls controller_change_finish(). */
void spread_change(struct controller_change *change);

#endif
