/* steps.c - the verb "apply": runs the steps of a plan, and answers with a row
 * for each. */
#include "admin/admin.h"
#include "admin/steps_read.h"
#include "attach/plugin_manager.h"
#include "base/jsonwrite.h"
#include "plan/steps_log.h"
#include "plan/steps_queue.h"

enum {
    STEPS_TELL_MS = 200, /* between two looks at who reads */
    /* Without a row for so long, one without a step says that the broker is
     * alive: a topic can have many partitions. */
    STEPS_ALIVE_MS = 3000,
};

/* One request. */
struct steps {
    struct admin_call *call;
    struct env *env;
    struct steps_queue queue;
    size_t told; /* rows */
    struct env_timer alive;
    int64_t told_ms;
    bool has_plugin; /* a step attaches one */
};

/* Writes the rows of the steps that are over, up to the first that is not.
 * False: nobody reads the answer. */
static bool steps_tell(struct steps_queue *queue)
{
    struct steps *steps = container_of(queue, struct steps, queue);
    struct admin_call *call = steps->call;
    int64_t now_ms = env_now_ms(steps->env);

    for (; steps->told < queue->count && queue->steps[steps->told].is_over;
         steps->told++) {
        steps_log(&queue->steps[steps->told]);
        fprintf(call->out, "{\"step\":%zu,\"error\":", steps->told);
        jsonwrite_text(call->out, queue->steps[steps->told].error);
        fputc('}', call->out);
        (void)admin_end_row(call);
    }
    if (now_ms - steps->told_ms >= STEPS_TELL_MS) {
        steps->told_ms = now_ms;
        (void)admin_send_rows(call);
        env_timer_set(steps->env, &steps->alive, STEPS_ALIVE_MS);
    }
    return !call->is_gone;
}

static void steps_say_alive(struct env_timer *timer)
{
    struct steps *steps = container_of(timer, struct steps, alive);

    fprintf(steps->call->out, "{\"running\":%u}", steps->queue.running);
    (void)admin_end_row(steps->call);
    (void)admin_send_rows(steps->call);
    env_timer_set(steps->env, timer, STEPS_ALIVE_MS);
}

static void steps_settled(void *arg)
{
    struct steps *steps = arg;

    env_timer_stop(steps->env, &steps->alive);
    admin_done(steps->call);
}

/* Waits for the attached plugins, so that they see the next record. */
static void steps_finish(struct steps_queue *queue)
{
    struct steps *steps = container_of(queue, struct steps, queue);

    if (steps->has_plugin) {
        plugin_manager_settle(queue->options.plugins, steps_settled, steps);
    } else {
        steps_settled(steps);
    }
}

static void steps_run(void *arg)
{
    steps_queue_start(arg);
}

static void steps_start(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    struct steps *steps = ARENA_NEW(&call->arena, struct steps);
    struct steps_queue *queue = &steps->queue;
    struct why why = {{0}};
    bool deletes = false;

    *queue = (struct steps_queue){
        .options = {.controller = options->controller,
                    .plugins = options->plugins,
                    .topic_defaults = options->topic_defaults},
        .arena = &call->arena,
        .progress = steps_tell,
        .done = steps_finish};
    if (steps_read(call->request, &call->arena, &queue->steps, &queue->count,
                   &why) != ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return;
    }
    for (size_t i = 0; i < queue->count; i++) {
        enum step_kind kind = queue->steps[i].kind;

        steps->has_plugin |= kind == STEP_ATTACH || kind == STEP_LINEUP;
        deletes |= kind == STEP_DELETE;
    }
    steps->call = call;
    steps->env = loop_env(controller_loop(options->controller));
    steps->told_ms = env_now_ms(steps->env);
    steps->alive.fire = steps_say_alive;
    env_timer_set(steps->env, &steps->alive, STEPS_ALIVE_MS);
    if (steps->has_plugin || deletes) {
        options->note_config(options->arg, steps_run, queue);
    } else {
        steps_run(queue);
    }
}

static void steps_noted(void *call)
{
    admin_done(call);
}

static void steps_note_config(struct admin_call *call)
{
    call->options->note_config(call->options->arg, steps_noted, call);
}

const struct admin_verb admin_steps_verbs[] = {
    {"config.note",
     "Makes each broker note the present edits of its config, so that a SIGHUP "
     "does not carry them out over a later change.",
     steps_note_config, ADMIN_REACHABLE},
    {"apply",
     "Does the steps of a plan: steps, an array. Answers with a row for each: "
     "its error, or null.",
     steps_start, ADMIN_HERE},
    {NULL, NULL, NULL, ADMIN_HERE},
};
