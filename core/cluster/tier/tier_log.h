/* tier_log.h - the tiered part of one replica: gives its log the objects, and
 * tells the control loop what a leader wants. Owner loop. */
#ifndef TIER_TIER_LOG_H
#define TIER_TIER_LOG_H

#include "cluster/tier/tier.h"

struct tier_log;

/* Calls log_set_tier(). */
struct tier_log *tier_log_open(struct tier *tier, struct log *log,
                               struct uuid topic_id, int32_t partition);
/* Publishes the partition's objects; NULL: it is not tiered any more. Call it
 * before the local start follows. Returns whether an offset has changed. */
bool tier_log_update(struct tier_log *tiered,
                     const struct tier_partition *objects);
/* After any change of a leader's log. lowest_start: see struct tier_goal. */
void tier_log_review(struct tier_log *tiered, int32_t leader_epoch,
                     int64_t lowest_start);
/* The next two accept NULL. The log begins to close: its jobs stop waiting. */
void tier_log_close(struct tier_log *tiered);
/* The log has closed. */
void tier_log_free(struct tier_log *tiered);

#endif
