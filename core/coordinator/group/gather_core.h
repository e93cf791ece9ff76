/* gather_core.h - whether a batch of commits leaves, or waits for more.
 *
 * Each batch costs a sync of the disk. Programs that commit without a pause
 * come back as soon as they are answered: without a wait, half of them would
 * just miss the next batch, each time, and there would be twice as many syncs.
 * So a batch that follows another one waits for those that are expected: all
 * that committed in the last round. It waits for a millisecond at most; when
 * this happens often, the number of those that do not come back at once is
 * taken off. A commit that comes alone never waits.
 *
 * Pure; belongs to one thread. */
#ifndef COORD_GATHER_CORE_H
#define COORD_GATHER_CORE_H

#include "base/base.h"

enum {
    GATHER_MS = 1,           /* how long a batch waits */
    GATHER_RETURN_MS = 2,    /* after an answer, the next commit is expected */
    GATHER_BATCHES_MIN = 16, /* between two waits in vain, on average */
    GATHER_TRUST_AFTER = 64, /* batches: half of the slow ones may be quick */
};

/* Zero is a valid first state. */
struct gather {
    uint32_t expected; /* commits: those just answered, and those that wait */
    uint32_t slow;     /* of these, how many are not waited for */
    uint32_t batches;  /* since that number was last changed */
    uint32_t debt;     /* grows with each wait in vain, falls with each batch */
    int64_t answered_ms;
};

/* A batch was answered; waiting: commits that have come meanwhile. */
void gather_answered(struct gather *gather, uint32_t batch, uint32_t waiting,
                     int64_t now_ms);
/* Whether a batch of so many commits waits for more. */
MUST_USE bool gather_waits(const struct gather *gather, uint32_t waiting,
                           int64_t now_ms);
/* It has waited for GATHER_MS in vain, and leaves with so many. */
void gather_gave_up(struct gather *gather, uint32_t waiting);

#endif
