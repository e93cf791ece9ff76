/* steps_log.h - the broker's log line for a step of `tidemark apply`. */
#ifndef PLAN_STEPS_LOG_H
#define PLAN_STEPS_LOG_H

#include "config/apply/step.h"

/* Logs the change and its author, or why it was not made. step: is over. */
void steps_log(const struct step *step);

#endif
