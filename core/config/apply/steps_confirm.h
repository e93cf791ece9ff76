/* steps_confirm.h - after steps have run, waits until every live broker runs
 * their plugins. The brokers also retry the loads that had failed before.
 *
 * A plugin can still fail here: on a broker that is too old for the preflight,
 * or if a secret has vanished since. Its step then fails after all, and the
 * previous plugins are attached again, unless both a view and its source have
 * changed. Control loop. */
#ifndef PLAN_STEPS_CONFIRM_H
#define PLAN_STEPS_CONFIRM_H

#include "config/apply/steps_run.h"

/* Caller's memory, in use from steps_confirm_prepare() until done. */
struct steps_confirm {
    struct steps_run *run;
    /* A broker is down or does not answer, so it has not loaded the plugins. */
    void (*skipped)(struct steps_confirm *confirm, int32_t broker_id);
    void (*done)(struct steps_confirm *confirm); /* later */

    struct plugin_sources *sources; /* private from here on */
    struct step *undos;             /* one for each step of the run */
    struct steps_run restore;
    uint32_t pending; /* brokers */
};

/* Just before the run starts: remembers the plugins that it replaces. */
void steps_confirm_prepare(struct steps_confirm *confirm);
/* When the run is done. */
void steps_confirm_start(struct steps_confirm *confirm);

#endif
