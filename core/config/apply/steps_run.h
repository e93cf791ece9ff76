/* steps_run.h - runs a list of steps.
 *
 * Each step is its own change of the metadata. Many run at one time, so that
 * they share the syncs of the quorum's log. Steps of one topic run in their
 * order; after a failed step, the others of its topic are left out.
 * Control loop. */
#ifndef PLAN_STEPS_RUN_H
#define PLAN_STEPS_RUN_H

#include "config/apply/steps_change.h"
#include "config/apply/steps_order_core.h"

/* Caller's memory, in use until done. It can then be started again. */
struct steps_run {
    struct steps_options options;
    struct step *steps; /* a step that has an error already does not run */
    size_t count;
    struct arena *arena; /* for the run's own data and the error texts */
    /* Some steps may be over. False: begin no further step. May be NULL. */
    bool (*progress)(struct steps_run *run);
    void (*done)(struct steps_run *run); /* later */
    uint32_t running;                    /* out */

    struct env *env; /* private from here on */
    struct steps_order order;
    struct env_task turn;
};

/* Begins at the end of this turn. Each step gets its outcome. */
void steps_run_start(struct steps_run *run);

#endif
