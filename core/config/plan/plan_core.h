/* plan_core.h - compares the declared topics with the cluster. Pure. */
#ifndef PLAN_PLAN_CORE_H
#define PLAN_PLAN_CORE_H

#include "config/plan/plan.h"

/* Fills a plan that is zero. defaults: of topics, by the settings. */
void plan_compare(const struct plan_input *input,
                  const struct topic_settings *defaults, struct plan *plan);

#endif
