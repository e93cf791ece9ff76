/* steps_confirm.c - asks all brokers at once, then undoes the failed steps.
 *
 * A broker of feature level 7 does not know plugin.settle. It gets "sync", and
 * then plugin.list until no plugin is loading. Both verbs have the same rows.
 */
#include "config/apply/steps_confirm.h"

#include "plugin/attach/plugin_manager.h"
#include "config/apply/steps_ask.h"

enum { CONFIRM_POLL_MS = 50 };

struct confirm_peer {
    struct steps_ask ask;
    struct steps_confirm *confirm;
    struct env_timer poll;
    int64_t begun_ms;
    bool is_loading; /* by its last list; also before the first one */
};

static struct controller *
confirm_controller(const struct steps_confirm *confirm)
{
    return confirm->run->options.controller;
}

static struct env *confirm_env(const struct steps_confirm *confirm)
{
    return loop_env(controller_loop(confirm_controller(confirm)));
}

/* --- the previous plugins --- */

static void confirm_keep_partitioner(const struct steps_confirm *confirm,
                                     const struct topic *topic,
                                     enum attachment_stage stage,
                                     struct step *undo)
{
    const struct attachment *now = topic_partitioner_at(topic, stage);
    struct attachment_spec *spec = &undo->to.attach.wanted;

    undo->to.attach.topic = undo->topic;
    if (now != NULL) {
        *spec =
            attachment_spec_copy(now, confirm->sources, confirm->run->arena);
    }
    spec->stage = stage;
    spec->is_by_key =
        step_is_shadow(undo) || plugin_manager_partitions_by_key(
                                    confirm->run->options.plugins, topic->id);
    spec->by = undo->by;
}

static void confirm_keep_lineup(const struct steps_confirm *confirm,
                                const struct lineup *now, struct step *undo)
{
    struct arena *arena = confirm->run->arena;
    struct attachment_spec *items =
        arena_array(arena, (size_t)lineup_count(now), sizeof(*items));

    for (int32_t i = 0; i < lineup_count(now); i++) {
        items[i] =
            attachment_spec_copy(&now->items[i], confirm->sources, arena);
        items[i].by = undo->by;
    }
    undo->to.lineup = (struct plugin_attach_lineup){
        .topic = undo->topic,
        .items = items,
        .count = lineup_count(now),
        .has_dead_letters = now != NULL && now->has_dead_letters,
        .dead_letter_retention_ms =
            now == NULL ? 0 : now->dead_letter_retention_ms,
        .by = undo->by};
}

void steps_confirm_prepare(struct steps_confirm *confirm)
{
    const struct steps_run *run = confirm->run;
    const struct state *state = controller_state(confirm_controller(confirm));

    confirm->sources =
        state->plugins == NULL ? NULL : plugin_sources_ref(state->plugins);
    confirm->undos = arena_array(run->arena, run->count, sizeof(struct step));
    for (size_t i = 0; i < run->count; i++) {
        const struct step *step = &run->steps[i];
        const struct topic *topic = topics_find(&state->topics, step->topic);
        struct step *undo = &confirm->undos[i];

        /* A new topic is safer with its plugins than without them. */
        if (!step_has_plugins(step) ||
            (topic == NULL && resource_has_name(step->resource))) {
            continue;
        }
        *undo = (struct step){.kind = step->kind,
                              .resource = step->resource,
                              .topic = step->topic,
                              .topic_id = step->topic_id,
                              .by = step->by};
        if (step->kind == STEP_LINEUP) {
            confirm_keep_lineup(
                confirm, topics_find_lineup(&state->topics, step->topic), undo);
            if (topic != NULL && topic_is_view(topic)) {
                step_add_view(undo, topic->view_of, topic->view_definition,
                              run->arena);
            }
        } else if (topic != NULL) {
            confirm_keep_partitioner(confirm, topic,
                                     step->to.attach.wanted.stage, undo);
        }
    }
}

/* A mask may have moved between a view and its source, and the undo of one step
 * would leave neither with it. So both keep their plugins, and the view waits.
 */
static void confirm_keep_pairs(const struct steps_confirm *confirm)
{
    const struct steps_run *run = confirm->run;
    struct map undos = {0}; /* of changed serializers, by topic */

    for (size_t i = 0; i < run->count; i++) {
        if (run->steps[i].kind == STEP_LINEUP && run->steps[i].has_changed) {
            (void)map_put(&undos, run->steps[i].topic, &confirm->undos[i]);
        }
    }
    for (size_t i = 0; i < run->count; i++) {
        const struct step *step = &run->steps[i];
        struct step *of_source = step_sets_view(step) && step->has_changed
                                     ? map_find(&undos, step->view_of)
                                     : NULL;

        if (of_source != NULL) {
            *of_source = (struct step){0};
            confirm->undos[i] = (struct step){0};
        }
    }
    map_fini(&undos);
}

