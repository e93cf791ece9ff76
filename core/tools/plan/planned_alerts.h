/* planned_alerts.h - the command line's side of `alerts`: their trial, and
 * their steps. */
#ifndef CLI_PLANNED_ALERTS_H
#define CLI_PLANNED_ALERTS_H

#include "config/plan/alert_plan_core.h"

/* Runs the query of each new or changed alert on the broker of a folder on this
 * machine. An item gets its rows, or becomes an error. In the arena. */
void planned_alerts_try(struct alert_plan *plan, char *folder,
                        struct arena *arena);
/* Has the broker at this place carry out a step. Errors: those of ask(). */
MUST_USE enum err planned_alerts_send(const struct alert_item *item,
                                      const char *place, struct why *why);

#endif
