/* member.h - a member of a consumer group, by the classic protocol.
 *
 * Subscribes to one topic and offers the strategy "range", so that it shares a
 * group with every client that does. As the group's leader it assigns for all
 * members, whatever topics they subscribe to. */
#ifndef CLIENT_MEMBER_H
#define CLIENT_MEMBER_H

#include "tools/client/client.h"

enum {
    MEMBER_SESSION_MS = 10000,
    MEMBER_REBALANCE_MS = 60000,
    MEMBER_HEARTBEAT_MS = 3000,
};

struct member;

/* group, topic: borrowed. Talks to nobody yet. */
struct member *member_open(struct client *client, struct str group,
                           struct str topic);
/* Before the first join: makes it a static member, which replaces its
 * predecessor at once. Its strategy has a name that no other client offers, so
 * none can join the group beside it. topics: its subscription, borrowed. */
void member_make_sole(struct member *member, const struct str *topics,
                      int32_t count, int32_t session_ms);
/* Leaves the group, where it is in it. member: NULL is accepted. */
void member_close(struct member *member);

/* Joins and waits for the assignment; may take a minute while others finish
 * what they do. partitions: of the topic, sorted, valid until the next join.
 * Errors: ERR_CANCELLED, and what the coordinator says that is final. */
MUST_USE enum err member_join(struct member *member, const int32_t **partitions,
                              int32_t *count, struct why *why);

/* Says that it is alive, when it is time to.
 * Errors: ERR_REBALANCE_IN_PROGRESS (commit, then join again), and others that
 *         mean the same; see member_must_join(). */
MUST_USE enum err member_heartbeat(struct member *member, struct why *why);
/* Whether an error of heartbeat or commit is cured by joining again. */
bool member_must_join(enum err err);
/* Whether an error passes: the coordinator moves, loads, or is out of reach. */
bool member_is_passing(enum err err);

struct member_offset {
    int32_t partition;
    int64_t offset;       /* -1: none is committed */
    struct str metadata;  /* may be null */
    int32_t leader_epoch; /* -1: none; member_commit() ignores it */
    struct str topic;     /* null: that of member_open() */
};

/* The committed offsets of some partitions of one topic, filled in. Their
 * metadata is in `into`. ERR_UNSTABLE_OFFSET_COMMIT: an open transaction may
 * change one of them, so ask again later. */
MUST_USE enum err member_committed(struct member *member,
                                   struct member_offset *offsets, int32_t count,
                                   struct arena *into, struct why *why);
MUST_USE enum err member_commit(struct member *member,
                                const struct member_offset *offsets,
                                int32_t count, struct why *why);

#endif
