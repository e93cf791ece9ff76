/* catch_up.h - both sides of controller_catch_up().
 *
 * A node asks the controller for the last index of its log, and waits until it
 * has applied that index. One such round is under way at a time; barriers that
 * come meanwhile share the next round. Private to the controller. Control
 * loop. */
#ifndef CLUSTER_CATCH_UP_H
#define CLUSTER_CATCH_UP_H

#include "cluster/controller/controller.h"

struct catch_up;
struct mesh_request;

struct catch_up *catch_up_new(struct controller *controller);
/* After the quorum is closed. */
void catch_up_free(struct catch_up *catch_up);

/* This node has applied more entries. */
void catch_up_applied(struct catch_up *catch_up);
/* Time has passed, or the controller has changed or closes: fails the barriers
 * that are late, and repeats a round that has failed. */
void catch_up_review(struct catch_up *catch_up);

/* Answers a ControlRead. */
void catch_up_serve(struct controller *controller,
                    struct mesh_request *request);
/* Answers with an applied index that covers all proposals made so far, or with
 * ERR_UNKNOWN_OUTCOME. */
void catch_up_confirm(struct controller *controller,
                      struct mesh_request *request);

#endif
