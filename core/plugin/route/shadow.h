/* shadow.h - compares a topic's shadow_partitioner with its partitioner.
 *
 * The shadow gets the same records, and only its counters keep its answers. It
 * disagrees about a record if, as the live partitioner with its own settings,
 * it would choose another partition, or another of these outcomes: stored, dead
 * letter, rejected. */
#ifndef ROUTE_SHADOW_H
#define ROUTE_SHADOW_H

#include "plugin/route/partitioner.h"

/* The shadow's work on one batch. Zero is the start. */
struct shadow {
    struct partitioner_ask ask;
    struct arena arena; /* not from the budget that admits clients */
};

/* One turn, on a plugin thread; returns false if it needs another. live: the
 * batch after its own partitioner, which gave `verdict`. The caller resets the
 * arena at the end. */
bool shadow_compare(struct shadow *shadow, struct runner *runner,
                    const struct partitioner_ask *live,
                    enum partitioner_verdict verdict);

#endif
