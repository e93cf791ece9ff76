/* planner.h - makes the plan for one generation of a group.
 *
 *   plugin thread   reads the subscriptions         round_core.h
 *   control loop    finds partitions, lag and rate  survey.h
 *   plugin thread   runs the script                 plugin/assignor.h
 *   control loop    tells the group                 group_planned()
 *
 * The group's leader computes its own assignment meanwhile. Control loop. */
#ifndef COORD_PLANNER_H
#define COORD_PLANNER_H

#include "attach/runner.h"
#include "coord/round_core.h"
#include "coord/survey.h"

struct hosted;

struct planner {
    struct runner *runner;
    bool is_done;
    /* Read these only when it is done. */
    struct round round;
    struct survey survey;
    struct why problem; /* why it failed, or what was repaired; may be empty */

    enum err err; /* private from here on */
    struct coordinator *coordinator;
    struct hosted *hosted; /* void once it is dropped */
    _Atomic bool is_dropped;
    int64_t now_ms;
    struct work work;
};

/* before: the planner of an earlier generation, or NULL; borrowed. */
struct planner *planner_start(struct hosted *hosted, struct runner *runner,
                              const struct planner *before);
/* Frees it, now or when its current step ends. NULL is accepted. */
void planner_drop(struct planner *planner);
/* Logs and counts a failure that did not come from the script. */
void planner_report(const struct planner *planner, const char *message);

#endif
