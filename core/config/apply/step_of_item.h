/* step_of_item.h - turns an item of a broker's own plan into a step. The items
 * of `tidemark apply` arrive as JSON instead (plan_steps.h). Any thread. */
#ifndef PLAN_STEP_OF_ITEM_H
#define PLAN_STEP_OF_ITEM_H

#include "config/plan/plan.h"
#include "config/apply/step.h"

/* item: a PLAN_CREATE, PLAN_PLUGIN or PLAN_LINEUP. The step borrows from the
 * settings and the arena, but not from the plan or the state. */
struct step step_of_item(const struct plan_item *item, struct arena *arena);

#endif
