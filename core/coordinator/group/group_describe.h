/* group_describe.h - what groups there are, and what each of them is like.
 *
 * A group is in memory while it has members, else in the stored state; one that
 * only commits offsets has offsets and nothing else. These questions see all of
 * them as one kind, and change none.
 *
 * Source: KIP-518 (states), KIP-848 (types). */
#ifndef GROUP_DESCRIBE_H
#define GROUP_DESCRIBE_H

#include "coordinator/group/coordinator.h"
#include "wire/consumer_group_describe.h"

enum { GROUP_DESCRIBE_ANSWER_BYTES = 64 << 20 }; /* of the texts, about */

struct group_describe_listed {
    struct str group_id;
    struct str protocol_type; /* empty: none */
    const char *state;        /* Kafka's name */
    const char *type;         /* group_type_name() */
};

struct group_describe_list {
    struct coordinator_ask ask; /* its group_id is not looked at */
    /* Only groups in one of these states, in letters of any case; none: all. */
    const struct str *states;
    int32_t states_count;
    const struct str *types; /* the same */
    int32_t types_count;
    struct group_describe_listed *groups; /* out */
    int32_t groups_count;

    uint64_t bytes; /* private */
};

/* Any loop. The groups that this node coordinates, in no order.
 * Errors: ERR_COORDINATOR_NOT_AVAILABLE (stopping), ERR_UNKNOWN_SERVER_ERROR
 *         (the answer would be larger than an answer may be). */
void group_describe_list(struct group_describe_list *list);

struct group_describe_member {
    struct str member_id;
    struct str instance_id; /* null: not static */
    struct str client_id;
    struct str client_host;
    struct str metadata;   /* empty unless the group is stable */
    struct str assignment; /* the same */
};

struct group_describe_group {
    struct str group_id;
    /* Out, from here on. A group that comes with an error is skipped. */
    enum err err;
    bool is_other_type; /* it was not found, because it is not classic */
    const char *state;
    struct str protocol_type; /* empty: none */
    struct str protocol;      /* empty unless the group is stable */
    const char *reason;       /* of the last rebalance; NULL: not known */
    struct str assignor;      /* its plugin; null: none */
    struct str assignor_note; /* how its last plan fared; null: not known */
    struct group_describe_member *members;
    int32_t members_count;
};

struct group_describe_groups {
    struct coordinator_ask ask; /* its group_id is not looked at */
    struct group_describe_group *groups;
    int32_t groups_count;

    uint64_t bytes; /* private */
};

/* Any loop. Classic groups only, as in Kafka.
 * Errors, of a group: ERR_GROUP_ID_NOT_FOUND, ERR_INVALID_GROUP_ID,
 *     ERR_NOT_COORDINATOR, ERR_COORDINATOR_NOT_AVAILABLE,
 *     ERR_UNKNOWN_SERVER_ERROR (as above). */
void group_describe_groups(struct group_describe_groups *describe);

struct group_describe_consumers {
    struct coordinator_ask ask; /* its group_id is not looked at */
    bool is_share;              /* finds share groups instead */
    bool has_details;           /* see consumer_describe_details() */
    /* Each comes with its id. One that comes with an error is skipped. */
    struct consumer_group_describe_response_described_group *groups;
    int32_t groups_count;
};

/* Any loop. The same for consumer groups; with details, also share groups. */
void group_describe_consumers(struct group_describe_consumers *consumers);

#endif
