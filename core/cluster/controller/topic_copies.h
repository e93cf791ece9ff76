/* topic_copies.h - plans another replication factor for a topic. */
#ifndef CLUSTER_TOPIC_COPIES_H
#define CLUSTER_TOPIC_COPIES_H

#include "metadata/state/state_core.h"

/* Makes the command that moves every partition to so many replicas. New
 * replicas are spread over the live brokers; surplus ones are dropped, first
 * those that are not in sync. Pure; the command lies in the arena.
 * Errors: ERR_INVALID_REPLICATION_FACTOR (too few brokers are live). */
MUST_USE enum err topic_copies_plan(const struct topic *topic, int32_t copies,
                                    const struct brokers *brokers,
                                    struct arena *arena, struct command *out,
                                    struct why *why);

#endif
