/* txn.c - the shell of the coordinator: turns requests, stored steps, calls and
 * the timer into events of txn_core.h, and carries out its effects. */
#include "coordinator/txn/txn.h"

#include "base/mem.h"
#include "base/trace.h"
#include "coordinator/txn/txn_link.h"

enum { TXN_LINES_A_SECOND = 5 };

struct txn {
    struct txn_options options;
    struct env *env;
    struct txn_core core;
    struct controller_watch watch;
    int32_t term; /* in which this node coordinates; 0: none */
    struct env_timer timer;
    int64_t timer_due_ms; /* INT64_MAX: it does not run */
    struct list rounds;   /* struct txn_round */
    uint32_t steps;       /* under way */
    struct trace_gate lines;
    bool is_performing;
    bool is_stopping;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* A step on its way into the state. */
struct txn_storing {
    struct queued_step step;
    struct txn *txn;
    struct txn_effect *effect;
};

/* The calls of Ended for one transaction. */
struct txn_round {
    struct txn_link_ended ended;
    struct txn *txn;
    struct list node;
};

/* A leader's Join; in the Join's arena. */
struct txn_join {
    struct txn_ask ask;
    struct txn_link_join *join;
};

static void txn_perform(struct txn *txn);

static struct txn_clock txn_clock(const struct txn *txn)
{
    int64_t wall_ms = env_wall_ms(txn->env);

