/* plan_json.h - the items of a plan for programs. */
#ifndef PLAN_PLAN_JSON_H
#define PLAN_PLAN_JSON_H

#include "config/plan/plan.h"
#include <stdio.h>

/* Writes an item as a JSON object, without a line break. Members may be added;
 * those that have nothing to say are left out. */
void plan_json_write(const struct plan_item *item, FILE *out);
void plan_json_write_setting(const struct plan_setting *setting, FILE *out);

#endif
