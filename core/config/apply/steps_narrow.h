/* steps_narrow.h - before steps run, looks for connected clients for which they
 * would change `narrow`.
 *
 * Such a step gets an error that names the clients, and does not run. So does
 * one for which a live broker cannot list its clients. Control loop. */
#ifndef PLAN_STEPS_NARROW_H
#define PLAN_STEPS_NARROW_H

#include "config/apply/steps_run.h"

/* run: filled, but not started. done: at once, unless `narrow` changes. */
void steps_narrow(struct steps_run *run, void (*done)(void *arg), void *arg);

#endif
