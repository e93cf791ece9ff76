/* share_member.h - a member of a share group (KIP-932) that reads one topic.
 *
 * Each poll acknowledges its own records, so the member holds no locks between
 * polls and may start new sessions at any time. Records that it cannot hand on
 * return to the queue when the client closes its connections. */
#ifndef CLIENT_SHARE_MEMBER_H
#define CLIENT_SHARE_MEMBER_H

#include "tools/client/receiver.h"

/* Kafka's numbers. */
enum share_verdict { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT };

struct share_member {
    struct client *client; /* borrowed, as are both names */
    struct str group;
    struct str topic;
    enum share_verdict verdict;
    /* True: the record gets the verdict. After false, do not poll again. */
    bool (*handle)(void *arg, const struct receiver_record *record);
    void *arg;

    char id[UUID_TEXT_BYTES]; /* private from here on */
    int32_t epoch;
    int64_t heartbeat_due_ms;
    int32_t *assigned;
    int32_t assigned_count;
    struct uuid topic_id;
    struct arena arena; /* of the sessions */
    struct share_leader *leaders;
    struct share_leader *turn; /* NULL: a new round begins */
    int64_t turn_began_ms;
    bool knows_leaders;
    bool told_store;
    int64_t give_up_ms; /* 0: the last poll has succeeded */
};

/* Joins if needed, fetches from one leader, and acknowledges. While a broker
 * is away, polls succeed for a minute. */
MUST_USE enum err share_member_poll(struct share_member *member,
                                    int32_t max_records, struct why *why);
/* Leaves the group. */
void share_member_fini(struct share_member *member);

#endif
