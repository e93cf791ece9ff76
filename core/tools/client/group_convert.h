/* group_convert.h - a consumer group of KIP-848 in the form of DescribeGroups,
 * so that commands need to know only one. Any thread. */
#ifndef CLIENT_GROUP_CONVERT_H
#define CLIENT_GROUP_CONVERT_H

#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"

/* out: in the arena and in group. */
void group_convert(
    const struct consumer_group_describe_response_described_group *group,
    struct arena *arena, struct describe_groups_response_described_group *out);

#endif
