/* assign_core.h - ready-made ways to share partitions among members.
 *
 * Each fills in the plan of a seating. A partition goes only to a subscriber of
 * its topic, and to nobody if there is none. A member's load is the weight of
 * its partitions; equal weights, also 0, balance their number.
 * Pure; any thread. */
#ifndef ASSIGN_CORE_H
#define ASSIGN_CORE_H

#include "plugin/tm/seating_core.h"

/* Gives each partition that the plan lacks to the least loaded member, the
 * heaviest first. Its owner wins a tie. Returns how many it added. */
int32_t assign_rest(struct seating *seating);
/* Balances the loads and moves few partitions. A member may keep more than its
 * share by the fraction slack, unless another member would stay idle. The plan
 * must be empty. */
void assign_sticky(struct seating *seating, double slack);
/* Balances partitions without weights. A partition leaves its owner only for a
 * member that has at least two fewer. The plan must be empty. */
void assign_evenly(struct seating *seating);
/* Cuts each topic into one consecutive range for each subscriber. */
void assign_ranges(struct seating *seating);
/* The same, but static members come first, in the order of their instance ids.
 * So a restart, which changes the member id, moves nothing. */
void assign_ranges_by_instance(struct seating *seating);

#endif
