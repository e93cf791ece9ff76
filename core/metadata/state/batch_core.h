/* batch_core.h - a command that lists partitions, while it is applied. Each
 * entry is accepted or refused by itself, and each topic is replaced once.
 * Pure; for the files that apply commands. */
#ifndef STATE_BATCH_CORE_H
#define STATE_BATCH_CORE_H

#include "metadata/state/draft_core.h"

struct batch {
    struct state_step *step;
    struct map drafts; /* by the name of the topic */
    struct draft *newest;
    struct state_refusal *outcomes; /* one for each entry */
    int32_t count;
};

struct batch batch_begin(struct state_step *step, int32_t count);
bool batch_is_lanes(const struct batch *batch, struct uuid topic_id);
/* The draft that holds this partition; lanes share that of their topic. NULL:
 * there is no such partition. */
struct draft *batch_find(struct batch *batch, struct uuid topic_id,
                         int32_t index);
/* Commits the drafts, and puts the refusals into the result. */
void batch_end(struct batch *batch);

#endif