/* Whether the step has changed its plugins, and has failed afterwards. */
static bool confirm_must_undo(const struct steps_confirm *confirm, size_t i)
{
    const struct step *step = &confirm->run->steps[i];

    return step->has_changed && step->err != ERR_NONE &&
           step_has_plugins(&confirm->undos[i]);
}

/* Makes the step expect the plugins that are attached now. */
static void confirm_aim(const struct state *state, struct arena *arena,
                        struct step *undo)
{
    const struct topic *topic = topics_find(&state->topics, undo->topic);
    const struct attachment *now = NULL;

    if (undo->kind == STEP_LINEUP) {
        undo->from.lineup =
            lineup_index(topics_find_lineup(&state->topics, undo->topic));
    } else if (topic != NULL) {
        now = topic_partitioner_at(topic, undo->to.attach.wanted.stage);
    }
    if (now != NULL) {
        undo->from.plugin.name = arena_str(arena, now->plugin);
        undo->from.plugin.generation = now->generation;
    }
}

static void confirm_end(void *arg)
{
    struct steps_confirm *confirm = arg;

    plugin_sources_unref(confirm->sources);
    confirm->done(confirm);
}

static void confirm_restored(struct steps_run *restore)
{
    struct steps_confirm *confirm =
        container_of(restore, struct steps_confirm, restore);
    const struct step *undo = restore->steps;

    for (size_t i = 0; i < confirm->run->count; i++) {
        struct step *step = &confirm->run->steps[i];

        if (confirm_must_undo(confirm, i)) {
            step->error = arena_printf(
                restore->arena, "%.*s; the change %s%s", STR_ARG(step->error),
                undo->err == ERR_NONE ? "was undone" : "could not be undone: ",
                undo->err == ERR_NONE ? "" : undo->error.ptr);
            undo++;
        }
    }
    plugin_manager_settle(restore->options.plugins, confirm_end, confirm);
}

static void confirm_restore(struct steps_confirm *confirm)
{
    const struct steps_run *run = confirm->run;
    struct steps_run *restore = &confirm->restore;

    *restore = (struct steps_run){
        .options = run->options,
        .steps = arena_array(run->arena, run->count, sizeof(struct step)),
        .arena = run->arena,
        .done = confirm_restored};
    for (size_t i = 0; i < run->count; i++) {
        if (confirm_must_undo(confirm, i)) {
            confirm_aim(controller_state(confirm_controller(confirm)),
                        run->arena, &confirm->undos[i]);
            restore->steps[restore->count++] = confirm->undos[i];
        }
    }
    if (restore->count == 0) {
        confirm_end(confirm);
    } else {
        steps_run_start(restore);
    }
}

/* --- the brokers' answers --- */

/* A plugin that a broker cannot load. */
struct confirm_failure {
    int32_t broker_id;
    struct str topic; /* empty: it is an assignor */
    struct str stage;
    struct str plugin;
    struct str problem;
};

static bool confirm_attaches(const struct step *step,
                             const struct confirm_failure *failure)
{
    const struct attachment_spec *specs;
    int32_t count = step_plugins(step, &specs);

    for (int32_t i = 0; i < count; i++) {
        if (str_eq(specs[i].plugin, failure->plugin) &&
            str_eq(str_of(attachment_stage_name(specs[i].stage)),
                   failure->stage)) {
            return true;
        }
    }
    return false;
}

static void confirm_fail(const struct steps_confirm *confirm,
                         const struct confirm_failure *failure)
{
    const struct steps_run *run = confirm->run;

    for (size_t i = 0; i < run->count; i++) {
        struct step *step = &run->steps[i];

        if (!step->is_over || step->err != ERR_NONE ||
            !str_eq(step->topic, failure->topic) ||
            !confirm_attaches(step, failure)) {
            continue;
        }
        step->err = ERR_INVALID_CONFIG;
        step->error = arena_printf(
            run->arena, "broker %d cannot load the %.*s %.*s: %.*s%s",
            failure->broker_id, STR_ARG(failure->stage),
            STR_ARG(failure->plugin), STR_ARG(failure->problem),
            confirm_must_undo(confirm, i)
                ? ""
                : "; it stays attached: remove the cause, and send that "
                  "broker SIGHUP");
    }
}

static void confirm_count_down(struct steps_confirm *confirm)
{
    if (--confirm->pending == 0) {
        confirm_restore(confirm);
    }
}

