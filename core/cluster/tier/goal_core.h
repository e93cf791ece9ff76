/* goal_core.h - the uploads and the local start that a leader asks for, and
 * which of them are due. Pure. */
#ifndef TIER_GOAL_CORE_H
#define TIER_GOAL_CORE_H

#include "metadata/model/topic_core.h"

/* A raise_local checks at most this many objects. */
enum { GOAL_OBJECTS_MAX = 64 };

/* An offset of 0 asks for nothing. */
struct tier_goal {
    int32_t leader_epoch;
    int64_t upload_end;   /* log_upload_end() */
    int64_t expired_end;  /* log_local_expired_end() */
    int64_t damage_end;   /* no replica can repair some offsets below it */
    int64_t own_start;    /* the leader's log begins here */
    int64_t lowest_start; /* no replica has a record below it */
};

/* Whether the partition has nothing that the goal still waits for. */
bool goal_is_met(const struct tier_goal *goal,
                 const struct topic_partition *partition);
/* These two take a tiered partition. */
bool goal_uploads(const struct tier_goal *goal, const struct topic *topic,
                  int32_t index);
/* The local start for local retention, repair or a leader that lacks stored
 * records, once the store is checked. It is the end of an object, so that a
 * missing one is still whole on the disks. 0: none is due. */
int64_t goal_checked_start(const struct tier_goal *goal,
                           const struct topic *topic, int32_t index);

/* A replica's log, as it is about to lead. */
struct lead_log {
    int64_t start;
    int64_t end;
    int64_t guessed_end; /* see log_guessed_end() */
    int32_t (*epoch_of)(const void *arg, int64_t offset); /* -1: unknown */
    const void *arg;
};

/* The offset from which its records differ from the stored ones, or may differ;
 * -1: they do not. */
int64_t goal_find_fork(const struct lead_log *log,
                       const struct tier_partition *tier);

#endif
