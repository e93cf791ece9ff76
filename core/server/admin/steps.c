/* steps.c - the verb "apply": runs the steps of a plan, and answers with a row
 * for each.
 *
 *   steps_preflight: every broker tries the plugins, by the verb plugin.load
 *   steps_run_start: the changes
 *   steps_confirm_start: every broker runs the plugins */
#include "server/admin/admin.h"
#include "server/admin/steps_read.h"
#include "server/repartition/repartition.h"
#include "server/workers/workers.h"
#include "config/apply/steps_confirm.h"
#include "config/apply/steps_log.h"
#include "config/apply/steps_preflight.h"
#include "config/settings/settings.h"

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
    struct steps_run run;
    struct steps_confirm confirm;
    struct repartition_user user;
    size_t told; /* rows */
    struct env_timer alive;
    int64_t told_ms;
    bool awaits_plugins; /* steps that are over can still fail */
};

/* Writes the rows of the steps that are over, up to the first that is not.
 * False: nobody reads the answer. */
static bool steps_tell(struct steps_run *run)
{
    struct steps *steps = container_of(run, struct steps, run);
    struct admin_call *call = steps->call;
    int64_t now_ms = env_now_ms(steps->env);

    if (steps->awaits_plugins) {
        return !call->is_gone;
    }
    for (; steps->told < run->count && run->steps[steps->told].is_over;
         steps->told++) {
        (void)ADMIN_ROW(call, JSON_NUMBER("step", steps->told),
                        JSON_TEXT("error", run->steps[steps->told].error));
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

    (void)ADMIN_ROW(steps->call, JSON_NUMBER("running", steps->run.running));
    (void)admin_send_rows(steps->call);
    env_timer_set(steps->env, timer, STEPS_ALIVE_MS);
}

static bool steps_tell_barrier(struct repartition_user *user,
                               const struct topic *topic)
{
    struct admin_call *call = container_of(user, struct steps, user)->call;
    const struct order_barrier *barrier = topic->barrier;

    (void)ADMIN_ROW(call, JSON_TEXT("changing", topic->name),
                    JSON_WORD("phase", barrier_phase_name(barrier->phase)),
                    JSON_TEXTS("readers", barrier->awaited.items,
                               (size_t)barrier->awaited.count),
                    JSON_TEXT("problem", barrier->problem));
    return admin_send_rows(call);
}

static void steps_end(struct steps *steps)
{
    for (size_t i = 0; i < steps->run.count; i++) {
        if (steps->run.steps[i].is_over) {
            steps_log(&steps->run.steps[i]);
        }
    }
    steps->awaits_plugins = false;
    (void)steps_tell(&steps->run);
    env_timer_stop(steps->env, &steps->alive);
    admin_done(steps->call);
}

static void steps_tell_skipped(struct steps_confirm *confirm, int32_t broker_id)
{
    struct admin_call *call =
        container_of(confirm, struct steps, confirm)->call;

    (void)ADMIN_ROW(call, JSON_NUMBER("skipped_broker", broker_id));
}

static void steps_workers_settled(void *steps)
{
    steps_end(steps);
}

static void steps_confirmed(struct steps_confirm *confirm)
{
    struct steps *steps = container_of(confirm, struct steps, confirm);

    workers_settle(steps->call->options->workers, steps_workers_settled, steps);
}

static void steps_finish(struct steps_run *run)
{
    struct steps *steps = container_of(run, struct steps, run);

    if (steps->awaits_plugins) {
        steps_confirm_start(&steps->confirm);
    } else {
        steps_end(steps);
    }
}

static void steps_begin(struct steps_run *run)
{
    struct steps *steps = container_of(run, struct steps, run);

    if (steps->awaits_plugins) {
        steps->confirm = (struct steps_confirm){
            .run = run, .skipped = steps_tell_skipped, .done = steps_confirmed};
        steps_confirm_prepare(&steps->confirm);
    }
    steps_run_start(run);
}

static void steps_try(void *arg)
{
    steps_preflight(arg, steps_begin);
}

/* A plugin could publish its secret, so only a caller on this machine may point
 * it at any file or variable. */
static enum err steps_allow_plugins(const struct admin_call *call,
                                    const struct attachment_spec *plugins,
                                    int32_t count, struct why *why)
{
    const struct admin_options *options = call->options;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < count && !err && !call->principal->is_admin_socket;
         i++) {
        err = settings_allow_secrets(
            options->applied_settings(options->arg)->plugin_secrets,
            plugins[i].options, why);
    }
    return err;
}

