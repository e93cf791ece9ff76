/* plan_print.h - a whole plan as aligned lines for people. */
#ifndef PLAN_PLAN_PRINT_H
#define PLAN_PLAN_PRINT_H

#include "config/plan/plan.h"
#include <stdio.h>

/* Prints the lines of each topic together, without the title and the summary.
 */
void plan_print(const struct plan *plan, bool has_colours, FILE *out);

#endif
