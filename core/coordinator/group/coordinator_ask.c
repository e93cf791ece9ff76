/* coordinator_ask.c - a question to the control loop, and the way home.
 *
 * A question has one leg that is under way: its call. When its connection goes
 * away meanwhile, a second leg follows the first to the control loop and takes
 * the question out of the hands of whoever keeps it. done comes when all legs
 * are home. Calls of one loop to another run in order, so the second leg never
 * overtakes the first. */
#include "coordinator/group/coordinator_private.h"

#include "base/mem.h"
#include "base/must.h"

static void coordinator_ask_home(struct coordinator_ask *ask)
{
    must(ask->legs > 0);
    if (--ask->legs == 0) {
        ask->done(ask);
    }
}

static void coordinator_ask_run(struct call *call)
{
    struct coordinator_ask *ask =
        container_of(call, struct coordinator_ask, call);

    ask->run(ask);
}

static void coordinator_ask_returned(struct call *call)
{
    coordinator_ask_home(container_of(call, struct coordinator_ask, call));
}

void coordinator_ask_start(struct coordinator_ask *ask,
                           void (*run)(struct coordinator_ask *ask))
{
    ask->run = run;
    ask->waiter = NULL;
    ask->legs = 1;
    ask->call.run = coordinator_ask_run;
    ask->call.done = coordinator_ask_returned;
    list_init(&ask->node);
    call_start(&ask->call,
               controller_loop(ask->coordinator->options.controller));
}

void coordinator_ask_answer(struct coordinator_ask *ask, enum err err)
{
    must(ask->waiter == NULL);
    ask->err = err;
    call_return(&ask->call);
}

void coordinator_send(struct coordinator *coordinator, struct list *answers)
{
    struct list *node;
    int count = 0;

    while ((count < COORDINATOR_ANSWERS_A_TURN || coordinator->stopping) &&
           (node = list_pop(answers)) != NULL) {
        struct coordinator_ask *ask =
            container_of(node, struct coordinator_ask, node);

        coordinator_ask_answer(ask, ask->err);
        count++;
    }
    if (list_is_empty(answers)) {
        return;
    }
    if (answers != &coordinator->answers) {
        list_move(answers, &coordinator->answers);
    }
    env_timer_set(coordinator->env, &coordinator->next_answers, 0);
}

struct coordinator_waiter *coordinator_token(struct coordinator_ask *ask)
{
    ask->waiter = MEM_NEW(struct coordinator_waiter);
    ask->waiter->ask = ask;
    return ask->waiter;
}

struct coordinator_ask *coordinator_redeem(struct coordinator_waiter *waiter)
{
    struct coordinator_ask *ask = waiter->ask;

    mem_free(waiter);
    if (ask != NULL) {
        ask->waiter = NULL;
    }
    return ask;
}

static void coordinator_gone_run(struct call *call)
{
    struct coordinator_ask *ask =
        container_of(call, struct coordinator_ask, gone);

    if (ask->waiter != NULL) {
        ask->waiter->ask = NULL;
        ask->waiter = NULL;
        coordinator_ask_answer(ask, ERR_REBALANCE_IN_PROGRESS);
    }
    call_return(&ask->gone);
}

static void coordinator_gone_returned(struct call *call)
{
    coordinator_ask_home(container_of(call, struct coordinator_ask, gone));
}

void coordinator_gone(struct coordinator_ask *ask)
{
    must(ask->legs == 1);
    ask->legs++;
    ask->gone.run = coordinator_gone_run;
    ask->gone.done = coordinator_gone_returned;
    call_start(&ask->gone,
               controller_loop(ask->coordinator->options.controller));
}
