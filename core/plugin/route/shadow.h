/* shadow.h - compares a topic's shadow_partitioner with its partitioner.
 *
 * The shadow gets the same records, and only its counters keep its answers. It
 * disagrees about a record if, as the live partitioner with its own settings,
 * it would choose another partition, or another of these outcomes: stored, dead
 * letter, rejected. */
#ifndef ROUTE_SHADOW_H
#define ROUTE_SHADOW_H

#include "plugin/route/partitioner.h"

/* On a plugin thread. live, verdict: the question to the live partitioner, and
 * its answer; PARTITIONER_STAYS if the topic has none. */
void shadow_compare(struct runner *shadow, const struct partitioner_ask *live,
                    enum partitioner_verdict verdict);

#endif
