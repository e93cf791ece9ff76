/* growth.h - makes classic groups take up new partitions within seconds.
 *
 * Their clients assign the partitions, and refresh their metadata only every
 * few minutes. librdkafka refreshes it at a rebalance, and Java after a Fetch
 * has failed with NOT_LEADER_OR_FOLLOWER. So every broker looks for stored
 * groups that lack the new partitions. It fails one Fetch of their topic on
 * each connection, and the coordinator also rebalances them.
 *
 * A client may ask a broker that does not know the partitions yet, so there are
 * three rebalances, and six failed fetches. There are no more, because an
 * assignor may leave partitions out. */
#ifndef COORD_GROWTH_H
#define COORD_GROWTH_H

#include "cluster/controller/controller.h"

/* Topics that share a slot cost each other's readers a needless refresh. */
enum { GROWTH_SLOTS = 1024 };

struct growth {
    struct controller *controller;
    struct env *env;
    /* reader: the id of a member that reads the grown topic. */
    void (*rebalance)(struct growth *growth, struct str group_id,
                      struct str reader);

    struct controller_watch watch; /* private from here on */
    struct env_timer timer;
    struct map topics; /* the ids of the grown topics */
    size_t round;
    /* When a group last lacked partitions: of any topic, and by topic. */
    _Atomic int64_t last_ms;
    _Atomic int64_t stale_ms[GROWTH_SLOTS];
};

/* Control loop. */
void growth_start(struct growth *growth);
void growth_stop(struct growth *growth);

/* Any loop. Whether a group lacked new partitions after since_ms, of the
 * monotonic clock. topic_id: NULL for any topic. */
bool growth_is_stale(const struct growth *growth, const struct uuid *topic_id,
                     int64_t since_ms);

#endif
