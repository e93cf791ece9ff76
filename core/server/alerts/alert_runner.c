/* alert_runner.c - the timer, the children and the changes of the metadata.
 *
 * A round gives all due alerts to one child, which answers one after the other.
 * If the child dies, the first alert without an answer has failed, and the
 * later ones stay due. Slow alerts have rounds of their own. */
#include "server/alerts/alert_runner.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/trace.h"
#include "cluster/controller/controller.h"
#include "cluster/rpc/mesh.h"
#include "io/loop/child_run.h"
#include "io/loop/cluster_time.h"
#include "server/alerts/alert_decide_core.h"

/* One version of an alert, in one term. */
struct runner_task {
    struct alert_runner *runner;
    char name[ALERT_NAME_BYTES_MAX + 1];
    int64_t index;
    int32_t term;
    struct alert_pace pace;
    bool is_busy; /* it is in a round, or its rows are being stored */
    struct controller_change change;
};

struct runner_round {
    struct alert_runner *runner;
    struct arena arena;
    struct child_run child;
    struct runner_task *tasks[ALERTS_MAX];
    size_t count; /* 0: no child runs */
    int64_t begun_ms;
    int64_t wall_ms;
};

struct alert_runner {
    struct alert_runner_options options;
    struct env *env;
    struct controller_watch watch;
    struct env_timer timer;
    struct map tasks;              /* by name */
    struct runner_round rounds[2]; /* by is_slow */
    int64_t disturbed_ms;          /* see calm_ms of struct alert_run */
    size_t busy;                   /* tasks */
    bool is_stopped;
    void (*closed)(void *arg); /* NULL: nobody waits yet */
    void *closed_arg;
};

static const struct sorted_list *runner_alerts(const struct alert_runner *r)
{
    return &controller_state(r->options.controller)->alerts;
}

/* NULL: the alert has changed, or the task's term has ended. */
static const struct alert *runner_find_alert(const struct runner_task *task)
{
    const struct alert_runner *runner = task->runner;
    const struct alert *alert =
        runner->is_stopped ||
                controller_term(runner->options.controller) != task->term
            ? NULL
            : alerts_find(runner_alerts(runner), str_of(task->name));

    return alert != NULL && alert->index == task->index ? alert : NULL;
}

/* Frees the idle tasks that are out of date. */
static void runner_drop_tasks(struct alert_runner *runner)
{
    struct str name;
    void *value;

    for (size_t at = 0; map_next(&runner->tasks, &at, &name, &value);) {
        const struct runner_task *task = value;

        if (!task->is_busy && runner_find_alert(task) == NULL) {
            mem_free(map_remove(&runner->tasks, name));
        }
    }
}

/* Looks for due alerts in the next turn, or ends a close. */
static void runner_wake(struct alert_runner *runner)
{
    void (*closed)(void *arg) = runner->closed;
    void *arg = runner->closed_arg;

    if (!runner->is_stopped &&
        runner_alerts(runner)->count + (int)map_count(&runner->tasks) > 0) {
        env_timer_set(runner->env, &runner->timer, 0);
    } else if (closed != NULL && runner->busy == 0) {
        runner_drop_tasks(runner);
        map_fini(&runner->tasks);
        mem_free(runner);
        closed(arg);
    }
}

static void runner_release(struct runner_task *task)
{
    task->is_busy = false;
    task->runner->busy--;
}

/* ---- the answers ---- */

/* After a failure, the next run finds the same difference again. */
static void runner_stored(struct controller_change *change)
{
    struct runner_task *task = container_of(change, struct runner_task, change);

    if (change->err && runner_find_alert(task) != NULL) {
        trace(TRACE_WARN,
              "could not store the rows of alert \"%s\", will retry: %s",
              task->name, change->why.text);
    }
    controller_change_end(change);
    runner_release(task);
    runner_wake(task->runner);
}

static void runner_store(struct runner_task *task,
                         const struct alert_decision *decision)
{
    struct arena *arena = &task->change.arena;
    struct command_note_alert_row *rows;

    task->change = (struct controller_change){
        .controller = task->runner->options.controller,
        .term = task->term,
        .done = runner_stored};
    rows = arena_array(arena, (size_t)decision->rows_count, sizeof(*rows));
    for (int32_t i = 0; i < decision->rows_count; i++) {
        const struct alert_row *row = &decision->rows[i];

        rows[i] = (struct command_note_alert_row){
            .labels = arena_str(arena, row->labels),
            .value_bits = alert_value_bits(row->value),
            .state = (int8_t)row->state,
            .since_ms = row->since_ms,
            .error = arena_str(arena, row->error)};
    }
    task->change.command =
        (struct command){.type = COMMAND_NOTE_ALERT,
                         .note_alert = {.name = str_of(task->name),
                                        .index = task->index,
                                        .rows = rows,
                                        .rows_count = decision->rows_count}};
    controller_change(&task->change);
}

