/* forward.h - brings the commands of this node to the controller, and finds
 * them again among the applied ones. forward_core.h has the rules.
 *
 * Only a node with peers uses it, also when it is the controller itself.
 * Private to the controller. Control loop. */
#ifndef CLUSTER_FORWARD_H
#define CLUSTER_FORWARD_H

#include "cluster/controller/controller.h"

struct forward;

struct forward *forward_new(struct controller *controller);
/* When no change is under way and the quorum is closed. */
void forward_free(struct forward *forward);

/* Takes a change whose command is encoded. Later calls
 * controller_change_applied() or controller_change_fail(). */
void forward_send(struct forward *forward, struct controller_change *change);
/* Call it for every command that is applied. */
void forward_applied(struct forward *forward,
                     const struct state_result *result);
/* A snapshot has replaced the state, and hides which commands it contains. */
void forward_installed(struct forward *forward);
/* Time has passed or the controller has changed: reviews all open commands at
 * the end of this turn. */
void forward_review(struct forward *forward);

#endif
