/* consumer_classic_core.h - members of the classic protocol in a consumer
 * group, so that users can move one consumer after another.
 *
 * A classic member's generation is its epoch. Its JoinGroup acts as a heartbeat
 * that reports its partitions, SyncGroup tells it the assignment, and Heartbeat
 * tells it when to join again. The group has no leader, and no request waits
 * for another member. */
#ifndef CONSUMER_CONSUMER_CLASSIC_CORE_H
#define CONSUMER_CONSUMER_CLASSIC_CORE_H

#include "coordinator/consumer/consumer_group_core.h"

/* A member of a classic group, or a JoinGroup. */
struct consumer_classic {
    struct str member_id; /* empty in a join: it has none yet */
    struct str instance_id;
    struct str protocol_type;
    struct str protocol; /* the group's, or else the member's first */
    struct str metadata; /* for that protocol */
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
};

struct consumer_convert {
    struct consumer_classic member;
    struct consumer_client client;
    struct str assignment;
    int64_t joined_at_ms;
    bool is_new; /* it has not completed a join, so it is only checked */
};

/* Fills a group that was just opened with the members of a classic group. They
 * keep their partitions. The next call must be consumer_heartbeat() with the
 * join that causes the conversion. If either fails, close the group.
 * Errors: ERR_GROUP_ID_NOT_FOUND (the members cannot be converted). */
MUST_USE enum err
consumer_classic_convert(struct consumer_group *group,
                         const struct consumer_convert *members, int32_t count,
                         int64_t now_ms, struct why *why);

/* The member that sends a request. */
struct consumer_caller {
    struct str member_id;
    struct str instance_id;
    int32_t generation;
};

/* id_required: the request has version 4 or later. joined: gets the member id,
 * also with ERR_MEMBER_ID_REQUIRED, and the generation. The answer names
 * join->protocol, no leader and no members.
 * Errors: ERR_MEMBER_ID_REQUIRED, ERR_INCONSISTENT_GROUP_PROTOCOL,
 *         ERR_UNKNOWN_MEMBER_ID, ERR_FENCED_INSTANCE_ID, ERR_INVALID_REQUEST,
 *         ERR_GROUP_MAX_SIZE_REACHED, ERR_COORDINATOR_NOT_AVAILABLE (also: the
 *         group is empty, and will be classic once that is stored). */
MUST_USE enum err consumer_classic_join(struct consumer_group *group,
                                        struct consumer_call *call,
                                        const struct consumer_classic *join,
                                        bool id_required,
                                        struct consumer_caller *joined,
                                        struct consumer_effects *out);

struct consumer_sync {
    struct consumer_caller caller;
    struct str protocol_type; /* null: not said; the answer repeats both */
    struct str protocol;
    struct str assignment; /* out */
};

/* It and consumer_classic_heartbeat() have no effects, but move the deadline.
 * Errors: those of consumer_classic_heartbeat(),
 *         ERR_INCONSISTENT_GROUP_PROTOCOL. */
MUST_USE enum err consumer_classic_sync(struct consumer_group *group,
                                        struct consumer_call *call,
                                        struct consumer_sync *sync);
/* Errors: ERR_REBALANCE_IN_PROGRESS, ERR_ILLEGAL_GENERATION,
 *         ERR_UNKNOWN_MEMBER_ID, ERR_FENCED_INSTANCE_ID. */
MUST_USE enum err
consumer_classic_heartbeat(struct consumer_group *group,
                           const struct consumer_caller *caller,
                           int64_t now_ms);
/* Removes members of either protocol. Tools name only an instance id.
 * errs: gets ERR_NONE, ERR_UNKNOWN_MEMBER_ID or ERR_FENCED_INSTANCE_ID for
 * each. */
void consumer_classic_leave(struct consumer_group *group,
                            struct consumer_call *call,
                            const struct consumer_caller *callers,
                            int32_t count, enum err *errs,
                            struct consumer_effects *out);

#endif
