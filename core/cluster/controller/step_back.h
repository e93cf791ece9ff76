/* step_back.h - a task that measures this broker's disk for step_back_core.h.
 *
 * The heartbeats carry each broker's report, and the controller stores the
 * verdicts. A broker without peers has no timer. Control loop. */
#ifndef CLUSTER_STEP_BACK_H
#define CLUSTER_STEP_BACK_H

#include "cluster/controller/controller_task.h"

struct step_back;

struct step_back *step_back_open(struct controller *controller);
/* Call it before controller_close(). */
void step_back_close(struct step_back *step_back);
/* The disk has failed to open or read a file in log/ or quorum/. */
void step_back_note_error(struct step_back *step_back);

#endif
