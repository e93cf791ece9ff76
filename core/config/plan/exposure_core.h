/* exposure_core.h - finds the readers that a change gives hidden data.
 *
 * Readers get such data in two ways. They read an unmasked output of a pipeline
 * that a mask exempts. Or they read both a view and the records behind it.
 * `plan`, the commands of security, a start and SIGHUP all ask here.
 * Pure; any thread. The texts are in the arena, and are not escaped. */
#ifndef PLAN_EXPOSURE_CORE_H
#define PLAN_EXPOSURE_CORE_H

#include "config/plan/dataflow_core.h"
#include "config/plan/plan_warnings.h"

/* The cluster before or after a change. */
struct exposure_side {
    struct dataflow flow;
    const struct auth *auth;
};

/* Describes the readers to which a new or changed view or pipeline gives hidden
 * data; null: there are none. Both sides count with the rights of `after`. */
struct str exposure_of_resource(const struct exposure_side *before,
                                const struct exposure_side *after,
                                struct str name, struct arena *arena);

/* The same for changes of security. flow and auth: before these changes.
 * is_revealing: gets true for each item that causes a finding; may be NULL. */
struct plan_warnings exposure_of_policy(const struct dataflow *flow,
                                        const struct auth *auth,
                                        const struct policy_plan *policy,
                                        bool *is_revealing,
                                        struct arena *arena);

#endif
