/* digest_check.c - proposes COMMAND_SHOW_DIGEST until it has been applied. */
#include "cluster/controller/digest_check.h"

#include "base/trace.h"

enum { DIGEST_CHECK_PAUSE_MS = 200, DIGEST_CHECK_RETRY_MS = 1000 };

struct digest_check {
    struct controller_task task;
    bool has_proposed;
    bool has_warned;   /* since the last proposal */
    uint64_t disputes; /* of the witness, as last seen */
};

static bool digest_check_is_due(const struct digest_check *check)
{
    const struct controller *controller = check->task.controller;
    const struct brokers *brokers = controller_state(controller)->brokers;

    return !check->has_proposed && controller_broker_epoch(controller) >= 0 &&
           brokers != NULL && brokers->count > 1;
}

static bool digest_check_run(struct controller_task *task)
{
    struct digest_check *check = container_of(task, struct digest_check, task);

    if (!digest_check_is_due(check)) {
        return false;
    }
    check->has_proposed = true;
    check->has_warned = false;
    task->change.term = 0; /* any node may propose it */
    task->change.command = (struct command){
        .type = COMMAND_SHOW_DIGEST,
        .show_digest = {.broker_id = controller_node_id(task->controller)}};
    return true;
}

static void digest_check_changed(struct controller_task *task)
{
    if (task->change.err != ERR_NONE) {
        container_of(task, struct digest_check, task)->has_proposed = false;
    }
}

static void digest_check_wake(struct controller_watch *watch)
{
    struct digest_check *check =
        container_of(watch, struct digest_check, task.watch);

    if (digest_check_is_due(check)) {
        controller_task_schedule(&check->task, DIGEST_CHECK_PAUSE_MS);
    }
}

static void digest_check_applied(struct controller_watch *watch,
                                 const struct state_result *result)
{
    struct digest_check *check =
        container_of(watch, struct digest_check, task.watch);
    const struct witness *witness =
        &controller_state(check->task.controller)->witness;

    (void)result;
    /* Until its registration a node replays old commands. It then reports
     * their disputes only if a broker still differs. */
    if (controller_broker_epoch(check->task.controller) < 0) {
        return;
    }
    if (witness->disputes > check->disputes && witness->dissenters_count > 0 &&
        !check->has_warned) {
        trace(TRACE_WARN,
              "the metadata of broker %d differs from this node's; a node "
              "stops if most brokers disagree with it",
              witness->disputed_by);
        check->has_proposed = false;
        check->has_warned = true;
    }
    check->disputes = witness->disputes;
    digest_check_wake(watch);
}

struct controller_task *digest_check_open(struct controller *controller)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct digest_check),
        .watch = {.role = digest_check_wake,
                  .applied = digest_check_applied,
                  .installed = digest_check_wake,
                  .standing = digest_check_wake},
        .run = digest_check_run,
        .changed = digest_check_changed,
        .pause_ms = DIGEST_CHECK_PAUSE_MS,
        .retry_ms = DIGEST_CHECK_RETRY_MS};

    return controller_task_open(controller, &type);
}