static void runner_take_answer(struct runner_task *task,
                               const struct alert_run *run)
{
    const struct alert *alert = runner_find_alert(task);
    struct alert_decision decision = {0};
    const struct alert_row *failure;

    if (alert != NULL) {
        alert_decide(alert, run, &task->pace, &decision);
    }
    if (!decision.has_changed) {
        runner_release(task);
        return;
    }
    failure = alert_decide_failure(decision.rows, decision.rows_count);
    if (failure != NULL &&
        alert_decide_failure(alert->rows, alert->rows_count) == NULL) {
        trace(TRACE_WARN, "the query of alert \"%s\" fails: %.*s", task->name,
              STR_ARG(failure->error));
    }
    runner_store(task, &decision);
}

/* Live tables lack the rows of a broker that has died but is not fenced yet. */
static int64_t runner_calm_ms(const struct runner_round *round)
{
    const struct controller *controller = round->runner->options.controller;
    const struct brokers *brokers = controller_state(controller)->brokers;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->state != BROKER_FENCED &&
            broker->id != controller_node_id(controller) &&
            mesh_state(controller_mesh(controller), broker->id, MESH_CONTROL) !=
                MESH_UP) {
            return 0;
        }
    }
    return MAX(round->begun_ms - round->runner->disturbed_ms, (int64_t)0);
}

static struct str runner_explain(const struct runner_round *round,
                                 const char *failure, int64_t took_ms)
{
    return took_ms >= (int64_t)ALERT_TIMEOUT_S * 1000
               ? arena_printf(round->child.arena,
                              "the query took longer than %ds", ALERT_TIMEOUT_S)
               : arena_printf(round->child.arena,
                              "the process that runs the query has ended (%s)",
                              failure == NULL ? "no answer" : failure);
}

/* The output has the duration and the answer of each finished query. */
static void runner_child_ended(struct child_run *child, struct str output,
                               const char *failure)
{
    struct runner_round *round =
        container_of(child, struct runner_round, child);
    struct alert_runner *runner = round->runner;
    struct alert_answer answer;
    struct alert_run run = {
        .answer = &answer,
        .wall_ms = round->wall_ms,
        .now_ms = env_now_ms(runner->env),
        .calm_ms = runner_calm_ms(round),
        .is_clustered = controller_is_clustered(runner->options.controller)};
    int64_t left_ms = run.now_ms - round->begun_ms;
    bool has_died = false;
    struct reader r;

    reader_init(&r, output.ptr, output.len);
    for (size_t i = 0; i < round->count; i++) {
        if (has_died) {
            runner_release(round->tasks[i]);
            continue;
        }
        run.took_ms = reader_i64(&r);
        has_died = !alert_answer_read(&r, &answer);
        if (has_died) {
            run.took_ms = left_ms;
            answer = (struct alert_answer){
                .error = runner_explain(round, failure, left_ms)};
        }
        left_ms -= run.took_ms;
        runner_take_answer(round->tasks[i], &run);
    }
    round->count = 0;
    arena_reset(&round->arena);
    runner_wake(runner);
}

/* ---- the rounds ---- */

static void runner_write_query(const struct alert *alert, struct json *list)
{
    struct json query = jsonwrite_object(list, NULL);
    struct json stored;

    JSON_ADD(&query, JSON_TEXT("sql", alert->rule.sql));
    stored = jsonwrite_array(&query, "stored");
    for (int32_t i = 0; i < alert->rows_count; i++) {
        JSON_ADD(&stored, JSON_TEXT(NULL, alert->rows[i].labels));
    }
    jsonwrite_end(&stored);
    jsonwrite_end(&query);
}

/* The child limits each query itself, unless it is stopped. */
static void runner_start_child(struct runner_round *round)
{
    const struct alert_runner_options *options = &round->runner->options;
    struct memtext text;
    struct json input =
        JSON_BEGIN(memtext_open(&text),
                   JSON_BYTES("data_folder", str_of(options->data_folder)));
    struct json list = jsonwrite_array(&input, "queries");

    for (size_t i = 0; i < round->count; i++) {
        runner_write_query(runner_find_alert(round->tasks[i]), &list);
    }
    jsonwrite_end(&list);
    jsonwrite_end(&input);
    round->begun_ms = env_now_ms(round->runner->env);
    round->wall_ms = cluster_time_correct(env_wall_ms(round->runner->env));
    round->child = (struct child_run){
        .loop = controller_loop(options->controller),
        .argument = ALERT_RUNNER_ARGUMENT,
        .input = arena_str(&round->arena, memtext_get(&text)),
        .arena = &round->arena,
        .timeout_ms = (int64_t)(round->count + 1) * ALERT_TIMEOUT_S * 1000,
        .serve = options->serve,
        .serve_arg = options->arg,
        .done = runner_child_ended};
    memtext_free(&text);
    child_run_start(&round->child);
}

