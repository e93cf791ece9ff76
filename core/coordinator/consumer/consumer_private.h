/* consumer_private.h - what the files of a consumer group share. */
#ifndef CONSUMER_CONSUMER_PRIVATE_H
#define CONSUMER_CONSUMER_PRIVATE_H

#include "coordinator/consumer/consumer_group_core.h"

enum {
    /* A shorter rebalance time-out would be over before it began. */
    CONSUMER_REBALANCE_MS_MIN = 100,
};

/* A topic that some member may read. */
struct consumer_followed {
    struct consumer_topic topic; /* the name follows this struct */
    uint32_t members;
    int32_t seat; /* in the last plan that began */
};

/* The partitions that a member says it owns, compared with its record. */
struct consumer_report {
    bool *has;     /* parallel to record.owned; NULL: it has said nothing */
    bool has_more; /* some are not assigned to it */
};

/* Whether it uses JoinGroup and SyncGroup. */
static inline bool consumer_is_classic(const struct consumer_member *member)
{
    return !str_is_null(member->record.profile.protocol);
}

static inline struct consumer_limits
consumer_limits_of(const struct consumer_group *group)
{
    const struct consumer_context *context = group->context;

    return group->is_share ? context->find_share_limits(context, group->id)
                           : context->limits;
}

/* Whether it is in the heap of its group. */
static inline bool consumer_timer_runs(const struct consumer_timer *timer)
{
    return timer->node.place != 0;
}

/* Its topic id and index as the key of a map; borrowed from the partition. */
static inline struct str
consumer_partition_key(const struct consumer_partition *partition)
{
    return str_sub(partition, offsetof(struct consumer_partition, epoch));
}

/* consumer_group_core.c */
/* Ends each event: raises the epoch, and asks for a match, a plan, a store. */
void consumer_group_settle(struct consumer_group *group, int64_t now_ms,
                           struct consumer_effects *out);

/* consumer_profile_core.c */
/* The size of a copy, and at least that of the stored member without its
 * partitions. */
size_t consumer_profile_bytes(const struct consumer_profile *profile);
/* Whether each of its texts fits into a string of a command. */
bool consumer_profile_is_storable(const struct consumer_profile *profile);
/* block: consumer_profile_bytes() large; the copy points into it. */
struct consumer_profile
consumer_profile_copy(const struct consumer_profile *profile, void *block);
bool consumer_profile_eq(const struct consumer_profile *a,
                         const struct consumer_profile *b);
/* Whether both have the same names and the same expression. */
bool consumer_profile_subscribes_alike(const struct consumer_profile *a,
                                       const struct consumer_profile *b);
/* Sets the names. Their list is copied to the arena, their texts are not. */
void consumer_profile_set_names(struct consumer_profile *profile,
                                const struct str *names, int32_t count,
                                struct arena *arena);

/* consumer_member_core.c */
/* Finds the member that a request names. instance_id: may be null.
 * Errors: ERR_UNKNOWN_MEMBER_ID, ERR_FENCED_INSTANCE_ID. */
MUST_USE enum err consumer_member_find(const struct consumer_group *group,
                                       struct str id, struct str instance_id,
                                       struct consumer_member **out,
                                       struct why *why);
/* Finds the member whose place a join takes; *out is NULL for a new member.
 * Errors: ERR_FENCED_INSTANCE_ID. */
MUST_USE enum err consumer_member_find_place(const struct consumer_group *group,
                                             struct str id,
                                             struct str instance_id,
                                             struct consumer_member **out,
                                             struct why *why);
/* Gives *member this profile, or creates it if it is NULL, and starts its
 * session anew. After an error nothing has changed.
 * Errors: ERR_GROUP_MAX_SIZE_REACHED, ERR_COORDINATOR_NOT_AVAILABLE,
 *         ERR_INVALID_REQUEST (a text is too long to store). */
MUST_USE enum err consumer_member_admit(struct consumer_group *group,
                                        struct consumer_member **member,
                                        const struct consumer_profile *profile,
                                        struct consumer_call *call);
/* Adds a member without partitions, whatever the limits. Its id and its
 * instance id must be free. */
struct consumer_member *
consumer_member_add(struct consumer_group *group,
                    const struct consumer_profile *profile, int32_t epoch,
                    int64_t now_ms);
/* Frees the member and its partitions. */
void consumer_member_remove(struct consumer_group *group,
                            struct consumer_member *member,
                            enum consumer_reason reason);
/* Starts its session anew. */
void consumer_member_touch(struct consumer_group *group,
                           struct consumer_member *member, int64_t now_ms);
/* Starts its rebalance time-out, unless that runs. */
void consumer_member_hurry(struct consumer_group *group,
                           struct consumer_member *member, int64_t now_ms);

/* consumer_topics_core.c */
/* Follows the expression of its profile, and finds the topics that it may read.
 * While that expression is not matched, it keeps the topics that it had,
 * unless is_stranger says that they were found with the rights of another. */
void consumer_topics_subscribe(struct consumer_group *group,
                               struct consumer_member *member,
                               bool is_stranger);
/* Drops its topics and its expression. */
void consumer_topics_unsubscribe(struct consumer_group *group,
                                 struct consumer_member *member);
