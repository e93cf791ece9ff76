/* planner.h - makes the plan for one generation or epoch of a group.
 *
 *   plugin thread   reads the subscriptions         round_core.h
 *   control loop    finds partitions, lag and rate  survey.h
 *   plugin thread   runs the script                 plugin/host/assignor.h
 *   control loop    tells the group                 group_planned()
 *
 * A classic group's leader computes its own assignment meanwhile. A consumer
 * group needs no first step, and its built-in assignors run on a disk thread,
 * where no plugin can delay them. Control loop. */
#ifndef COORD_PLANNER_H
#define COORD_PLANNER_H

#include "plugin/attach/runner.h"
#include "coordinator/consumer/consumer_plan_core.h"
#include "coordinator/group/round_core.h"
#include "coordinator/group/survey.h"

struct hosted;

struct planner {
    struct runner *runner; /* NULL: no plugin runs */
    struct hosted *hosted; /* void once it is dropped */
    bool is_done;
    /* Read these only when it is done. */
    struct round round;         /* of a classic group */
    struct consumer_plan *plan; /* of a consumer group; else NULL */
    struct survey survey;
    struct why problem; /* why it failed, or what was repaired; may be empty */
    enum err err;

    struct coordinator *coordinator; /* private from here on */
    struct seating *seating;         /* of the round or the plan */
    struct arena *arena;             /* likewise */
    void (*done)(struct planner *planner);
    _Atomic bool is_dropped;
    int64_t now_ms;
    struct work work;
};

/* before: the planner of an earlier generation, or NULL; borrowed. */
struct planner *planner_start(struct hosted *hosted, struct runner *runner,
                              const struct planner *before);
/* For a consumer group. plan: taken over. runner: NULL for a built-in assignor;
 * a plugin's plan fails without one. done: in a later turn, unless the planner
 * is dropped. */
struct planner *planner_run(struct hosted *hosted, struct consumer_plan *plan,
                            struct runner *runner,
                            void (*done)(struct planner *planner));
/* Frees it, now or when its current step ends. NULL is accepted. */
void planner_drop(struct planner *planner);
/* Logs and counts a failure that did not come from the script. */
void planner_report(const struct planner *planner, const char *message);

#endif
