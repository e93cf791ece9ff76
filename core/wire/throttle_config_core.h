/* throttle_config_core.h - Kafka's replication throttles, as
 * kafka-reassign-partitions sets them: a rate for each broker, and a list of
 * replicas for each topic.
 *
 * A list is "*", or pairs such as "0:1,0:2" (partition:broker).
 * Pure; any thread. Source: KIP-73. */
#ifndef THROTTLE_CONFIG_CORE_H
#define THROTTLE_CONFIG_CORE_H

#include "base/str.h"

/* The rates of a broker, in bytes a second. */
enum throttle_rate {
    THROTTLE_LEADER,   /* of all that it sends as a listed leader */
    THROTTLE_FOLLOWER, /* of all that it gets as a listed follower */
    THROTTLE_LOG_DIRS, /* only stored: a broker has one log folder */
    THROTTLE_RATES,
};

#define THROTTLE_LEADERS   "leader.replication.throttled.replicas"
#define THROTTLE_FOLLOWERS "follower.replication.throttled.replicas"

/* Kafka's name of the broker config. */
const char *throttle_config_rate_name(enum throttle_rate rate);
/* The reverse; THROTTLE_RATES for any other name. */
enum throttle_rate throttle_config_rate_find(struct str name);

/* An empty list is valid. */
bool throttle_config_list_is_valid(struct str list);
/* Whether the list is "*". */
bool throttle_config_list_is_all(struct str list);
/* Cuts the next pair off the list. False at its end, or at a bad pair. */
bool throttle_config_list_next(struct str *list, int32_t *partition,
                               int32_t *broker);
/* list: null is accepted. */
bool throttle_config_list_has(struct str list, int32_t partition,
                              int32_t broker);

#endif
