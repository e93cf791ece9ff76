/* sizes.h - asks the brokers how many bytes partitions have on their disks. */
#ifndef CLIENT_SIZES_H
#define CLIENT_SIZES_H

#include "tools/client/client.h"

enum { SIZES_UNKNOWN = -1 };

/* The bytes of each partition of the topic at its leader, into out, in its
 * order; SIZES_UNKNOWN where the leader does not offer DescribeLogDirs or
 * refuses it. */
MUST_USE enum err sizes_ask(struct client *client,
                            const struct metadata_response_topic *topic,
                            int64_t *out, struct arena *arena, struct why *why);

#endif
