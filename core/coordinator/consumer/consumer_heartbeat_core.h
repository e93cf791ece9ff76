/* consumer_heartbeat_core.h - ConsumerGroupHeartbeat: a member joins, reports
 * its partitions, learns its assignment, or leaves.
 *
 * A heartbeat that changes nothing stores nothing and visits no other member.
 */
#ifndef CONSUMER_CONSUMER_HEARTBEAT_CORE_H
#define CONSUMER_CONSUMER_HEARTBEAT_CORE_H

#include "coordinator/consumer/consumer_group_core.h"
#include "wire/consumer_group_heartbeat.h"

enum {
    CONSUMER_EPOCH_JOIN = 0,
    CONSUMER_EPOCH_LEAVE = -1,
    CONSUMER_EPOCH_AWAY = -2, /* a static member leaves and keeps its place */
    CONSUMER_EXPRESSION_BYTES_MAX = 4096,
    /* A member that waits for a plan or a partition heartbeats this often, for
     * at most CONSUMER_EAGER_MS. */
    CONSUMER_EAGER_INTERVAL_MS = 100,
    CONSUMER_EAGER_MS = 5000,
};

/* The checks that need no group; any thread. The caller checks the syntax of
 * the expression.
 * Errors: ERR_INVALID_REQUEST, ERR_INVALID_REGULAR_EXPRESSION (too long). */
MUST_USE enum err
consumer_heartbeat_check(const struct consumer_group_heartbeat_request *request,
                         int16_t version, struct why *why);

/* request: has passed consumer_heartbeat_check(), except that the epoch -2 may
 * lack the instance id. Without an error, the member
 * id, epoch, interval and assignment of the response are set. After an error
 * the group is unchanged and there are no effects.
 * Errors: ERR_UNKNOWN_MEMBER_ID, ERR_FENCED_MEMBER_EPOCH,
 *         ERR_FENCED_INSTANCE_ID, ERR_UNRELEASED_INSTANCE_ID,
 *         ERR_UNSUPPORTED_ASSIGNOR, ERR_TOPIC_AUTHORIZATION_FAILED,
 *         ERR_GROUP_MAX_SIZE_REACHED, ERR_COORDINATOR_NOT_AVAILABLE,
 *         ERR_INVALID_REQUEST. */
MUST_USE enum err
consumer_heartbeat(struct consumer_group *group, struct consumer_call *call,
                   const struct consumer_group_heartbeat_request *request,
                   struct consumer_group_heartbeat_response *response,
                   struct consumer_effects *out);

#endif
