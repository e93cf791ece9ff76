/* txn_gates.h - the shell of a leader's gates, as in gate.c, gate_markers.c,
 * replica_manager_gates.c and txn_link_join.c. */
#ifndef SIM_TXN_GATES_H
#define SIM_TXN_GATES_H

#include "sim/txn_coordinator.h"

static void hosted_gate_closed(struct copy *copy, const struct gate_txn *txn);

/* ---- Join ---- */

struct join {
    struct ask ask; /* first */
    struct copy *copy;
    int leader_epoch;
    uint64_t ticket;
    bool is_over;
};

static enum err join_translate(enum err err)
{
    if (err == ERR_NONE || err == ERR_INVALID_PRODUCER_ID_MAPPING ||
        err == ERR_POLICY_VIOLATION) {
        return err;
    }
    if (err == ERR_PRODUCER_FENCED) {
        return ERR_INVALID_PRODUCER_EPOCH;
    }
    return err_is_retriable(err) ? ERR_NOT_ENOUGH_REPLICAS
                                 : ERR_INVALID_TXN_STATE;
}

static void join_finish(struct join *join, enum err err)
{
    struct copy *copy = join->copy;

    if (!join->is_over && copy->leads &&
        copy->role.epoch == join->leader_epoch) {
        gates_joined(&copy->gates, join->ask.request.producer.id, join->ticket,
                     join_translate(err));
        gates_run(copy);
    }
    join->is_over = true;
}

static void join_expire(void *join)
{
    join_finish(join, ERR_NOT_COORDINATOR);
}

static void join_return(struct ask *ask)
{
    struct join *join = (struct join *)ask;
    const struct node *broker = join->copy->broker;

    if (ask->request.err == ERR_NONE && broker->applied < ask->index) {
        deliver_at(MAX(w.now_ms + 1, broker->stalled_ms), ask_return, ask);
    } else {
        join_finish(join, ask->request.err);
    }
}

static void join_start(struct copy *copy, const struct gate_effect *effect)
{
    const struct gate_batch *batch = effect->batch;
    const struct append *append = container_of(batch, struct append, gate);
    struct join *join = NEW(struct join);
    struct txn_request *request = &join->ask.request;

    join->copy = copy;
    join->leader_epoch = copy->role.epoch;
    join->ticket = effect->ticket;
    join->ask.broker = &w.brokers[copy->broker->controller];
    join->ask.done = join_return;
    join->ask.partitions[0] = partition_of(copy->partition);
    *request =
        (struct txn_request){.kind = TXN_ADD_HOME,
                             .producer = {batch->producer_id, batch->epoch},
                             .serial = batch->serial,
                             .partitions = join->ask.partitions,
                             .partitions_count = 1};
    if (batch->serial == 0) {
        request->is_v2 = append->may_add;
        request->kind = append->may_add ? TXN_ADD : TXN_VERIFY;
        request->id = id_name(append->entry.batch->attempt->client->id);
    }
    transmit(ask_arrive, join);
    deliver_at(w.now_ms + REQUEST_MS, join_expire, join);
}

/* ---- markers ---- */

struct marking {
    struct copy *copy;
    int64_t client_id;
    uint64_t ticket;
    int64_t end_offset;
};

static void markers_written(void *arg)
{
    const struct marking *marking = arg;
    struct copy *copy = marking->copy;

    gates_marked(&copy->gates, marking->client_id, marking->ticket,
                 marking->end_offset);
    if (copy->leads) {
        gates_advance(&copy->gates,
                      (int64_t)copy->logs[DATA].high_watermark * RECORDS);
    }
    gates_run(copy);
}

/* Gives the offset behind the marker. */
static int64_t marker_put(struct copy *copy, const struct gate_txn *txn,
                          const struct open_txn *open)
{
    struct entry entry = {
        .is_commit = txn->state == GATE_COMMIT,
        .header = {.attributes = BATCH_TRANSACTIONAL | BATCH_CONTROL,
                   .producer_id = open->producer_id,
                   .producer_epoch =
                       (int16_t)MAX(txn->epoch, open->producer_epoch),
                   .base_sequence = -1,
                   .record_count = 1}};

    say("%d/%d %s %llx, serial %lld, at %d", COPY_ARG(copy),
        entry.is_commit ? "commits" : "aborts", (long long)open->producer_id,
        (long long)txn->serial, copy->logs[DATA].end);
    return (int64_t)log_put(copy, DATA, entry) * RECORDS + 1;
}

