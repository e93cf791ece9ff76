/* steps_run.c - begins some of the ready steps in each turn.
 *
 * Invariant: a change may be answered within the call that starts it, so
 * steps_changed() starts nothing. It leaves that to the next steps_turn(). */
#include "config/apply/steps_run.h"

enum { STEPS_RUNNING_MAX = 256 };

static const struct topics *steps_stored(const struct steps_run *run)
{
    return &controller_state(run->options.controller)->topics;
}

/* A steps_change_cb. */
static void steps_changed(void *arg, struct step *step, enum err err,
                          struct str error)
{
    struct steps_run *run = arg;

    run->running--;
    step->is_over = true;
    step->err = err;
    step->error = arena_str(run->arena, error);
    steps_order_finish(&run->order, step, steps_stored(run));
    env_soon(run->env, &run->turn);
}

/* A steps_change_cb. Only the state knows which steps need a barrier. */
static void steps_tried(void *arg, struct step *step, enum err err,
                        struct str error)
{
    struct steps_run *run = arg;

    if (err == ERR_KEEPS_ORDER && run->options.change_in_order != NULL) {
        steps_order_share_plugin(&run->order, step);
        env_soon(run->env, &run->turn);
        run->options.change_in_order(&run->options, step, steps_changed, run);
    } else {
        steps_changed(run, step, err, error);
    }
}

static void steps_begin(struct steps_run *run, struct step *step)
{
    run->running++;
    if (step->err != ERR_NONE) {
        steps_changed(run, step, step->err, step->error);
    } else if (step->is_joined ||
               (step->creator != NULL && step->creator->has_changed)) {
        steps_changed(run, step, ERR_NONE, STR_NULL);
    } else {
        steps_change(&run->options, step, steps_tried, run);
    }
}

static void steps_turn(struct env_task *task)
{
    struct steps_run *run = container_of(task, struct steps_run, turn);
    bool goes_on = run->progress == NULL || run->progress(run);
    struct step *step;

    if (run->running == 0 && (!goes_on || !steps_order_has_next(&run->order))) {
        run->done(run);
        return;
    }
    for (int i = 0;
         goes_on && i < STEPS_RUNNING_MAX && run->running < STEPS_RUNNING_MAX &&
         (step = steps_order_next(&run->order, steps_stored(run))) != NULL;
         i++) {
        steps_begin(run, step);
    }
}

void steps_run_start(struct steps_run *run)
{
    steps_order_init(&run->order, run->steps, run->count, steps_stored(run),
                     run->arena);
    run->env = loop_env(controller_loop(run->options.controller));
    run->turn.run = steps_turn;
    env_soon(run->env, &run->turn);
}