static struct runner_task *runner_find_task(struct alert_runner *runner,
                                            const struct alert *alert)
{
    struct runner_task *task = map_find(&runner->tasks, alert->rule.name);

    if (task == NULL) {
        task = MEM_NEW(struct runner_task);
        task->runner = runner;
        task->index = alert->index;
        task->term = controller_term(runner->options.controller);
        must(str_copy(alert->rule.name, task->name, sizeof(task->name)));
        map_put(&runner->tasks, alert->rule.name, task);
    }
    return task;
}

/* Starts a round with the due alerts of one kind. Returns when the next of the
 * others is due. */
static int64_t runner_begin_round(struct alert_runner *runner, bool is_slow)
{
    struct runner_round *round = &runner->rounds[is_slow];
    int64_t now_ms = env_now_ms(runner->env);
    int64_t next_ms = INT64_MAX;
    const struct alert *alert;

    if (round->count > 0) {
        return next_ms;
    }
    for (int32_t at = 0;
         (alert = alerts_next(runner_alerts(runner), &at)) != NULL;) {
        struct runner_task *task = runner_find_task(runner, alert);

        if (task->is_busy || task->pace.is_slow != is_slow) {
            continue;
        }
        if (task->pace.due_ms <= now_ms && round->count < ALERTS_MAX) {
            task->is_busy = true;
            runner->busy++;
            round->tasks[round->count++] = task;
        } else {
            next_ms = MIN(next_ms, task->pace.due_ms);
        }
    }
    if (round->count > 0) {
        runner_start_child(round);
    }
    return next_ms;
}

static void runner_look(struct env_timer *timer)
{
    struct alert_runner *runner =
        container_of(timer, struct alert_runner, timer);
    int64_t next_ms = INT64_MAX;

    runner_drop_tasks(runner);
    if (controller_term(runner->options.controller) != 0) {
        int64_t quick_ms = runner_begin_round(runner, false);
        int64_t slow_ms = runner_begin_round(runner, true);

        next_ms = MIN(quick_ms, slow_ms);
    }
    if (next_ms != INT64_MAX) {
        env_timer_set(runner->env, timer, next_ms - env_now_ms(runner->env));
    }
}

/* ---- life ---- */

static void runner_on_role(struct controller_watch *watch)
{
    struct alert_runner *runner =
        container_of(watch, struct alert_runner, watch);

    runner->disturbed_ms = env_now_ms(runner->env);
    runner_wake(runner);
}

static void runner_on_applied(struct controller_watch *watch,
                              const struct state_result *result)
{
    struct alert_runner *runner =
        container_of(watch, struct alert_runner, watch);

    if (result->brokers_changed || result->type == COMMAND_ELECT_LEADERS) {
        runner->disturbed_ms = env_now_ms(runner->env);
    }
    if (result->type == COMMAND_SET_ALERT) {
        runner_wake(runner);
    }
}

struct alert_runner *
alert_runner_open(const struct alert_runner_options *options)
{
    struct alert_runner *runner = MEM_NEW(struct alert_runner);

    runner->options = *options;
    runner->env = loop_env(controller_loop(options->controller));
    runner->timer.fire = runner_look;
    runner->rounds[false].runner = runner->rounds[true].runner = runner;
    runner->watch = (struct controller_watch){.role = runner_on_role,
                                              .applied = runner_on_applied,
                                              .installed = runner_on_role};
    controller_watch(options->controller, &runner->watch);
    runner_on_role(&runner->watch);
    return runner;
}

void alert_runner_stop(struct alert_runner *runner)
{
    runner->is_stopped = true;
    controller_unwatch(&runner->watch);
    env_timer_stop(runner->env, &runner->timer);
    for (size_t i = 0; i < ARRAY_COUNT(runner->rounds); i++) {
        (void)child_run_kill(&runner->rounds[i].child);
    }
}

void alert_runner_close(struct alert_runner *runner, void (*done)(void *arg),
                        void *arg)
{
    runner->closed = done;
    runner->closed_arg = arg;
    runner_wake(runner);
}