/* Whether it may keep or get partitions of the topic. */
bool consumer_topics_allow(const struct consumer_member *member,
                           struct uuid topic_id);
/* NULL: no member may read this topic. */
struct consumer_followed *
consumer_topics_find(const struct consumer_group *group, struct uuid id);
/* Stores the names that an expression matches, and tells its members. */
void consumer_topics_match(struct consumer_group *group, struct str expression,
                           const struct str *names, int32_t count);

/* consumer_partitions_core.c */
/* For qsort() of struct consumer_partition. */
int consumer_partitions_compare(const void *a, const void *b);
/* The position of a partition, or -1. */
int32_t consumer_partitions_find(const struct consumer_partitions *set,
                                 struct uuid topic_id, int32_t index);
/* Replaces a set that has its own memory by a copy of another. */
void consumer_partitions_set(struct consumer_partitions *set,
                             const struct consumer_partitions *from);
/* The partitions of one topic, without those that are being revoked. */
struct consumer_run {
    struct uuid topic_id;
    int32_t *indexes;
    int32_t count;
};
/* Walks over the topics of a set: start with *at = 0; false at the end. */
MUST_USE bool consumer_partitions_next(const struct consumer_partitions *set,
                                       int32_t *at, struct arena *arena,
                                       struct consumer_run *out);
/* The number of topics that such a walk gives. */
int32_t consumer_partitions_count_topics(const struct consumer_partitions *set);

/* consumer_owner_core.c */
/* NULL: the partition is free. */
struct consumer_member *
consumer_owner_find(const struct consumer_group *group,
                    const struct consumer_partition *partition);
/* Gives the member those of the partitions that are free, in any order. */
void consumer_owner_take(struct consumer_group *group,
                         struct consumer_member *member,
                         const struct consumer_partitions *partitions);
/* Frees all its partitions, or only those that it must revoke. */
void consumer_owner_release(struct consumer_group *group,
                            struct consumer_member *member, bool only_revoking);
bool consumer_owner_is_revoking(const struct consumer_member *member);
/* Whether it could take the rest of its target now. */
bool consumer_owner_can_finish(const struct consumer_group *group,
                               const struct consumer_member *member);
/* A report of no partitions; its memory is in the arena. */
struct consumer_report
consumer_owner_report(const struct consumer_member *member,
                      struct arena *arena);
/* Adds partitions of one topic to a report. */
void consumer_owner_note(const struct consumer_member *member,
                         struct consumer_run run,
                         struct consumer_report *report);
/* Moves the member as far towards its target as is safe. Returns whether its
 * assignment has changed. */
bool consumer_owner_reconcile(struct consumer_group *group,
                              struct consumer_member *member,
                              const struct consumer_report *report,
                              int64_t now_ms);
/* Makes its assignment its target, until there is a plan. */
void consumer_owner_aim_at_assigned(struct consumer_member *member);
/* Keeps the group's count. */
void consumer_owner_set_stable(struct consumer_group *group,
                               struct consumer_member *member, bool is_stable);

/* consumer_changes_core.c */
/* The next store must have this member. */
void consumer_changes_add(struct consumer_group *group,
                          struct consumer_member *member);
/* The next store must delete this member id. */
void consumer_changes_add_left(struct consumer_group *group, struct str id);
void consumer_changes_add_expired(struct consumer_group *group, struct str id);
/* Forgets the members and ids that were added. */
void consumer_changes_clear(struct consumer_group *group);
/* Holds the answer of the call unless the store with this number is durable. */
void consumer_changes_hold(struct consumer_group *group, uint64_t store,
                           struct consumer_call *call);
/* Moves all tokens of a list into the effects. */
void consumer_changes_release(struct consumer_tokens *tokens, enum err err,
                              struct consumer_effects *out);

/* consumer_planning_core.c */
/* CONSUMER_PLUGIN: the name is not that of a built-in assignor. */
enum consumer_assignor consumer_planning_parse(struct str name);
/* The built-in assignor that the members ask for. */
enum consumer_assignor
consumer_planning_vote(const struct consumer_group *group);
/* The name of the assignor that the group should use. */
struct str consumer_planning_name(const struct consumer_group *group);
/* Changes with that assignor, also with the version of a plugin. */
uint64_t consumer_planning_digest(const struct consumer_group *group);
/* Starts a plan if the target is behind and nothing else is awaited. */
void consumer_planning_start(struct consumer_group *group, int64_t now_ms,
                             struct consumer_effects *out);
/* Stops waiting for the plugin. */
void consumer_planning_expire(struct consumer_group *group);
/* Forgets the late plan, and asks for a new epoch if the group has a plugin. */
void consumer_planning_retry(struct consumer_group *group);
/* Makes the plan the target, or falls back. See consumer_group_planned(). */
void consumer_planning_end(struct consumer_group *group,
                           const struct consumer_plan *plan,
                           const char *failure);

/* consumer_plan_core.c */
/* Copies the group into a plan, and notes each member's seat. */
struct consumer_plan *consumer_plan_open(struct consumer_group *group,
                                         enum consumer_assignor assignor);

#endif
