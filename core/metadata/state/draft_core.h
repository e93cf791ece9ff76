/* draft_core.h - a writable copy of the partitions of a topic and of its lanes.
 *
 * Topics never change, so a command edits a draft and then replaces the topic
 * once, however many of its partitions it changed.
 * Pure; for the files that apply commands. */
#ifndef META_DRAFT_CORE_H
#define META_DRAFT_CORE_H

#include "metadata/model/election_core.h"
#include "metadata/state/state_private.h"

struct draft {
    struct state_step *step;
    struct arena *arena;
    const struct topic *topic;
    const struct topic *lanes; /* NULL: none */
    struct topic_partition *partitions;
    struct topic_partition *journals; /* of the lanes */
    int32_t min_insync;               /* the topic's own; 0: not set */
    bool is_tiered;                   /* by the topic's own config */
    int16_t replication_factor;
    struct draft *next; /* for the caller */
};

/* topic: not a topic of lanes. The draft lies in the arena. */
struct draft *draft_new(struct state_step *step, const struct topic *topic,
                        struct arena *arena);
/* The partition at index, for the functions of election_core.h. */
struct election draft_election(const struct draft *draft, int32_t index);
/* Puts the partitions whose epoch or start changed into the state, the rows
 * and the result. Ends the draft. */
void draft_commit(const struct draft *draft);

#endif
