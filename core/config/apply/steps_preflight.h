/* steps_preflight.h - before steps run, every live broker loads their plugins.
 *
 * A plugin is loaded with the partitions that its topic has after the steps. So
 * a step that adds partitions has the attached plugins loaded too. A step whose
 * plugin fails gets an error that names the broker, and does not run. Neither
 * is its topic created or grown, because it would then lack a working plugin.
 *
 * Then steps_narrow() looks at the connected clients.
 *
 * Brokers that are down, or too old for the request, are skipped:
 * steps_confirm.h looks at them afterwards. Control loop. */
#ifndef PLAN_STEPS_PREFLIGHT_H
#define PLAN_STEPS_PREFLIGHT_H

#include "config/apply/steps_run.h"

/* run: filled, but not started. done: perhaps at once. */
void steps_preflight(struct steps_run *run,
                     void (*done)(struct steps_run *run));

#endif
