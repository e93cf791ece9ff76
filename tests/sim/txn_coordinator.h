/* txn_coordinator.h - the shell of the coordinator, as in txn.c, and the calls
 * of Ended, as in txn_link_ended.c. */
#ifndef SIM_TXN_COORDINATOR_H
#define SIM_TXN_COORDINATOR_H

#include "sim/txn_logs.h"

static void coordinator_run(struct node *broker);

static struct txn_clock clock_of(const struct node *broker)
{
    return (struct txn_clock){.now_ms = w.now_ms,
                              .wall_ms = w.now_ms + broker->skew_ms};
}

/* ---- the metadata ---- */

static void state_run(struct state *state, struct str command,
                      struct state_result *result)
{
    struct state_entry entry = {state->index + 1, 1, command};
    struct rows rows = {0};

    must(state_apply(state, &entry, &rows, result, NULL) == ERR_NONE);
    must(result->err == ERR_NONE);
    rows_fini(&rows);
}

static void fact_add(struct fact fact)
{
    must(w.facts_count + 1 < ENTRIES_MAX);
    w.facts[++w.facts_count] = fact;
}

static enum err step_result(const struct state_result *result, int step)
{
    for (uint32_t i = 0; i < result->refusals_count; i++) {
        if (result->refusals[i].entry == (uint32_t)step) {
            return result->refusals[i].err;
        }
    }
    return ERR_NONE;
}

static bool is_controller(const struct node *broker)
{
    return broker->term == w.controller.epoch;
}

/* Commits the proposed steps as one command. */
static void coordinator_commit(struct node *broker)
{
    struct command_change_transactions_step steps[STEPS_MAX];
    struct command command = {.type = COMMAND_CHANGE_TRANSACTIONS,
                              .change_transactions = {.steps = steps}};
    struct fact fact = {.kind = FACT_COMMAND};
    struct state_result result;
    int first = broker->steps_count;

    while (first > 0 && broker->step_indexes[first - 1] == 0) {
        first--;
    }
    if (first == broker->steps_count || !is_controller(broker)) {
        return;
    }
    for (int i = first; i < broker->steps_count; i++) {
        steps[command.change_transactions.steps_count++] =
            broker->steps[i]->step;
        broker->step_indexes[i] = w.facts_count + 1;
    }
    must(command_encode(&command, STATE_SCHEMA_VERSION, &w.arena,
                        &fact.command) == ERR_NONE);
    fact_add(fact);
    state_run(&w.truth, fact.command, &result);
    for (int i = 0; first + i < broker->steps_count; i++) {
        say("fact %d: step %d of %.*s by %lld.%d, serial %lld, bump %d%s: %s",
            (int)w.facts_count, steps[i].kind, STR_ARG(steps[i].id),
            (long long)steps[i].producer_id, steps[i].epoch,
            (long long)steps[i].serial, steps[i].bump,
            steps[i].is_commit ? ", commit" : "",
            err_name(step_result(&result, i)));
        if (step_result(&result, i) == ERR_NONE) {
            check_step(broker->steps[first + i]);
        }
    }
    state_result_fini(&result);
    check_offsets();
}

static void coordinator_settle_first(struct node *broker, enum err err)
{
    struct txn_effect *step = broker->steps[0];

    broker->steps_count--;
    for (int i = 0; i < broker->steps_count; i++) {
        broker->steps[i] = broker->steps[i + 1];
        broker->step_indexes[i] = broker->step_indexes[i + 1];
    }
    txn_core_stored(&broker->core, step, err, clock_of(broker));
}

static void coordinator_applied(struct node *broker,
                                const struct state_result *result)
{
    txn_core_applied(&broker->core, result, clock_of(broker));
    for (int i = 0;
         broker->steps_count > 0 && broker->step_indexes[0] == broker->applied;
         i++) {
        coordinator_settle_first(broker, step_result(result, i));
    }
    coordinator_run(broker);
}

/* Steps that are in the metadata already take effect all the same. */
static void coordinator_fail_steps(struct node *broker)
{
    enum err err = chance(50) ? ERR_BUSY : ERR_UNKNOWN_OUTCOME;

    while (broker->steps_count > 0) {
        coordinator_settle_first(
            broker, broker->step_indexes[0] == 0 ? err : ERR_UNKNOWN_OUTCOME);
    }
    coordinator_run(broker);
}

static void coordinator_resign(struct node *broker)
{
    broker->term = 0;
    txn_core_end(&broker->core, ERR_NOT_COORDINATOR);
    coordinator_fail_steps(broker);
}

static void coordinator_begin(struct node *broker, int term)
{
    say("broker %d coordinates", broker->id);
    broker->term = term;
    txn_core_begin(&broker->core, &broker->state, clock_of(broker));
    coordinator_run(broker);
}

/* ---- requests ---- */

static void ask_arrive(void *arg)
{
    struct ask *ask = arg;

    txn_core_request(&ask->broker->core, &ask->request, clock_of(ask->broker));
    coordinator_run(ask->broker);
}

static void ask_return(void *arg)
{
    struct ask *ask = arg;

    ask->done(ask);
}

static void ask_confirm(void *arg)
{
    struct ask *ask = arg;

    if (ask->term != w.controller.epoch) {
        ask->request.err = ERR_NOT_COORDINATOR;
    }
    transmit(ask_return, ask);
}

