/* repair_text.h - the words for damage, in the log and in `cluster status`. */
#ifndef REPAIR_REPAIR_TEXT_H
#define REPAIR_REPAIR_TEXT_H

#include "base/arena.h"
#include "metadata/model/topic_core.h"
#include "cluster/repair/repair_core.h"

/* A damaged range of a replica on this broker. */
struct repair_finding {
    const struct topic *topic; /* may be a topic of lanes */
    int32_t partition;
    int32_t broker; /* this one */
    struct log_damage damage;
    struct repair_verdict verdict;
    bool is_old_level; /* below level 8, replicas cannot ask each other */
    bool is_stored;    /* the store of tiered storage has these offsets */
};

/* Whether neither a replica nor the store has the offsets. */
static inline bool repair_is_loss(const struct repair_finding *finding)
{
    return finding->verdict.state == REPAIR_LOST && !finding->is_stored;
}

/* "orders-3", or "the journal of orders-3". */
struct str repair_text_name(const struct topic *topic, int32_t partition,
                            struct arena *arena);
/* "being repaired", "waiting for broker 2". Not for a loss. */
struct str repair_text_progress(const struct repair_finding *finding,
                                struct arena *arena);
/* A sentence without a full stop, which names partition, offsets and state. */
struct str repair_text_state(const struct repair_finding *finding,
                             struct arena *arena);
/* The remedy for an operator. */
struct str repair_text_remedy(const struct repair_finding *finding,
                              struct arena *arena);

#endif
