/* feed.h - a follower's session in one partition, at the leader.
 *
 * A feeder (feeder.c) serves one fetcher, and has a feed for each of its
 * sessions. A session that ended or was refused keeps its feed until the
 * follower has been told. */
#ifndef REPLICA_FEED_H
#define REPLICA_FEED_H

#include "cluster/replica/copy.h"

struct feeder {
    struct list node;
    struct copies *copies;
    int32_t follower;
    int64_t channel;
    uint64_t link_id;
    struct list feeds;
    struct list due; /* feeds that have an update; they take turns */
    struct feed_loads {
        unsigned count;      /* cold reads whose records are not sent yet */
        struct list waiting; /* due feeds that wait until there are fewer */
    } in_sync, behind;
    struct mesh_request *poll; /* NULL: none waits */
    struct env_timer expiry;   /* runs while none does */
    int64_t progress_until_ms; /* by copies->ticked_ms */
};

/* Begins, advances or ends a feed. */
void feed_take_report(struct feeder *feeder,
                      const struct copy_request_report *report);
/* The next update that is due; false: none is. arena: keeps its records. */
bool feed_next_update(struct feeder *feeder, struct arena *arena,
                      struct copy_reply_update *out);
/* Ends and frees all feeds of the feeder. */
void feeds_close(struct feeder *feeder);

#endif
