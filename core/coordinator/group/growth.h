/* growth.h - makes classic groups take up new partitions within seconds.
 *
 * Their clients assign the partitions, and refresh their metadata only every
 * few minutes. librdkafka refreshes it at a rebalance, and Java after a Fetch
 * has failed with NOT_LEADER_OR_FOLLOWER. So every broker looks for stored
 * groups that lack the new partitions. It fails one Fetch of their topic on
 * each connection, and the coordinator also rebalances them.
 *
 * A client may ask a broker that does not know the partitions yet, so there are
 * three rounds. There are no more, because an assignor may leave partitions
 * out. */
#ifndef COORD_GROWTH_H
#define COORD_GROWTH_H

#include "cluster/controller/controller.h"

/* Topics that share a slot cost each other's readers a needless refresh. */
enum { GROWTH_SLOTS = 1024 };

struct coordinator;

/* A part of the coordinator; all its fields are private. */
struct growth {
    struct controller_watch watch;
    struct env_timer timer;
    struct map topics; /* the ids of the grown topics */
    size_t round;
    /* When a group last lacked partitions: of any topic, and by topic. */
    _Atomic int64_t last_ms;
    _Atomic int64_t stale_ms[GROWTH_SLOTS];
};

/* Control loop. */
void growth_start(struct coordinator *coordinator);
void growth_stop(struct coordinator *coordinator);

/* Any loop. Whether a group lacked new partitions after since_ms, of the
 * monotonic clock. topic_id: NULL for any topic. */
bool growth_is_stale(const struct coordinator *coordinator,
                     const struct uuid *topic_id, int64_t since_ms);

#endif
