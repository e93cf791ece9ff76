/* policy_order_core.h - the changes of security that must come before the
 * topics.
 *
 * Security normally comes last, so a new reader never sees an old, wider view.
 * But a reader that loses its right must not see a new, wider one either. So
 * such revocations come early. No change that gives a client a new right does.
 * Pure; any thread. */
#ifndef POLICY_POLICY_ORDER_CORE_H
#define POLICY_POLICY_ORDER_CORE_H

#include "config/plan/plan.h"

/* The names of the topics and views that may show other data after the plan.
 * map_fini() it. */
struct map policy_order_find_changed(const struct plan *plan,
                                     const struct state *state);
/* Moves the early changes to the front, and sets policy->early_count. */
void policy_order(struct policy_plan *policy, const struct auth *before,
                  const struct map *changed);
/* The items from `first` to `end` as a plan that borrows them. */
struct policy_plan policy_order_slice(const struct policy_plan *policy,
                                      size_t first, size_t end);

#endif
