/* consumer_offsets_core.h - who may commit, fetch and delete the offsets of a
 * consumer group. These checks change nothing, and do not extend a session.
 *
 * Source: KIP-848, KIP-1251. */
#ifndef CONSUMER_CONSUMER_OFFSETS_CORE_H
#define CONSUMER_CONSUMER_OFFSETS_CORE_H

#include "coordinator/consumer/consumer_group_core.h"

struct consumer_commit {
    struct str member_id;
    struct str instance_id;
    int32_t epoch;
    int16_t version;       /* of the request */
    bool is_transactional; /* it is a TxnOffsetCommit */
    /* Out; not NULL if the epoch is older than this member's. Then each
     * partition must pass consumer_offsets_check_partition() in the same turn.
     */
    const struct consumer_member *ahead;
};

/* Errors: ERR_UNKNOWN_MEMBER_ID, ERR_UNSUPPORTED_VERSION,
 *         ERR_STALE_MEMBER_EPOCH, ERR_ILLEGAL_GENERATION. */
MUST_USE enum err
consumer_offsets_check_commit(const struct consumer_group *group,
                              struct consumer_commit *commit);
/* An older epoch is accepted if the member has owned the partition since then.
 * An error refuses the whole commit.
 * Errors: ERR_STALE_MEMBER_EPOCH, ERR_ILLEGAL_GENERATION. */
MUST_USE enum err
consumer_offsets_check_partition(const struct consumer_commit *commit,
                                 struct uuid topic_id, int32_t index);
/* For OffsetFetch. Tools and older versions have a null id and the epoch -1.
 * Errors: ERR_UNKNOWN_MEMBER_ID, ERR_STALE_MEMBER_EPOCH,
 *         ERR_ILLEGAL_GENERATION. */
MUST_USE enum err
consumer_offsets_check_fetch(const struct consumer_group *group,
                             struct str member_id, int32_t epoch);
/* Whether a member may be reading the topic, so that its offsets must stay. */
bool consumer_offsets_are_in_use(const struct consumer_group *group,
                                 struct uuid topic_id);

#endif
