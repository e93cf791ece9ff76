/* hosted.h - a lane at work: what lane_core.h says is done here.
 *
 * A lane lives with the replica of its partition: it is made for the first
 * batch that comes through route_append(), on the loop that owns the replica,
 * and ends with the leader epoch. It begins by reading its journal; batches
 * that come meanwhile wait. */
#ifndef ROUTE_HOSTED_H
#define ROUTE_HOSTED_H

#include "route/route.h"

struct hosted;
struct job;

/* The lane of a replica, made where there is none yet. Owner loop of the
 * replica, which leads. */
struct hosted *hosted_get(struct route_append *append);
/* A batch has come for it. */
void hosted_take(struct hosted *hosted, struct route_append *append);
/* A batch got a retriable error before the lane saw it. The next batch of its
 * client must not take its place. */
void hosted_note_refusal(struct hosted *hosted);

#endif