    return (struct txn_clock){.now_ms = env_now_ms(txn->env),
                              .wall_ms = env_expiry_time(txn->env, wall_ms),
                              .stamp_ms = env_stamp_time(txn->env, wall_ms)};
}

static void txn_free(struct txn *txn)
{
    void (*closed)(void *arg) = txn->closed;
    void *arg = txn->closed_arg;

    txn_core_fini(&txn->core);
    mem_free(txn);
    closed(arg);
}

static void txn_stored(struct queued_step *step)
{
    struct txn_storing *storing = container_of(step, struct txn_storing, step);
    struct txn *txn = storing->txn;

    txn_core_stored(&txn->core, storing->effect, step->err, txn_clock(txn));
    mem_free(storing);
    txn_perform(txn);
    if (--txn->steps == 0 && txn->closed != NULL) {
        txn_free(txn);
    }
}

static void txn_store(struct txn *txn, struct txn_effect *effect)
{
    struct txn_storing *storing = MEM_NEW(struct txn_storing);

    storing->txn = txn;
    storing->effect = effect;
    storing->step = (struct queued_step){.command = &effect->step,
                                         .bytes = effect->step_bytes,
                                         .done = txn_stored};
    txn->steps++;
    committed_add_step(txn->options.coordinator, &storing->step);
}

static void txn_round_done(struct txn_link_ended *ended)
{
    struct txn_round *round = container_of(ended, struct txn_round, ended);
    struct txn *txn = round->txn;

    txn_core_ended(&txn->core, ended->producer_id, ended->serial, ended->left,
                   ended->left_count, txn_clock(txn));
    list_remove(&round->node);
    mem_free(round);
    txn_perform(txn);
}

static void txn_round_start(struct txn *txn, const struct txn_effect *effect)
{
    struct txn_round *round = MEM_NEW(struct txn_round);

    round->txn = txn;
    round->ended = (struct txn_link_ended){
        .producer_id = effect->ended.producer_id,
        .serial = effect->ended.serial,
        .partitions = effect->ended.partitions,
        .partitions_count = effect->ended.partitions_count,
        .done = txn_round_done};
    list_push(&txn->rounds, &round->node);
    txn_link_ended(txn->options.link, &round->ended);
}

static void txn_confirmed(struct controller_barrier *barrier)
{
    struct txn_ask *ask = container_of(barrier, struct txn_ask, barrier);

    if (barrier->err != ERR_NONE ||
        controller_term(barrier->controller) != ask->term) {
        ask->request.err = ERR_NOT_COORDINATOR;
        ask->request.given = TXN_NO_PRODUCER;
    }
    call_return(&ask->call);
}

static void txn_answer(struct txn *txn, const struct txn_effect *effect)
{
    struct txn_ask *ask =
        container_of(effect->request, struct txn_ask, request);

    if (ask->request.kind == TXN_OFFSETS &&
        ask->request.group_err == ERR_NONE) {
        committed_release(ask->commit);
    }
    if (effect->kind == TXN_EFFECT_ANSWER) {
        call_return(&ask->call);
        return;
    }
    ask->term = txn->term;
    ask->barrier =
        (struct controller_barrier){.controller = txn->options.controller,
                                    .is_confirmed = true,
                                    .done = txn_confirmed};
    controller_catch_up(&ask->barrier);
}

/* A deadline that moves away leaves the timer alone: it fires early, and is set
 * again. */
static void txn_set_timer(struct txn *txn)
{
    int64_t due_ms = txn_core_deadline_ms(&txn->core);

    if (due_ms < txn->timer_due_ms) {
        txn->timer_due_ms = due_ms;
        env_timer_set(txn->env, &txn->timer,
                      MAX(due_ms - env_now_ms(txn->env), (int64_t)0));
    }
}

/* An answer may let the next request in; the outer call takes its effects. */
static void txn_perform(struct txn *txn)
{
    struct txn_effect *effect;

    if (txn->is_performing) {
        return;
    }
    txn->is_performing = true;
    while ((effect = txn_core_next_effect(&txn->core)) != NULL) {
        switch (effect->kind) {
        case TXN_EFFECT_STEP:
            txn_store(txn, effect);
            continue;
        case TXN_EFFECT_ANSWER:
        case TXN_EFFECT_CONFIRM:
            txn_answer(txn, effect);
            break;
        case TXN_EFFECT_ENDED:
            txn_round_start(txn, effect);
            break;
        case TXN_EFFECT_LOG:
            trace_gated(&txn->lines, env_now_ms(txn->env), TXN_LINES_A_SECOND,
                        "%s", effect->text);
            break;
        }
        mem_free(effect);
    }
    txn->is_performing = false;
    txn_set_timer(txn);
}

static void txn_fire(struct env_timer *timer)
{
    struct txn *txn = container_of(timer, struct txn, timer);

    txn->timer_due_ms = INT64_MAX;
    txn_core_tick(&txn->core, txn_clock(txn));
    txn_perform(txn);
}

static void txn_ask_run(struct call *call)
{
    struct txn_ask *ask = container_of(call, struct txn_ask, call);
    struct txn_request *request = &ask->request;
    struct txn *txn = ask->txn;

    if (request->kind == TXN_OFFSETS) {
        request->group_err = committed_hold(ask->commit);
        request->offsets = &ask->commit->command;
    }
    txn_core_request(&txn->core, request, txn_clock(txn));
    txn_perform(txn);
}

static void txn_ask_returned(struct call *call)
{
    struct txn_ask *ask = container_of(call, struct txn_ask, call);

    ask->done(ask);
}

void txn_ask(struct txn_ask *ask)
{
    ask->call.run = txn_ask_run;
    ask->call.done = txn_ask_returned;
    call_start(&ask->call, controller_loop(ask->txn->options.controller));
}

static void txn_join_done(struct txn_ask *ask)
{
    txn_link_reply(container_of(ask, struct txn_join, ask)->join,
                   ask->request.err);
}

static void txn_join(void *arg, struct txn_link_join *join)
{
    static const enum txn_kind kinds[] = {[TXN_LINK_VERIFY] = TXN_VERIFY,
                                          [TXN_LINK_ADD] = TXN_ADD,
                                          [TXN_LINK_PART] = TXN_ADD_HOME};
    struct txn_join *own = arena_alloc(join->arena, sizeof(*own));

    *own = (struct txn_join){
        .join = join,
        .ask = {.txn = arg,
                .done = txn_join_done,
                .request = {.kind = kinds[join->kind],
                            .id = join->transactional_id,
                            .producer = {join->producer_id, join->epoch},
                            .is_v2 = join->kind == TXN_LINK_ADD,
                            .serial = join->serial,
                            .partitions = join->partitions,
                            .partitions_count = join->partitions_count}}};
    txn_ask(&own->ask);
}

static void txn_read_confirmed(struct controller_barrier *barrier)
{
    struct txn_read *read = container_of(barrier, struct txn_read, barrier);

    read->err = barrier->err != ERR_NONE || read->txn->term == 0
                    ? ERR_NOT_COORDINATOR
                    : ERR_NONE;
    if (read->err == ERR_NONE) {
        read->read(read, controller_state(barrier->controller));
    }
    call_return(&read->call);
}

static void txn_read_run(struct call *call)
{
    struct txn_read *read = container_of(call, struct txn_read, call);

    read->barrier =
        (struct controller_barrier){.controller = read->txn->options.controller,
                                    .is_confirmed = true,
                                    .done = txn_read_confirmed};
    if (read->txn->term != 0) {
        controller_catch_up(&read->barrier);
    } else {
        txn_read_confirmed(&read->barrier);
    }
}

static void txn_read_returned(struct call *call)
{
    struct txn_read *read = container_of(call, struct txn_read, call);

    read->done(read);
}

void txn_read(struct txn_read *read)
{
    read->call.run = txn_read_run;
    read->call.done = txn_read_returned;
    call_start(&read->call, controller_loop(read->txn->options.controller));
}

struct txn_counts txn_counts(const struct txn *txn)
{
    return txn->core.counts;
}

/* Ends the tenure, if there is one. */
static void txn_end(struct txn *txn)
{
    struct list *node;

    txn->term = 0;
    txn_core_end(&txn->core, ERR_NOT_COORDINATOR);
    while ((node = list_pop(&txn->rounds)) != NULL) {
        struct txn_round *round = container_of(node, struct txn_round, node);

        txn_link_cancel(&round->ended);
        mem_free(round);
    }
    env_timer_stop(txn->env, &txn->timer);
    txn->timer_due_ms = INT64_MAX;
    txn_perform(txn);
}

static void txn_follow_role(struct controller_watch *watch)
{
    struct txn *txn = container_of(watch, struct txn, watch);
    int32_t term = controller_term(txn->options.controller);

    if (term == txn->term) {
        return;
    }
    txn_end(txn);
    if (term != 0) {
        txn->term = term;
        txn_core_begin(&txn->core, controller_state(txn->options.controller),
                       txn_clock(txn));
        txn_perform(txn);
    }
}

/* The core has borrowed the state that the snapshot replaced. */
static void txn_follow_snapshot(struct controller_watch *watch)
{
    txn_end(container_of(watch, struct txn, watch));
    txn_follow_role(watch);
}

static void txn_follow_command(struct controller_watch *watch,
                               const struct state_result *result)
{
    struct txn *txn = container_of(watch, struct txn, watch);

    if (result->txn_changes_count > 0) {
        txn_core_applied(&txn->core, result, txn_clock(txn));
        txn_perform(txn);
    }
}

struct txn *txn_open(const struct txn_options *options)
{
    struct txn *txn = MEM_NEW(struct txn);

    txn->options = *options;
    txn->env = loop_env(controller_loop(options->controller));
    txn_core_init(&txn->core, &options->limits);
    txn->timer.fire = txn_fire;
    txn->timer_due_ms = INT64_MAX;
    list_init(&txn->rounds);
    txn->watch = (struct controller_watch){.role = txn_follow_role,
                                           .applied = txn_follow_command,
                                           .installed = txn_follow_snapshot};
    controller_watch(options->controller, &txn->watch);
    txn_link_serve(options->link, txn_join, txn);
    txn_follow_role(&txn->watch);
    return txn;
}

void txn_stop(struct txn *txn)
{
    if (!txn->is_stopping) {
        txn->is_stopping = true;
        controller_unwatch(&txn->watch);
        txn_link_serve(txn->options.link, NULL, NULL);
        txn_end(txn);
    }
}

void txn_close(struct txn *txn, void (*done)(void *arg), void *arg)
{
    txn_stop(txn);
    txn->closed = done;
    txn->closed_arg = arg;
    if (txn->steps == 0) {
        txn_free(txn);
    }
}
