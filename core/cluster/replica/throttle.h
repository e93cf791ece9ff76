/* throttle.h - limits the traffic from a leader to followers that catch up.
 *
 * A move has its own rate, and Kafka's throttles add one for the leader and one
 * for the follower (wire/throttle_config_core.h). Leaders enforce all of them:
 * those that send to one throttled follower share its rate equally. */
#ifndef REPLICA_THROTTLE_H
#define REPLICA_THROTTLE_H

#include "metadata/state/image.h"

enum { THROTTLE_BROKERS = 64 }; /* the most that a cluster has */

struct throttle_clock {
    _Atomic int64_t at_us; /* the limit allows more bytes from this time on */
    _Atomic int64_t rate;  /* that this time was computed with */
};

/* Of a node; all loops share it. Zero is valid. */
struct throttle_clocks {
    struct throttle_clock leader;
    struct throttle_clock followers[THROTTLE_BROKERS]; /* by place in brokers */
};

/* Of a loop. Zero is valid. */
struct throttle_senders {
    uint64_t index; /* of the image that they were counted in */
    uint64_t leaders[THROTTLE_BROKERS]; /* of each follower: a bit for each */
};

/* The limits of one follower of one partition, in bytes a second; 0: none.
 * Zero is valid. */
struct throttle {
    uint64_t index; /* of the image that they were read from */
    int64_t leader_rate;
    int64_t follower_rate;
    int32_t follower_place;
};

/* Reads the limits, unless it has read this image before.
 * topic: NULL has none. */
void throttle_update(struct throttle *throttle,
                     struct throttle_senders *senders,
                     const struct image *image, const struct topic *topic,
                     int32_t partition, int32_t follower);
/* The lower limit; 0: none. */
int64_t throttle_rate(const struct throttle *throttle);
/* Whether bytes may be sent now. Idle time saves up no more than burst_us. */
bool throttle_allows(const struct throttle *throttle,
                     struct throttle_clocks *clocks, int64_t now_us,
                     int64_t burst_us);
/* Counts bytes that were sent. */
void throttle_charge(const struct throttle *throttle,
                     struct throttle_clocks *clocks, int64_t bytes);

#endif