static void steps_start(struct admin_call *call)
{
    const struct admin_options *options = call->options;
    struct steps *steps = ARENA_NEW(&call->arena, struct steps);
    struct steps_run *run = &steps->run;
    struct why why = {{0}};
    bool deletes = false;

    *run = (struct steps_run){
        .options = {.controller = options->controller,
                    .plugins = options->plugins,
                    .net = options->net,
                    .topic_defaults = options->topic_defaults,
                    .change_in_order = repartition_step,
                    .change_in_order_arg = &steps->user},
        .arena = &call->arena,
        .progress = steps_tell,
        .done = steps_finish};
    steps->user = (struct repartition_user){.all = options->repartitions,
                                            .progress = steps_tell_barrier};
    if (steps_read(call->request, admin_author(call), &call->arena, &run->steps,
                   &run->count, &why) != ERR_NONE ||
        steps_read_order(call->request, &call->arena, &steps->user, &why) !=
            ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return;
    }
    for (size_t i = 0; i < run->count; i++) {
        const struct attachment_spec *plugins;
        int32_t count = step_plugins(&run->steps[i], &plugins);

        if (steps_allow_plugins(call, plugins, count, &why) != ERR_NONE) {
            admin_fail(call, "%s", why.text);
            return;
        }
        steps->awaits_plugins |= step_has_plugins(&run->steps[i]);
        deletes |= run->steps[i].kind == STEP_DELETE;
    }
    steps->call = call;
    steps->env = loop_env(controller_loop(options->controller));
    steps->told_ms = env_now_ms(steps->env);
    steps->alive.fire = steps_say_alive;
    env_timer_set(steps->env, &steps->alive, STEPS_ALIVE_MS);
    if (steps->awaits_plugins || deletes) {
        options->note_config(options->arg, steps_try, run);
    } else {
        steps_try(run);
    }
}

struct steps_load {
    struct admin_call *call;
    struct plugin_preflight preflight;
};

static void steps_loaded(struct plugin_preflight *preflight)
{
    struct admin_call *call =
        container_of(preflight, struct steps_load, preflight)->call;

    if (preflight->err == ERR_NONE) {
        admin_done(call);
    } else {
        admin_fail(call, "%s", preflight->why.text);
    }
}

static void steps_load(struct admin_call *call)
{
    struct steps_load *load = ARENA_NEW(&call->arena, struct steps_load);
    struct plugin_preflight *preflight = &load->preflight;

    load->call = call;
    preflight->done = steps_loaded;
    preflight->err = steps_read_load(call->request, &call->arena, preflight,
                                     &preflight->why);
    if (preflight->err == ERR_NONE) {
        preflight->err =
            steps_allow_plugins(call, &preflight->spec, 1, &preflight->why);
    }
    if (preflight->err == ERR_NONE) {
        plugin_preflight_start(preflight, call->options->plugins);
    } else {
        steps_loaded(preflight);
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
     steps_note_config, ADMIN_REACHABLE, ADMIN_ALTER_CLUSTER},
    {"apply",
     "Does the steps of a plan: steps, an array; for keep_order also wait_ms "
     "and "
     "ignored_groups. Answers with a row for each: its error, or null.",
     steps_start, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"plugin.load",
     "Tests whether this broker can load a plugin: topic, partitions, stage, "
     "options, files.",
     steps_load, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {0},
};