static void ask_answer(struct node *broker, const struct txn_effect *effect)
{
    struct ask *ask = (struct ask *)effect->request;

    ask->index = broker->applied;
    ask->term = broker->term;
    if (effect->kind == TXN_EFFECT_CONFIRM && w.bug != BUG_CONFIRM) {
        deliver_at(soon(), ask_confirm, ask);
    } else {
        transmit(ask_return, ask);
    }
}

/* ---- Ended ---- */

struct round {
    struct node *broker;
    int term;
    uint64_t index;
    int64_t producer_id;
    int64_t serial;
    int pending;
    struct txn_partition left[PARTITIONS];
    int32_t left_count;
};

/* The call for one partition. */
struct leg {
    struct gate_question question; /* first */
    struct round *round;
    struct copy *copy;
    enum err err;
    bool is_over;
};

static void round_count_down(void *arg)
{
    struct round *round = arg;
    struct node *broker = round->broker;

    if (--round->pending == 0 && broker->term == round->term) {
        txn_core_ended(&broker->core, round->producer_id, round->serial,
                       round->left, round->left_count, clock_of(broker));
        coordinator_run(broker);
    }
}

static void leg_finish(struct leg *leg, bool is_confirmed)
{
    struct round *round = leg->round;

    if (leg->is_over) {
        return;
    }
    leg->is_over = true;
    if (!is_confirmed) {
        round->left[round->left_count++] = partition_of(leg->copy->partition);
    }
    round_count_down(round);
}

static void leg_expire(void *leg)
{
    leg_finish(leg, false);
}

static void leg_return(void *arg)
{
    struct leg *leg = arg;

    leg_finish(leg, leg->err == ERR_NONE || w.bug == BUG_COMPLETE);
}

static void leg_reply(struct leg *leg, enum err err)
{
    say("%d/%d confirms the end of %lld, serial %lld: %s", COPY_ARG(leg->copy),
        (long long)leg->round->producer_id, (long long)leg->round->serial,
        err_name(err));
    leg->err = err;
    transmit(leg_return, leg);
}

static void leg_arrive(void *arg)
{
    struct leg *leg = arg;
    struct copy *copy = leg->copy;

    if (copy->broker->applied < leg->round->index) {
        deliver_at(MAX(w.now_ms + 1, copy->broker->stalled_ms), leg_arrive,
                   leg);
    } else if (!copy->leads) {
        leg_reply(leg, ERR_NOT_LEADER_OR_FOLLOWER);
    } else {
        leg->question =
            (struct gate_question){.producer_id = leg->round->producer_id,
                                   .serial = leg->round->serial,
                                   .deadline_ms = w.now_ms + REQUEST_MS / 2};
        gates_ask(&copy->gates, &leg->question);
        gates_run(copy);
    }
}

static void round_start(struct node *broker, const struct txn_effect *effect)
{
    struct round *round = NEW(struct round);

    *round = (struct round){.broker = broker,
                            .term = broker->term,
                            .index = broker->applied,
                            .producer_id = effect->ended.producer_id,
                            .serial = effect->ended.serial,
                            .pending = 1};
    for (int32_t i = 0; i < effect->ended.partitions_count; i++) {
        int partition = partition_index(effect->ended.partitions[i]);
        int leader = broker->copies[partition].role.leader;

        if (leader >= 0) {
            struct leg *leg = NEW(struct leg);

            leg->round = round;
            leg->copy = copy_at(leader, partition);
            round->pending++;
            transmit(leg_arrive, leg);
            deliver_at(w.now_ms + REQUEST_MS, leg_expire, leg);
        }
    }
    deliver_at(w.now_ms, round_count_down, round);
}

/* ---- effects ---- */

static void coordinator_run(struct node *broker)
{
    struct txn_effect *effect;

    while ((effect = txn_core_next_effect(&broker->core)) != NULL) {
        switch (effect->kind) {
        case TXN_EFFECT_STEP:
            must(broker->steps_count < STEPS_MAX);
            broker->step_indexes[broker->steps_count] = 0;
            broker->steps[broker->steps_count++] = effect;
            continue;
        case TXN_EFFECT_ANSWER:
        case TXN_EFFECT_CONFIRM:
            ask_answer(broker, effect);
            break;
        case TXN_EFFECT_ENDED:
            round_start(broker, effect);
            break;
        case TXN_EFFECT_LOG:
            say("broker %d: %s", broker->id, effect->text);
            break;
        }
        mem_free(effect);
    }
}

/* A replaced controller goes on until it notices. */
static void coordinator_step(struct node *broker)
{
    if (txn_core_deadline_ms(&broker->core) <= w.now_ms) {
        txn_core_tick(&broker->core, clock_of(broker));
        coordinator_run(broker);
    }
    if (broker->steps_count > 0 && chance(50)) {
        coordinator_commit(broker);
    }
    if (!is_controller(broker) && below(600) == 0) {
        coordinator_resign(broker);
    } else if (broker->steps_count > 0 && fault(FAULT_STEP, 1500)) {
        say("the steps of broker %d fail", broker->id);
        w.disturbed_ms = w.now_ms;
        coordinator_fail_steps(broker);
    }
}

#endif
