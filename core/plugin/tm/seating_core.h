/* seating_core.h - the members and partitions of a group, as an assignor sees
 * them, and the plan that it makes for them.
 *
 * Members, topics and partitions refer to each other by their index here. A
 * plan is one member for each partition, so it cannot have two owners.
 * Pure; any thread. The memory is the caller's. */
#ifndef TM_SEATING_CORE_H
#define TM_SEATING_CORE_H

#include "base/arena.h"
#include "base/err.h"

enum {
    SEATING_NONE = -1,
    SEATING_ITEMS_MAX = 50000,          /* members, topics, partitions: each */
    SEATING_SUBSCRIPTIONS_MAX = 500000, /* topics of all members together */
};

struct seating_member {
    struct str id;
    struct str instance_id; /* this and the next texts may be null */
    struct str client_id;
    struct str host;
    struct str rack;
    struct str user_data;
    int64_t joined_at_ms; /* -1: unknown */
    int32_t *topics;      /* ascending */
    int32_t topics_count;
};

struct seating_topic {
    struct str name;
    int32_t first; /* its partitions follow each other, sorted by id */
    int32_t count; /* 0: it does not exist */
};

struct seating_partition {
    int32_t id;
    int32_t topic;
    int32_t owner;           /* before this rebalance, or SEATING_NONE */
    int32_t planned;         /* its next owner, or SEATING_NONE */
    double weight;           /* for assign_core.h; finite, at least 0 */
    const struct str *racks; /* of its replicas, the leader's first */
    int32_t racks_count;
    int32_t leader; /* this and the next numbers are -1 when unknown */
    int64_t end_offset;
    int64_t committed;
    int64_t lag;
    double rate; /* records a second */
};

struct seating {
    struct str group_id;
    bool is_consumer; /* a group of KIP-848, not a classic one */
    bool wants_range; /* its members have chosen that strategy */
    int32_t generation;
    const char *reason;             /* "join" */
    struct seating_member *members; /* sorted by id */
    int32_t members_count;
    struct seating_topic *topics; /* sorted by name */
    int32_t topics_count;
    struct seating_partition *partitions;
    int32_t partitions_count;
};

/* Sorts structs whose first field is a struct str, such as members. */
void seating_sort(void *items, int32_t count, size_t item_bytes);
/* Sorts a member's topics and drops repeated ones. */
void seating_sort_topics(struct seating_member *member);
/* Creates the partitions from the counts of the topics. They have the ids from
 * 0 on, and nothing else is known about them.
 * Errors: ERR_TOO_LARGE. */
MUST_USE enum err seating_lay_out(struct seating *seating, struct arena *arena,
                                  struct why *why);
/* The same without the limit, which only scripts need. */
void seating_lay_out_any(struct seating *seating, struct arena *arena);
/* An address without the "/" that Kafka writes before it. */
struct str seating_trim_host(struct str host);

/* These give an index, or SEATING_NONE. topic: may be SEATING_NONE. */
int32_t seating_find_member(const struct seating *seating, struct str id);
int32_t seating_find_topic(const struct seating *seating, struct str name);
int32_t seating_find_partition(const struct seating *seating, int32_t topic,
                               int64_t id);
bool seating_subscribes(const struct seating *seating, int32_t member,
                        int32_t topic);

/* Empties the plan. */
void seating_clear_plan(struct seating *seating);
/* Adds a partition to the plan.
 * Errors: ERR_INVALID (it does not exist, the member does not subscribe to its
 *         topic, or another member has it). */
MUST_USE enum err seating_give(struct seating *seating, int32_t member,
                               struct str topic, int64_t id, struct why *why);
/* How many partitions the plan takes away from their owner. */
int32_t seating_count_moves(const struct seating *seating);

/* The planned partitions of each member, as linked lists in ascending order. */
struct seating_lists {
    int32_t *first; /* by member */
    int32_t *next;  /* by partition; SEATING_NONE ends a list */
};

/* The lists lie in the arena. */
struct seating_lists seating_list_plan(const struct seating *seating,
                                       struct arena *arena);

#endif
