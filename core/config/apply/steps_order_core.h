/* steps_order_core.h - which steps may begin, and which are left out.
 *
 * Steps of one topic run in their order. So do a view and its source, and the
 * defaults and the topics that they reach. A pipeline's step runs alone. Of the
 * steps that attach the same plugin, the first runs before the others: it
 * stores the source, which they find. A topic's partitions and its partitioner
 * change together or not at all. Pure. */
#ifndef PLAN_STEPS_ORDER_CORE_H
#define PLAN_STEPS_ORDER_CORE_H

#include "base/list.h"
#include "config/apply/step.h"

/* Private. It must not move after steps_order_init(). */
struct steps_order {
    struct step *steps;
    struct steps_item *items; /* one for each step */
    struct list ready;
    struct arena *arena;
};

/* arena: for the order's own data and the error texts. */
void steps_order_init(struct steps_order *order, struct step *steps,
                      size_t count, const struct topics *stored,
                      struct arena *arena);

static inline bool steps_order_has_next(const struct steps_order *order)
{
    return !list_is_empty(&order->ready);
}

/* Takes a step that waits for no other; NULL: there is none now. If the step
 * has an error, the caller finishes it without running it. */
struct step *steps_order_next(struct steps_order *order,
                              const struct topics *stored);
/* Releases the steps that wait for this one, which has its outcome. */
void steps_order_finish(struct steps_order *order, const struct step *step,
                        const struct topics *stored);

/* The step has stored its plugin, but will run for long. Other topics with that
 * plugin may begin. */
void steps_order_share_plugin(struct steps_order *order,
                              const struct step *step);

#endif
