/* latest.h - chooses the latest records of a topic, as a sample. */
#ifndef CLIENT_LATEST_H
#define CLIENT_LATEST_H

#include "tools/client/receiver.h"

/* Sets the receiver's partitions, in the arena, to the last `count` offsets of
 * the topic. Each partition has its share of them, so busy partitions count
 * more. Without is_exact, each share is rounded on its own, unless all would
 * round to 0. The receiver must have its client. */
MUST_USE enum err latest_place(struct receiver *receiver,
                               const struct metadata_response_topic *topic,
                               int64_t count, bool is_exact,
                               struct arena *arena, struct why *why);

#endif
