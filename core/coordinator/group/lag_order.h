/* lag_order.h - gives a walk of lag.h the most important groups first.
 *
 * Groups with members come first, by name. The others follow, the most recently
 * used one first. So brokers that stop early all have the same groups, and
 * unused groups cannot push live ones out. Control loop, over many turns. */
#ifndef COORD_LAG_ORDER_H
#define COORD_LAG_ORDER_H

#include "base/heap.h"
#include "coordinator/group/lag.h"

/* Private. */
struct lag_order {
    struct lag_walk *walk;
    struct lag_rank *ranks; /* in the arena */
    size_t count;
    size_t ranked_count;
    struct heap heap;
};

/* Takes all groups from a walk that has just begun. */
void lag_order_begin(struct lag_order *order, struct lag_walk *walk,
                     struct arena *arena);
/* Call it whenever the walk has no more partitions. It ranks one group; when
 * all are ranked, it gives the next one to the walk. Returns its work, in
 * visits to a partition; 0: no group is left. */
int64_t lag_order_step(struct lag_order *order);
/* Also before the last step, and for a zeroed struct. */
void lag_order_end(struct lag_order *order);

#endif