/* plugin_manager_each()'s each */
static void confirm_check_runner(void *arg, struct runner *runner)
{
    const struct attachment *a = runner_attachment(runner);

    if (runner_program(runner) == NULL) {
        confirm_fail(
            arg, &(struct confirm_failure){
                     .broker_id = controller_node_id(confirm_controller(arg)),
                     .topic = !str_is_null(a->pattern) ? STR_LIT("")
                                                       : runner_subject(runner),
                     .stage = str_of(attachment_stage_name(a->stage)),
                     .plugin = a->plugin,
                     .problem = str_of(runner_problem(runner))});
    }
}

static void confirm_settled_here(void *arg)
{
    struct steps_confirm *confirm = arg;

    plugin_manager_each(confirm->run->options.plugins, confirm_check_runner,
                        confirm);
    confirm_count_down(confirm);
}

static void confirm_take_row(struct steps_ask *ask, const struct jsontree *row)
{
    struct confirm_peer *peer = container_of(ask, struct confirm_peer, ask);
    struct str state = jsontree_member(row, "state")->text;
    struct str topic = jsontree_member(row, "topic")->text;

    peer->is_loading |= str_eq(state, STR_LIT("loading"));
    if (str_eq(state, STR_LIT("cannot load"))) {
        confirm_fail(peer->confirm,
                     &(struct confirm_failure){
                         .broker_id = ask->to,
                         .topic = topic.len == 0 ? STR_LIT("") : topic,
                         .stage = jsontree_member(row, "stage")->text,
                         .plugin = jsontree_member(row, "plugin")->text,
                         .problem = jsontree_member(row, "problem")->text});
    }
}

static void confirm_list(struct env_timer *timer)
{
    struct confirm_peer *peer = container_of(timer, struct confirm_peer, poll);

    peer->is_loading = false;
    peer->ask.request = STR_LIT("{\"verb\":\"plugin.list\"}");
    steps_ask_start(&peer->ask);
}

static void confirm_answered(struct steps_ask *ask)
{
    struct confirm_peer *peer = container_of(ask, struct confirm_peer, ask);
    struct steps_confirm *confirm = peer->confirm;
    struct env *env = confirm_env(confirm);

    if (ask->outcome == STEPS_ASK_TOO_OLD && !peer->is_loading) {
        peer->is_loading = true;
        ask->request = STR_LIT("{\"verb\":\"sync\"}");
        steps_ask_start(ask);
    } else if (ask->outcome == STEPS_ASK_DONE && peer->is_loading &&
               env_now_ms(env) - peer->begun_ms < STEPS_ASK_PATIENCE_MS) {
        env_timer_set(env, &peer->poll, CONFIRM_POLL_MS);
    } else {
        if (ask->outcome != STEPS_ASK_DONE || peer->is_loading) {
            confirm->skipped(confirm, ask->to);
        }
        confirm_count_down(confirm);
    }
}

static void confirm_ask(struct steps_confirm *confirm, int32_t broker_id)
{
    struct confirm_peer *peer =
        ARENA_NEW(confirm->run->arena, struct confirm_peer);

    peer->confirm = confirm;
    peer->poll.fire = confirm_list;
    peer->begun_ms = env_now_ms(confirm_env(confirm));
    peer->ask =
        (struct steps_ask){.controller = confirm_controller(confirm),
                           .to = broker_id,
                           .request = STR_LIT("{\"verb\":\"plugin.settle\"}"),
                           .row = confirm_take_row,
                           .done = confirm_answered};
    confirm->pending++;
    steps_ask_start(&peer->ask);
}

static bool confirm_has_attached(const struct steps_run *run)
{
    for (size_t i = 0; i < run->count; i++) {
        const struct step *step = &run->steps[i];

        if (step_has_plugins(step) && step->is_over && step->err == ERR_NONE) {
            return true;
        }
    }
    return false;
}

void steps_confirm_start(struct steps_confirm *confirm)
{
    struct controller *controller = confirm_controller(confirm);
    const struct brokers *brokers = controller_state(controller)->brokers;
    int32_t count = confirm_has_attached(confirm->run) ? brokers->count : 0;

    confirm_keep_pairs(confirm);
    confirm->pending = 1;
    for (int32_t i = 0; i < count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->id == controller_node_id(controller)) {
            plugin_manager_retry(confirm->run->options.plugins);
        } else if (broker->state == BROKER_LIVE) {
            confirm_ask(confirm, broker->id);
        } else {
            confirm->skipped(confirm, broker->id);
        }
    }
    plugin_manager_settle(confirm->run->options.plugins, confirm_settled_here,
                          confirm);
}
