/* plan_strict.h - with strict = true, a value goes with its line. */
#ifndef TRIAL_PLAN_STRICT_H
#define TRIAL_PLAN_STRICT_H

#include "config/trial/plan_look.h"

/* Completes strict settings as if the file said "default" for each config that
 * a config file has set and this one does not mention, and false for each such
 * plugin. Leaves undeclared topics, and values that clients set. Blocks.
 * Errors: those of db_each_change(). */
MUST_USE enum err plan_strict_complete(struct settings *settings,
                                       const struct plan_look *look,
                                       struct why *why);

#endif
