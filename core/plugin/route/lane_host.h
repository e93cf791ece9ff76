/* lane_host.h - a lane at work: what lane_core.h says is done here.
 *
 * A lane lives with the replica of its partition: it is made for the first
 * batch that comes through route_append(), on the loop that owns the replica,
 * and ends with the leader epoch. It begins by reading its journal; batches
 * that come meanwhile wait. */
#ifndef LANE_HOST_H
#define LANE_HOST_H

#include "plugin/route/route.h"

struct lane_host;
struct job;

/* The lane of a replica, made where there is none yet. Owner loop of the
 * replica, which leads. */
struct lane_host *lane_host_get(struct route *route, struct replica *replica,
                                const struct topic *topic, int32_t partition);
/* As route_inspect(). */
enum route_quiet lane_host_inspect(struct lane_host *host);
/* A batch has come for it. */
void lane_host_take(struct lane_host *host, struct route_append *append);
/* A batch got a retriable error before the lane saw it. The next batch of its
 * client must not take its place. */
void lane_host_note_refusal(struct lane_host *host);

#endif
