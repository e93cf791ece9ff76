/* cluster_room.h - counts the bytes of moves, and compares them with the room
 * on each broker's disk. */
#ifndef CLI_OPS_CLUSTER_ROOM_H
#define CLI_OPS_CLUSTER_ROOM_H

#include "tools/cluster/cluster_view.h"

struct cluster_room_broker {
    int64_t copied_bytes; /* it has yet to copy */
    int64_t freed_bytes;  /* it will delete */
    /* A topic whose healthy replica a new move brings here, or NULL. */
    const struct topic *arrival;
};

/* The sums of some moves. In the arena of the view. */
struct cluster_room {
    struct cluster_view *view;
    struct cluster_room_broker *brokers; /* in the order of the state */
    int64_t copied_bytes;
    int64_t freed_bytes;
};

/* The bytes that a replica on this broker has yet to copy. All commands count
 * moves with this function. The view must be measured. */
int64_t cluster_room_to_copy(const struct cluster_partition *p, int32_t id);

struct cluster_room cluster_room_begin(struct cluster_view *view);
/* Counts the change of a partition to these replicas. Returns the bytes that
 * it copies. */
int64_t cluster_room_add(struct cluster_room *room,
                         const struct cluster_partition *p,
                         const int32_t *target, int32_t count);
/* Prints a line for each broker that copies or frees bytes. */
void cluster_room_print(const struct cluster_room *room);
/* The same as a JSON array. */
struct str cluster_room_json(const struct cluster_room *room);
/* more: further remedies, or "".
 * Errors: ERR_FULL (a broker lacks room), ERR_INVALID (a healthy replica would
 * move to a broker that has stepped back). */
MUST_USE enum err cluster_room_check(const struct cluster_room *room,
                                     const char *more, struct why *why);

#endif
