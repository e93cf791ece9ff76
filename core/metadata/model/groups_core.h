/* groups_core.h - the stored groups: a part of the state.
 *
 * A coordinator that starts takes its groups from here, so a stable member's
 * heartbeat goes on with its generation. A classic group is replaced whole when
 * a rebalance is complete. A consumer group of KIP-848 changes member by
 * member. Pure; belongs to the control loop. */
#ifndef META_GROUPS_CORE_H
#define META_GROUPS_CORE_H

#include "base/map.h"
#include "metadata/model/command_core.h"
#include "metadata/model/rows_core.h"

enum group_type {
    GROUP_TYPE_CLASSIC,
    GROUP_TYPE_CONSUMER,
    GROUP_TYPE_SHARE, /* KIP-932; stored like a consumer group */
};

struct stored_member {
    struct str member_id;
    struct str instance_id; /* null: not static */
    struct str client_id;
    struct str client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    /* Bytes of the chosen protocol. In a consumer group they are derived from
     * the record, and the assignment includes partitions being revoked. */
    struct str subscription;
    struct str assignment;
    int32_t epoch;     /* only in a consumer group */
    struct str record; /* the same; see stored_record_read() */
    void *texts;       /* private: their memory */
};

struct stored_group {
    struct str group_id;
    enum group_type type;
    int32_t generation; /* or the epoch of a consumer group */
    struct str protocol_type;
    struct str protocol; /* or its assignor; null: empty group */
    struct str leader;   /* null: none */
    int64_t saved_at_ms;
    int64_t topics_digest; /* both only of a consumer group */
    int64_t assignor_digest;
    struct stored_member *members; /* by their place */
    int32_t members_count;
    int32_t members_capacity; /* private from here on */
    struct map places;        /* of a consumer group: member id -> place + 1 */
    void *texts;
};

/* A step of a consumer group. It is applied in the order of these fields. */
struct stored_change {
    struct stored_group head; /* its members are ignored */
    bool is_whole;            /* removes all members */
    const struct str *left;   /* removes the members with these ids */
    int32_t left_count;
    struct stored_member *members; /* adds or replaces these */
    int32_t members_count;
};

/* Zero is a valid empty one. */
struct groups {
    uint64_t digest;  /* the sum of their fingerprints */
    struct map by_id; /* private */
};

/* "classic", "consumer" or "share". */
const char *group_type_name(enum group_type type);

/* A group without members, for groups_put(). head: copied. */
struct stored_group *stored_group_new(const struct stored_group *head);
/* Adds a copy of the member, before groups_put(). */
void stored_group_add(struct stored_group *group,
                      const struct stored_member *member);

/* The bytes of a member of a consumer group, in the arena. Each text must fit
 * into a string of a command. */
struct str stored_record_write(const struct command_member_record *record,
                               struct arena *arena);
/* out: in the arena and in bytes. False: the bytes are not a record. */
MUST_USE bool stored_record_read(struct str bytes, struct arena *arena,
                                 struct command_member_record *out);

/* Frees all groups. */
void groups_fini(struct groups *groups);
/* How many are stored. */
size_t groups_count(const struct groups *groups);
/* Borrowed until the next command; NULL when there is none. */
const struct stored_group *groups_find(const struct groups *groups,
                                       struct str group_id);
/* Whether a share group has this id, with or without members. */
bool groups_is_share(const struct groups *groups, struct str group_id);
MUST_USE bool groups_next(const struct groups *groups, size_t *at,
                          const struct stored_group **out);

/* Takes the group over, in place of any with its id. rows: NULL at start. */
void groups_put(struct groups *groups, struct stored_group *group,
                struct rows *rows);
/* Creates the group, or replaces a classic one, if needed. Otherwise it visits
 * only the members that the change names. */
void groups_change(struct groups *groups, const struct stored_change *change,
                   struct rows *rows);
/* Applies; false when there is no such group. */
bool groups_delete(struct groups *groups, struct str group_id,
                   struct rows *rows);

#endif
