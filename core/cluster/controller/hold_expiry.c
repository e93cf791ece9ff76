/* hold_expiry.c - see hold_expiry.h. */
#include "cluster/controller/hold_expiry.h"

struct hold_lease {
    int32_t term;
    int64_t renewed_index;
    int64_t ends_ms;
};

struct hold_expiry {
    struct controller_task task;
    struct hold_lease leases[BACKUP_HOLDS_MAX]; /* by slot */
};

static bool hold_expiry_run(struct controller_task *task)
{
    struct hold_expiry *expiry = container_of(task, struct hold_expiry, task);
    const struct state *state = controller_state(task->controller);
    int64_t now_ms = env_now_ms(task->env);
    int32_t term = task->change.term;

    for (int32_t i = 0; term != 0 && i < BACKUP_HOLDS_MAX; i++) {
        const struct backup_hold *hold = &state->holds.slots[i];
        struct hold_lease *lease = &expiry->leases[i];

        if (hold->id == 0) {
            continue;
        }
        if (lease->term != term ||
            lease->renewed_index != hold->renewed_index) {
            *lease = (struct hold_lease){term, hold->renewed_index,
                                         now_ms + hold->lease_ms};
        }
        if (lease->ends_ms <= now_ms) {
            task->change.command = (struct command){.type = COMMAND_CHANGE_HOLD,
                                                    .change_hold.id = hold->id};
            return true;
        }
        controller_task_schedule(task, lease->ends_ms - now_ms);
    }
    return false;
}

static void hold_expiry_wake(struct controller_watch *watch)
{
    controller_task_schedule(container_of(watch, struct controller_task, watch),
                             0);
}

static void hold_expiry_applied(struct controller_watch *watch,
                                const struct state_result *result)
{
    if (result->type == COMMAND_CHANGE_HOLD) {
        hold_expiry_wake(watch);
    }
}

struct controller_task *hold_expiry_open(struct controller *controller)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct hold_expiry),
        .watch = {.role = hold_expiry_wake, .applied = hold_expiry_applied},
        .run = hold_expiry_run,
        .retry_ms = 1000};

    return controller_task_open(controller, &type);
}
