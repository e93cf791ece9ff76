/* consumer_describe_core.h - a consumer group as tools see it. */
#ifndef CONSUMER_CONSUMER_DESCRIBE_CORE_H
#define CONSUMER_CONSUMER_DESCRIBE_CORE_H

#include "coordinator/consumer/consumer_group_core.h"
#include "wire/consumer_group_describe.h"

enum consumer_state {
    CONSUMER_EMPTY,
    CONSUMER_ASSIGNING,   /* the target is behind the group's epoch */
    CONSUMER_RECONCILING, /* some member has not reached its target */
    CONSUMER_STABLE,
};

/* It visits no member. */
enum consumer_state consumer_describe_state(const struct consumer_group *group);
/* Kafka's name, such as "Stable". */
const char *consumer_describe_state_name(enum consumer_state state);
/* Such as "a member joined". */
const char *consumer_describe_reason(enum consumer_reason reason);
/* The group for ConsumerGroupDescribe, copied to the arena. Its authorized
 * operations are "not asked for". Topics that no member may read are left out
 * of the assignments. */
struct consumer_group_describe_response_described_group
consumer_describe(const struct consumer_group *group, struct arena *arena);
/* Adds Tidemark's own fields to the result of consumer_describe(): the reason
 * for the epoch, and the topics of members with an expression. */
void consumer_describe_details(
    const struct consumer_group *group, struct arena *arena,
    struct consumer_group_describe_response_described_group *out);
/* NULL: the group has no such member. */
const struct consumer_member *
consumer_describe_find(const struct consumer_group *group, struct str id);

#endif
