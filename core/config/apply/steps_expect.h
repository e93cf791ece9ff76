/* steps_expect.h - whether the cluster is still as the plan of a step saw it.
 * Pure; control loop. */
#ifndef PLAN_STEPS_EXPECT_H
#define PLAN_STEPS_EXPECT_H

#include "config/apply/step.h"

/* As expect() of struct controller_change. arg: the struct step.
 * Errors: ERR_INVALID_REQUEST; why says what has changed. */
enum err steps_expect(void *arg, const struct state *state, struct why *why);

#endif
