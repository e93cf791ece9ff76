/* replica_room.h - copying never takes the disk space that producers need.
 *
 * A replica that a move adds, and the leader of a mirrored topic, write only
 * within volume_copy_room(). Members of a partition catch up to the reserve,
 * because producers wait for them. */
#ifndef REPLICA_REPLICA_ROOM_H
#define REPLICA_REPLICA_ROOM_H

#include "cluster/replica/replica.h"

/* Owner loop. Whether the replica may write so many copied bytes now. */
bool replica_room_admits(struct replica *replica, int64_t bytes);
/* Any loop. Whether it was refused, and would be refused again. */
bool replica_room_is_awaited(const struct replica *replica);

#endif
