/* step_back.c - see step_back.h. */
#include "cluster/controller/step_back.h"

#include "base/mem.h"
#include "cluster/controller/controller_private.h"
#include "cluster/controller/step_back_core.h"
#include "io/loop/disk_meter.h"
#include "io/loop/disk_probe.h"

enum { STEP_BACK_TICK_MS = 1000 };

struct step_back {
    struct controller_task task;
    struct step_back_core core;
    int64_t due_ms;           /* 0: it has not begun */
    struct disk_reading last; /* at the end of the last second */
    bool had_error;           /* since then */
    struct disk_probe *probe; /* NULL: none is under way */
};

void step_back_note_error(struct step_back *step_back)
{
    step_back->had_error = true;
}

static bool step_back_is_full(const struct controller *controller,
                              const char *folder)
{
    return disk_free_bytes(controller->env->disk, folder) <
           controller->options.reserve_bytes;
}

/* Ends a second, and frees a probe that has ended. */
static struct step_back_second step_back_measure(struct step_back *step_back)
{
    struct controller *controller = step_back->task.controller;
    struct disk_reading now = disk_meter_read(controller_loop(controller));
    struct step_back_second second = {
        .wait_ms = disk_meter_wait_ms(&step_back->last, &now),
        .had_slow_call = now.slow_calls != step_back->last.slow_calls,
        .had_error = step_back->had_error,
        .is_full = now.is_refusing ||
                   step_back_is_full(controller, controller->log_folder) ||
                   step_back_is_full(controller, controller->quorum_folder)};

    if (now.longest_call_ms >= STEP_BACK_TICK_MS) {
        second.wait_ms = MAX(second.wait_ms, now.longest_call_ms);
        second.had_slow_call |= step_back->probe == NULL;
        second.was_probed = step_back->probe != NULL;
    }
    if (step_back->probe != NULL && step_back->probe->has_ended) {
        second.wait_ms = MAX(second.wait_ms, step_back->probe->took_ms);
        second.was_probed = step_back->probe->err == ERR_NONE;
        second.had_error |= step_back->probe->err == ERR_DISK;
        disk_probe_free(step_back->probe);
        step_back->probe = NULL;
    }
    step_back->last = now;
    step_back->had_error = false;
    return second;
}

static void step_back_judge(struct step_back *step_back,
                            const struct brokers *brokers)
{
    struct controller *controller = step_back->task.controller;
    struct step_back_report *others =
        mem_zalloc((size_t)brokers->count * sizeof(*others));
    bool is_probe_wanted = false;
    int32_t count = 0;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];
        const struct step_back_report *report =
            liveness_report_of(controller->liveness, broker);

        is_probe_wanted |= report != NULL && report->asks_for_probes;
        if (broker->state == BROKER_LIVE &&
            broker->id != controller->options.node_id) {
            others[count++] =
                report == NULL ? (struct step_back_report){0} : *report;
        }
    }
    step_back_core_tick(&step_back->core, step_back_measure(step_back), others,
                        count);
    mem_free(others);
    liveness_set_report(controller->liveness, &step_back->core.report);
    if (is_probe_wanted && step_back->probe == NULL) {
        step_back->probe =
            disk_probe_start(controller->env, controller->log_folder);
    }
}

/* Makes the command for the first verdict that the metadata lacks. */
static bool step_back_store(struct controller_task *task,
                            const struct brokers *brokers)
{
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];
        const struct step_back_report *report =
            liveness_report_of(task->controller->liveness, broker);

        if (report != NULL && report->fault != broker->fault) {
            task->change.command = (struct command){
                .type = COMMAND_CHANGE_BROKER,
                .change_broker = {
                    .broker_id = broker->id,
                    .epoch = broker->epoch,
                    .change = (int8_t)(BROKER_CHANGE_FAULT + report->fault)}};
            return true;
        }
    }
    return false;
}

static bool step_back_has_work(const struct controller *controller)
{
    const struct state *state = controller_state(controller);

    return controller->liveness != NULL && !controller->is_stopping &&
           state->schema_version >= STATE_SCHEMA_OF_DISK_FAULTS &&
           state->brokers != NULL &&
           (state->brokers->count > 1 ||
            brokers_has_stepped_back(state->brokers,
                                     controller->options.node_id));
}

static bool step_back_run(struct controller_task *task)
{
    struct step_back *step_back = container_of(task, struct step_back, task);
    struct controller *controller = task->controller;
    const struct brokers *brokers = controller_state(controller)->brokers;
    int64_t now_ms = env_now_ms(task->env);

    if (!step_back_has_work(controller)) {
        return false;
    }
    if (!controller->boot.has_logs) { /* the syncs of a start do not count */
        controller_task_schedule(task, STEP_BACK_TICK_MS);
        return false;
    }
    if (step_back->due_ms == 0) {
        step_back->last = disk_meter_read(controller_loop(controller));
    }
    if (now_ms >= step_back->due_ms) {
        step_back->due_ms = now_ms + STEP_BACK_TICK_MS;
        step_back_judge(step_back, brokers);
    }
    controller_task_schedule(task, step_back->due_ms - now_ms);
    return task->change.term != 0 && step_back_store(task, brokers);
}

static void step_back_wake(struct controller_watch *watch)
{
    struct controller_task *task =
        container_of(watch, struct controller_task, watch);

    if (step_back_has_work(task->controller)) {
        controller_task_schedule(task, STEP_BACK_TICK_MS);
    }
}

static void step_back_applied(struct controller_watch *watch,
                              const struct state_result *result)
{
    (void)result;
    step_back_wake(watch);
}

struct step_back *step_back_open(struct controller *controller)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct step_back),
        .watch = {.applied = step_back_applied, .installed = step_back_wake},
        .run = step_back_run,
        .retry_ms = STEP_BACK_TICK_MS};

    return container_of(controller_task_open(controller, &type),
                        struct step_back, task);
}

void step_back_close(struct step_back *step_back)
{
    disk_probe_free(step_back->probe);
    controller_task_close(&step_back->task);
}
