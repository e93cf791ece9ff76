/* group_state.h - all that the brokers tell of a consumer group: its members,
 * their partitions, what it has committed and how far it is behind. */
#ifndef CLIENT_GROUP_STATE_H
#define CLIENT_GROUP_STATE_H

#include "base/map.h"
#include "tools/client/client.h"
#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"

/* A partition that the group reads: see coordinator/group/lag.h. */
struct group_partition {
    struct str topic;
    int32_t index;
    int64_t committed;    /* -1: nothing */
    struct str metadata;  /* of the commit */
    int32_t leader_epoch; /* the same */
    enum err err;         /* why `committed` is not known */
    int64_t first;        /* known only without a commit; otherwise -1 */
    int64_t end;          /* -1: it is gone, or has no leader */
    int64_t records_end;  /* `end` without the markers and aborted records */
    int64_t position;     /* in a view: behind skipped records; else -1 */
    bool is_gone;         /* it does not exist, although a member has it */
    /* NULL: nobody has it. */
    const struct describe_groups_response_described_group_member *member;
    /* The member that should get or keep it. NULL: none, or a classic group. */
    const struct describe_groups_response_described_group_member *target;
};

struct described_group {
    struct describe_groups_response_described_group *group;
    /* NULL: the group is classic. Else `group` is made from this, with the same
     * order of members. */
    const struct consumer_group_describe_response_described_group *consumer;
    struct group_partition *partitions; /* sorted by topic and index */
    size_t partitions_count;
};

/* A group of group_state_ask_many(). */
struct group_query {
    struct str name;
    enum err err; /* if there is one, the state is not valid */
    struct described_group state;
};

/* The end of the records minus the committed offset. Without a commit, all
 * stored records count. -1: the end is not known. */
int64_t group_partition_lag(const struct group_partition *partition);

/* The lag of all partitions. -1: there is none, or one has no known end. */
int64_t group_state_lag(const struct described_group *state);

/* The offsets of topics, so that each topic is asked for only once.
 * Zero is valid. */
struct group_topics {
    struct arena arena; /* private, all */
    struct map ends;    /* name -> struct place_topic */
    struct map firsts;
    struct map records_ends;
};

/* Frees all that it holds. */
void group_topics_fini(struct group_topics *topics);

/* out: in the arena.
 * Errors: ERR_GROUP_ID_NOT_FOUND, other codes of the broker, and those of
 *         exchange.h. */
MUST_USE enum err group_state_ask(struct client *client, struct str group,
                                  struct group_topics *topics,
                                  struct arena *arena,
                                  struct described_group *out, struct why *why);

/* The same for groups that share a coordinator, in a few requests and without
 * retries. An error that concerns all groups becomes the error of each. */
void group_state_ask_many(struct client *client, struct group_query *queries,
                          size_t count, struct group_topics *topics,
                          struct arena *arena);

/* group_state_ask_many() without the partitions' ends, from the coordinator
 * `node`. is_thorough: also asks for members, and for
 * ERR_UNSTABLE_OFFSET_COMMIT. Otherwise state.group is NULL. */
void group_state_ask_node(struct client *client, int32_t node, bool is_thorough,
                          struct group_query *queries, size_t count,
                          struct arena *arena);

/* Orders two struct group_partition as a state does. */
int group_partition_compare(const void *a, const void *b);

/* Lists the groups that a broker coordinates. out: in the arena. */
MUST_USE enum err group_state_list(struct client *client, int32_t node,
                                   struct arena *arena,
                                   struct list_groups_response *out,
                                   struct why *why);

#endif