/* Gives the offset behind the markers. */
static int64_t markers_put(struct copy *copy, const struct gate_txn *txn)
{
    const struct open_txns *all = &copy->producers.ledger.open;
    struct open_txn open[LANES + 1] = {{.producer_id = txn->producer_id}};
    int64_t end_offset = 0;
    int count = 0;

    for (uint32_t i = 0; i < all->count && w.bug != BUG_LANES; i++) {
        if (lane_id_client(all->items[i].producer_id) == txn->producer_id) {
            open[count++] = all->items[i];
        }
    }
    for (int i = 0; i < MAX(count, w.bug == BUG_EMPTY ? 0 : 1); i++) {
        int64_t end = marker_put(copy, txn, &open[i]);

        end_offset = w.bug == BUG_APART && i > 0 ? end_offset : end;
    }
    return end_offset;
}

static void markers_write(struct copy *copy, const struct gate_effect *effect)
{
    struct marking *marking = NEW(struct marking);

    *marking = (struct marking){
        .copy = copy,
        .client_id = effect->txn.producer_id,
        .ticket = effect->ticket,
        .end_offset =
            fault(FAULT_FULL, 300) ? -1 : markers_put(copy, &effect->txn)};
    deliver_at(soon(), markers_written, marking);
}

/* ---- effects ---- */

static void gate_answer(struct append *append, enum err err)
{
    struct copy *copy = append->copy;

    if (err == ERR_NONE) {
        append->admitted(append);
        return;
    }
    say("the gate of %d/%d refuses %s: %s", COPY_ARG(copy),
        text_of(append->entry.batch), err_name(err));
    if (err_is_retriable(err) && copy->leads && copy->partition == PLAIN &&
        !append->may_add) {
        producer_state_refuse(&copy->producers, &append->entry.header,
                              w.now_ms);
    }
    append->done(append, err);
}

static void gates_run(struct copy *copy)
{
    struct gate_effect effect;

    if (copy->is_running) {
        return;
    }
    copy->is_running = true;
    while (gates_next_effect(&copy->gates, &effect)) {
        switch (effect.kind) {
        case GATE_ANSWER:
            gate_answer(container_of(effect.batch, struct append, gate),
                        effect.err);
            break;
        case GATE_JOIN:
            join_start(copy, &effect);
            break;
        case GATE_CLOSED:
            hosted_gate_closed(copy, &effect.txn);
            break;
        case GATE_MARK:
            markers_write(copy, &effect);
            break;
        case GATE_CONFIRM:
            leg_reply((struct leg *)effect.question, effect.err);
            break;
        }
    }
    copy->is_running = false;
}

/* serial: of a part; 0 for a client's batch. */
static void gate_admit(struct append *append, int64_t serial)
{
    const struct batch_header *header = &append->entry.header;
    struct copy *copy = append->copy;

    if (!copy->leads) {
        append->done(append, ERR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    append->gate = (struct gate_batch){
        .producer_id = lane_id_client(header->producer_id),
        .epoch = header->producer_epoch,
        .serial = serial,
        .owner = map_hash(id_name(append->entry.batch->attempt->client->id)),
        .deadline_ms = w.now_ms + REQUEST_MS};
    gates_arrive(&copy->gates, &append->gate);
    gates_run(copy);
}

static void append_admitted(struct append *append)
{
    append_write(append, false);
}

/* ---- the metadata ---- */

/* Gives the number of transactions that have joined the partition. */
static uint32_t gates_list(const struct copy *copy, struct gate_txn *out)
{
    const struct transactions *all = &copy->broker->state.transactions;
    const struct transaction *txn = NULL;
    uint32_t count = 0;

    while ((txn = transactions_next_active(all, txn)) != NULL) {
        if (transactions_has_partition(txn, partition_of(copy->partition))) {
            out[count++] = gate_txn_of(txn);
        }
    }
    return count;
}

static void gates_reload(struct copy *copy)
{
    struct gate_txn txns[IDS];

    gates_load(&copy->gates, txns, gates_list(copy, txns));
    gates_run(copy);
}

/* No committed record is lost here, so a new leader never finds an orphan. */
static void gates_begin(struct copy *copy)
{
    const struct open_txns *open = &copy->producers.ledger.open;
    struct gate_txn txns[IDS];

    if (w.bug == BUG_STALE) {
        gates_load(&copy->gates, copy->old_gates, copy->old_gates_count);
    } else {
        gates_load(&copy->gates, txns, gates_list(copy, txns));
    }
    for (uint32_t i = 0; i < open->count; i++) {
        if (gates_abort_orphan(&copy->gates,
                               lane_id_client(open->items[i].producer_id),
                               open->items[i].producer_epoch)) {
            wrong("%d/%d has an open transaction without a gate at %d",
                  COPY_ARG(copy), (int)(open->items[i].first_offset / RECORDS));
        }
    }
    gates_run(copy);
}

static void gates_follow(struct node *broker, const struct txn_change *change)
{
    struct gate_txn txn = gate_txn_of_change(change);

    for (int32_t i = 0; i < change->partitions_count; i++) {
        struct copy *copy =
            &broker->copies[partition_index(change->partitions[i])];

        if (copy->leads) {
            gates_change(&copy->gates, &txn);
            gates_run(copy);
        }
    }
}

#endif
