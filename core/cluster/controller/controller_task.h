/* controller_task.h - background work that changes the metadata.
 *
 * A task hears of events through its watch, and schedules a run. A run proposes
 * at most one change, and the next run waits until that change has ended. A
 * task finds its work in the state, so the next controller continues it. An
 * idle task has no timer. Control loop. */
#ifndef CLUSTER_CONTROLLER_TASK_H
#define CLUSTER_CONTROLLER_TASK_H

#include "cluster/controller/controller.h"

struct controller_task;

struct controller_task_type {
    /* Of the task's own struct, which begins with a struct controller_task. */
    size_t bytes;
    struct controller_watch watch; /* copied to task->watch */
    /* Fills in task->change and returns true, or returns false if there is no
     * work. task->change.term is 0 unless this node is the controller. */
    bool (*run)(struct controller_task *task);
    /* task->change has ended, perhaps after the close. May be NULL. */
    void (*changed)(struct controller_task *task);
    int64_t pause_ms; /* from a successful change to the next run */
    int64_t retry_ms; /* from a failed change to the next run */
};

struct controller_task {
    struct controller *controller;
    struct env *env;
    struct controller_watch watch;
    struct controller_change change;
    bool is_closed;

    const struct controller_task_type *type; /* private from here on */
    struct env_timer timer;
    int64_t run_at_ms; /* INT64_MAX: the timer is off */
    bool is_changing;
};

/* Allocates the task's struct, zeroed, and starts to watch the controller. */
struct controller_task *
controller_task_open(struct controller *controller,
                     const struct controller_task_type *type);
/* Runs the task within delay_ms. Does nothing while a change is under way,
 * because a run follows each change. */
void controller_task_schedule(struct controller_task *task, int64_t delay_ms);
/* Ends the runs, and frees the task once its change has ended. Call it before
 * controller_close(). */
void controller_task_close(struct controller_task *task);

#endif
