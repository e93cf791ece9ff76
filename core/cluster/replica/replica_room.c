/* replica_room.c - see replica_room.h. */
#include "cluster/replica/replica_room.h"

#include "cluster/replica/replica_private.h"
#include "storage/log/log_space.h"

bool replica_room_admits(struct replica *replica, int64_t bytes)
{
    bool is_bound = replica->is_arriving || atomic_load(&replica->leads);
    bool admits = !is_bound || bytes <= log_space_for_copies(replica->log);

    atomic_store_explicit(&replica->refused_bytes, admits ? 0 : bytes,
                          memory_order_relaxed);
    return admits;
}

bool replica_room_is_awaited(const struct replica *replica)
{
    int64_t bytes = atomic_load(&replica->refused_bytes);

    return bytes > 0 && bytes > log_space_of_volume(replica->log);
}
