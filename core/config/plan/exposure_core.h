/* exposure_core.h - finds the readers that a change gives hidden data.
 *
 * A topic's mask hides a field from everybody but its exceptions. A view hides
 * data from those of its readers that may not read its source. `plan`, the
 * commands of security, a start and SIGHUP all get their warnings here.
 * Pure; any thread. */
#ifndef PLAN_EXPOSURE_CORE_H
#define PLAN_EXPOSURE_CORE_H

#include "config/plan/dataflow_core.h"
#include "config/plan/plan_warnings.h"

/* The cluster before or after a change. */
struct exposure_side {
    struct dataflow flow;
    const struct auth *auth;
};

/* Call dataflow_note_keys() for both sides first. The warnings are in the
 * arena, and are not escaped. */
struct plan_warnings exposure_compare(const struct exposure_side *before,
                                      const struct exposure_side *after,
                                      struct arena *arena);

#endif
