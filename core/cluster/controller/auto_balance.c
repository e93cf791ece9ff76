/* auto_balance.c - decides when to propose the plans of auto_balance_core.h. */
#include "cluster/controller/auto_balance.h"

#include "base/trace.h"
#include "cluster/controller/membership.h"
#include "cluster/controller/auto_balance_core.h"

enum {
    PAUSE_MS = 200, /* changes within this time share one run */
    RETRY_MS = 1000,
    /* A preferred replica waits this long for its leadership. The wait doubles
     * each time, so that a broker with a bad link or disk does not take and
     * lose it over and over. A restart, a move or a calm period resets it. */
    PATIENCE_MS_MIN = 5000,
    PATIENCE_MS_MAX = 60000,
    CALM_MS = 300000,
};

struct auto_balance {
    struct controller_task task;
    int64_t patience_ms;
    int64_t elect_at_ms; /* 0: no preferred replica waits */
    int64_t elected_at_ms;
};

static void auto_balance_schedule(struct auto_balance *balance,
                                  int64_t delay_ms)
{
    const struct brokers *brokers =
        controller_state(balance->task.controller)->brokers;

    if (brokers != NULL && brokers->count > 1) {
        controller_task_schedule(&balance->task, delay_ms);
    }
}

/* Each of the next three functions returns whether it has made a command. */

static bool auto_balance_move(struct auto_balance *balance,
                              const struct state *state)
{
    struct controller_change *change = &balance->task.change;
    int32_t joining =
        membership_growth(controller_membership(balance->task.controller))
            .joining;
    int32_t count;

    /* No event tells this task that such a node was removed. */
    if (joining > 0) {
        auto_balance_schedule(balance, RETRY_MS);
    }
    if (!auto_balance_plan_moves(state, joining, &change->arena,
                                 &change->command)) {
        return false;
    }
    change->command.reassign.at_ms = env_wall_ms(balance->task.env);
    change->command.reassign.source = STR_LIT("broker");
    count = change->command.reassign.partitions_count;
    trace(TRACE_INFO,
          "changing the replicas of %d partition%s because brokers join or "
          "leave, or to match the source of a pipeline",
          count, count == 1 ? "" : "s");
    return true;
}

/* The vote goes first: the registration tells the next controller that the
 * broker is leaving. */
static bool auto_balance_dismiss(struct auto_balance *balance,
                                 const struct state *state)
{
    const struct broker *broker = auto_balance_find_drained(state);

    if (broker == NULL) {
        return false;
    }
    balance->task.change.command =
        (struct command){.type = COMMAND_CHANGE_BROKER,
                         .change_broker = {.broker_id = broker->id,
                                           .epoch = broker->epoch,
                                           .change = BROKER_CHANGE_UNREGISTER}};
    if (!membership_remove(controller_membership(balance->task.controller),
                           broker->id)) {
        auto_balance_schedule(balance, PAUSE_MS);
        return false;
    }
    return true;
}

static bool auto_balance_elect(struct auto_balance *balance,
                               const struct state *state)
{
    struct controller_change *change = &balance->task.change;
    int64_t now_ms = env_now_ms(balance->task.env);

    if (!auto_balance_plan_elections(state, &change->arena, &change->command)) {
        balance->elect_at_ms = 0;
        return false;
    }
    if (now_ms - balance->elected_at_ms > CALM_MS) {
        balance->patience_ms = PATIENCE_MS_MIN;
    }
    if (balance->elect_at_ms == 0) {
        balance->elect_at_ms = now_ms + balance->patience_ms;
    }
    if (now_ms < balance->elect_at_ms) {
        auto_balance_schedule(balance, balance->elect_at_ms - now_ms);
        return false;
    }
    if (change->command.elect_leaders.partitions_count <
        AUTO_BALANCE_ELECTIONS_MAX) {
        balance->elect_at_ms = 0;
        balance->elected_at_ms = now_ms;
        balance->patience_ms =
            MIN(2 * balance->patience_ms, (int64_t)PATIENCE_MS_MAX);
    }
    return true;
}

static bool auto_balance_run(struct controller_task *task)
{
    struct auto_balance *balance =
        container_of(task, struct auto_balance, task);
    const struct state *state = controller_state(task->controller);

    return task->change.term != 0 &&
           state->schema_version >= STATE_SCHEMA_OF_REPLICATION &&
           (auto_balance_move(balance, state) ||
            auto_balance_dismiss(balance, state) ||
            auto_balance_elect(balance, state));
}

static void auto_balance_wake(struct controller_watch *watch)
{
    struct auto_balance *balance =
        container_of(watch, struct auto_balance, task.watch);

    balance->elect_at_ms = 0;
    auto_balance_schedule(balance, PAUSE_MS);
}

static void auto_balance_applied(struct controller_watch *watch,
                                 const struct state_result *result)
{
    struct auto_balance *balance =
        container_of(watch, struct auto_balance, task.watch);

    if (result->type == COMMAND_REGISTER_BROKER ||
        result->type == COMMAND_REASSIGN) {
        balance->patience_ms = PATIENCE_MS_MIN;
    }
    if (result->brokers_changed || result->pipelines_changed ||
        result->changes_count > 0) {
        auto_balance_schedule(balance, PAUSE_MS);
    }
}

struct controller_task *auto_balance_open(struct controller *controller)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct auto_balance),
        .watch = {.role = auto_balance_wake,
                  .applied = auto_balance_applied,
                  .installed = auto_balance_wake,
                  .standing = auto_balance_wake},
        .run = auto_balance_run,
        .pause_ms = PAUSE_MS,
        .retry_ms = RETRY_MS};
    struct controller_task *task = controller_task_open(controller, &type);

    container_of(task, struct auto_balance, task)->patience_ms =
        PATIENCE_MS_MIN;
    return task;
}
