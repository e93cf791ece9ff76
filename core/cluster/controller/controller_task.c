/* controller_task.c - one timer, and at most one change under way. */
#include "cluster/controller/controller_task.h"

#include "base/mem.h"
#include "base/must.h"

void controller_task_schedule(struct controller_task *task, int64_t delay_ms)
{
    int64_t at_ms = env_now_ms(task->env) + delay_ms;

    if (!task->is_changing && at_ms < task->run_at_ms) {
        task->run_at_ms = at_ms;
        env_timer_set(task->env, &task->timer, delay_ms);
    }
}

static void controller_task_unschedule(struct controller_task *task)
{
    task->run_at_ms = INT64_MAX;
    env_timer_stop(task->env, &task->timer);
}

static void controller_task_changed(struct controller_change *change)
{
    struct controller_task *task =
        container_of(change, struct controller_task, change);
    const struct controller_task_type *type = task->type;
    int64_t delay_ms =
        change->err == ERR_NONE ? type->pause_ms : type->retry_ms;

    if (type->changed != NULL) {
        type->changed(task);
    }
    controller_change_end(change);
    task->is_changing = false;
    if (task->is_closed) {
        mem_free(task);
    } else {
        controller_task_schedule(task, delay_ms);
    }
}

static void controller_task_run(struct env_timer *timer)
{
    struct controller_task *task =
        container_of(timer, struct controller_task, timer);

    task->run_at_ms = INT64_MAX;
    task->change =
        (struct controller_change){.controller = task->controller,
                                   .term = controller_term(task->controller),
                                   .done = controller_task_changed};
    if (!task->type->run(task)) {
        controller_change_end(&task->change);
        return;
    }
    controller_task_unschedule(task); /* the run may have scheduled another */
    task->is_changing = true;
    controller_change(&task->change);
}

struct controller_task *
controller_task_open(struct controller *controller,
                     const struct controller_task_type *type)
{
    struct controller_task *task;

    must(type->bytes >= sizeof(*task));
    task = mem_zalloc(type->bytes);
    task->controller = controller;
    task->env = loop_env(controller_loop(controller));
    task->watch = type->watch;
    task->type = type;
    task->timer.fire = controller_task_run;
    task->run_at_ms = INT64_MAX;
    controller_watch(controller, &task->watch);
    return task;
}

void controller_task_close(struct controller_task *task)
{
    controller_unwatch(&task->watch);
    controller_task_unschedule(task);
    task->is_closed = true;
    if (!task->is_changing) {
        mem_free(task);
    }
}
