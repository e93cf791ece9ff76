/* alert_plan_write.h - the items of alert_plan_core.h for people, for programs,
 * and as steps. */
#ifndef PLAN_ALERT_PLAN_WRITE_H
#define PLAN_ALERT_PLAN_WRITE_H

#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "config/plan/alert_plan_core.h"

/* The text of the item's line in a plan. Escaped, in the arena. */
struct str alert_plan_text(const struct alert_item *item, struct arena *arena);
/* The lines below it: a changed query, and the rows of the trial. */
struct str alert_plan_details(const struct alert_item *item,
                              struct arena *arena);
/* The rows of `plan --json`. */
void alert_plan_write_json(const struct alert_plan *plan, FILE *out);

/* Adds the members of a step, as the verb alert.set reads them. */
void alert_plan_write_step(const struct alert_item *item, struct json *object);
/* Adds the steps to a saved plan. */
void alert_plan_write_steps(const struct alert_plan *plan, struct json *file);
/* The reverse. False: the file is damaged. */
bool alert_plan_read_steps(const struct jsontree *file, struct arena *arena,
                           struct alert_plan *out);

#endif
