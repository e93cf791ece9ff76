/* gate_core.c - the gates of one partition.
 *
 * Invariants:
 * 1. A gate exists while its state is not GATE_NONE, or it holds batches.
 * 2. A gate that holds batches has a Join under way for the first of them.
 * 3. Only a gate that has ended has questions, and only until its markers are
 *    below the high watermark.
 * 4. `written` is in the order of the markers' offsets. */
#include "cluster/replica/gate_core.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/transactions_core.h"

enum gate_markers {
    GATE_MARKERS_NONE,
    GATE_MARKERS_WRITING,
    GATE_MARKERS_FAILED,
    GATE_MARKERS_WRITTEN,
    GATE_MARKERS_COMMITTED,
};

struct gate {
    struct gate_txn txn;
    struct list held;      /* of struct gate_batch */
    struct list questions; /* of struct gate_question */
    uint64_t join_ticket;  /* 0: no Join is under way */
    uint64_t mark_ticket;
    enum gate_markers markers;
    int64_t markers_end;
    bool is_loaded; /* within gates_load() */
    struct list busy;
    struct list written;
};

void gates_init(struct gates *gates)
{
    *gates = (struct gates){0};
    list_init(&gates->busy);
    list_init(&gates->written);
}

void gates_fini(struct gates *gates)
{
    must(map_count(&gates->by_client) == 0);
    map_fini(&gates->by_client);
    mem_free(gates->effects);
}

static void gates_emit(struct gates *gates, struct gate_effect effect)
{
    *ARRAY_PUSH(NULL, gates->effects, gates->effects_count,
                gates->effects_capacity) = effect;
}

bool gates_next_effect(struct gates *gates, struct gate_effect *out)
{
    if (gates->effects_first == gates->effects_count) {
        gates->effects_first = 0;
        gates->effects_count = 0;
        return false;
    }
    *out = gates->effects[gates->effects_first++];
    return true;
}

/* --- one gate --- */

static struct gate *gates_find(const struct gates *gates, int64_t client_id)
{
    return map_find(&gates->by_client, str_sub(&client_id, sizeof(client_id)));
}

static struct gate *gates_find_or_create(struct gates *gates, int64_t client_id)
{
    struct gate *gate = gates_find(gates, client_id);

    if (gate == NULL) {
        gate = MEM_NEW(struct gate);
        gate->txn.producer_id = client_id;
        list_init(&gate->held);
        list_init(&gate->questions);
        list_init(&gate->busy);
        list_init(&gate->written);
        map_put(&gates->by_client, str_sub(&client_id, sizeof(client_id)),
                gate);
    }
    return gate;
}

static bool gate_has_ended(const struct gate *gate)
{
    return gate->txn.state == GATE_COMMIT || gate->txn.state == GATE_ABORT;
}

static bool gate_is_orphan(const struct gate *gate)
{
    return gate_has_ended(gate) && gate->txn.serial == 0;
}

/* The last step of each event. May free the gate. */
static void gate_file(struct gates *gates, struct gate *gate)
{
    bool is_busy = !list_is_empty(&gate->held) ||
                   !list_is_empty(&gate->questions) ||
                   gate->markers == GATE_MARKERS_FAILED;

    if (!is_busy) {
        list_remove(&gate->busy);
    } else if (list_is_empty(&gate->busy)) {
        list_push(&gates->busy, &gate->busy);
    }
    if (!is_busy && gate->txn.state == GATE_NONE) {
        map_remove(&gates->by_client,
                   str_sub(&gate->txn.producer_id, sizeof(int64_t)));
        mem_free(gate);
    }
}

/* --- batches --- */

static struct gate_batch *gate_first_held(const struct gate *gate)
{
    return list_is_empty(&gate->held)
               ? NULL
               : container_of(gate->held.next, struct gate_batch, node);
}

static void gates_answer(struct gates *gates, struct gate_batch *batch,
                         enum err err)
{
    gates_emit(gates, (struct gate_effect){
                          .kind = GATE_ANSWER, .batch = batch, .err = err});
}

static void gate_answer_first(struct gates *gates, struct gate *gate,
                              enum err err)
{
    struct gate_batch *batch = gate_first_held(gate);

    list_remove(&batch->node);
    gates->held_count--;
    gate->join_ticket = 0;
    if (err == ERR_NONE) {
        batch->serial = gate->txn.serial;
    }
    gates_answer(gates, batch, err);
}

static void gate_refuse_held(struct gates *gates, struct gate *gate,
                             enum err err)
{
    while (!list_is_empty(&gate->held)) {
        gate_answer_first(gates, gate, err);
    }
}

/* Whether the gate alone decides about the batch. If not, this broker may be
 * behind the controller. */
static bool gate_decides(const struct gate *gate,
                         const struct gate_batch *batch, enum err *err)
{
    const struct gate_txn *txn = &gate->txn;
    bool is_part = batch->serial != 0;

    if (txn->state == GATE_NONE || gate_is_orphan(gate)) {
        return false;
    }
    if (!is_part && batch->owner != txn->owner) {
        *err = ERR_INVALID_PRODUCER_ID_MAPPING;
    } else if (batch->epoch < txn->epoch) {
        *err = ERR_INVALID_PRODUCER_EPOCH;
    } else if (txn->state == GATE_OPEN && batch->epoch == txn->epoch &&
               (!is_part || batch->serial == txn->serial)) {
        *err = ERR_NONE;
    } else if (is_part && batch->serial <= txn->serial) {
        *err = ERR_INVALID_TXN_STATE;
    } else {
        return false;
    }
    return true;
}

/* Answers held batches in order, up to the first that needs a Join. */
static void gate_release(struct gates *gates, struct gate *gate)
{
    struct gate_batch *batch;
    enum err err;

    while ((batch = gate_first_held(gate)) != NULL &&
           gate_decides(gate, batch, &err)) {
        gate_answer_first(gates, gate, err);
    }
    if (batch != NULL && gate->join_ticket == 0) {
        gate->join_ticket = ++gates->tickets;
        gates_emit(gates, (struct gate_effect){.kind = GATE_JOIN,
                                               .batch = batch,
                                               .ticket = gate->join_ticket});
    }
}

void gates_arrive(struct gates *gates, struct gate_batch *batch)
{
    struct gate *gate = gates_find_or_create(gates, batch->producer_id);
    enum err err;
    bool must_wait =
        !list_is_empty(&gate->held) || !gate_decides(gate, batch, &err);

    list_push(&gate->held, &batch->node);
    gates->held_count++;
    if (must_wait && gates->held_count > GATES_HELD_MAX) {
        gate_refuse_held(gates, gate, ERR_NOT_ENOUGH_REPLICAS);
    }
    gate_release(gates, gate);
    gate_file(gates, gate);
}

void gates_joined(struct gates *gates, int64_t client_id, uint64_t ticket,
                  enum err err)
{
    struct gate *gate = gates_find(gates, client_id);

    if (gate == NULL || gate->join_ticket != ticket) {
        return;
    }
    if (err != ERR_NONE && err_is_retriable(err)) {
        gate_refuse_held(gates, gate, err);
    } else {
        /* An open gate would have admitted the batch when it was reported. */
        gate_answer_first(gates, gate,
                          err != ERR_NONE ? err : ERR_INVALID_TXN_STATE);
    }
    gate_release(gates, gate);
    gate_file(gates, gate);
}

int64_t gates_open_serial(const struct gates *gates, int64_t client_id)
{
    const struct gate *gate = gates_find(gates, client_id);

    return gate != NULL && gate->txn.state == GATE_OPEN ? gate->txn.serial : 0;
}

enum err gates_check(const struct gates *gates, int64_t client_id,
                     int16_t epoch, int64_t serial)
{
    const struct gate *gate = gates_find(gates, client_id);

    if (gate == NULL || gate->txn.state == GATE_NONE) {
        return ERR_INVALID_TXN_STATE;
    }
    if (epoch < gate->txn.epoch) {
        return ERR_INVALID_PRODUCER_EPOCH;
    }
    return gate->txn.state == GATE_OPEN && gate->txn.serial == serial &&
                   gate->txn.epoch == epoch
               ? ERR_NONE
               : ERR_INVALID_TXN_STATE;
}

/* --- markers --- */

static void gates_confirm(struct gates *gates, struct gate_question *question,
                          enum err err)
{
    list_remove(&question->node);
    gates_emit(gates, (struct gate_effect){.kind = GATE_CONFIRM,
                                           .question = question,
                                           .err = err});
}

/* Answers the questions that have a deadline up to until_ms. */
static void gate_confirm_due(struct gates *gates, struct gate *gate,
                             int64_t until_ms, enum err err)
{
    list_each_safe(node, &gate->questions)
    {
        struct gate_question *question =
            container_of(node, struct gate_question, node);

        if (question->deadline_ms <= until_ms) {
            gates_confirm(gates, question, err);
        }
    }
}

static void gate_mark(struct gates *gates, struct gate *gate)
{
    gate->markers = GATE_MARKERS_WRITING;
    gate->mark_ticket = ++gates->tickets;
    gates_emit(gates, (struct gate_effect){.kind = GATE_MARK,
                                           .txn = gate->txn,
                                           .ticket = gate->mark_ticket});
}

/* The gate is done with its transaction. Markers that are still due are not
 * needed: the transaction is complete, so an earlier leader has stored its
 * own. */
static void gate_clear(struct gates *gates, struct gate *gate, enum err err)
{
    gate_confirm_due(gates, gate, INT64_MAX, err);
    list_remove(&gate->written);
    gate->markers = GATE_MARKERS_NONE;
    gate->mark_ticket = 0;
    gate->txn = (struct gate_txn){.producer_id = gate->txn.producer_id};
}

void gates_marked(struct gates *gates, int64_t client_id, uint64_t ticket,
                  int64_t end_offset)
{
    struct gate *gate = gates_find(gates, client_id);

    if (gate == NULL || gate->mark_ticket != ticket) {
        return;
    }
    if (end_offset < 0) {
        gate->markers = GATE_MARKERS_FAILED;
    } else if (gate_is_orphan(gate)) {
        gate_clear(gates, gate, ERR_INVALID_TXN_STATE);
    } else {
        gate->markers = GATE_MARKERS_WRITTEN;
        gate->markers_end = end_offset;
        list_push(&gates->written, &gate->written);
    }
    gate_file(gates, gate);
    gates_advance(gates, gates->high_watermark);
}

void gates_advance(struct gates *gates, int64_t high_watermark)
{
    gates->high_watermark = high_watermark;
    while (!list_is_empty(&gates->written)) {
        struct gate *gate =
            container_of(gates->written.next, struct gate, written);

        if (gate->markers_end > high_watermark) {
            return;
        }
        list_remove(&gate->written);
        gate->markers = GATE_MARKERS_COMMITTED;
        gate_confirm_due(gates, gate, INT64_MAX, ERR_NONE);
        gate_file(gates, gate);
    }
}

void gates_ask(struct gates *gates, struct gate_question *question)
{
    struct gate *gate = gates_find(gates, question->producer_id);

    list_init(&question->node);
    if (gate == NULL || !gate_has_ended(gate) ||
        gate->txn.serial != question->serial) {
        gates_confirm(gates, question, ERR_INVALID_TXN_STATE);
    } else if (gate->markers == GATE_MARKERS_COMMITTED) {
        gates_confirm(gates, question, ERR_NONE);
    } else {
        list_push(&gate->questions, &question->node);
        gate_file(gates, gate);
    }
}

/* --- the metadata --- */

struct gate_txn gate_txn_of(const struct transaction *txn)
{
    const struct txn_head *head = &txn->head;
    struct gate_txn out = {.producer_id = head->writer.id,
                           .serial = head->serial,
                           .owner = map_hash(txn->id),
                           .epoch = head->writer.epoch,
                           .state = GATE_OPEN};

    if (txn_state_is_ending(head->state)) {
        out.epoch = txn_head_marker_epoch(head);
        out.state =
            head->state == TXN_PREPARE_COMMIT ? GATE_COMMIT : GATE_ABORT;
    }
    return out;
}

struct gate_txn gate_txn_of_change(const struct txn_change *change)
{
    struct gate_txn out = {.producer_id = change->writer.id};

    if (change->kind == TXN_CHANGE_COMPLETED) {
        return out;
    }
    out.serial = change->serial;
    out.owner = map_hash(change->id);
    if (change->kind == TXN_CHANGE_JOINED) {
        out.epoch = change->writer.epoch;
        out.state = GATE_OPEN;
    } else {
        out.epoch = change->marker_epoch;
        out.state = change->is_commit ? GATE_COMMIT : GATE_ABORT;
    }
    return out;
}

static void gate_set(struct gates *gates, struct gate *gate,
                     const struct gate_txn *txn)
{
    struct gate_txn before = gate->txn;

    if (before.serial == txn->serial && before.state == txn->state) {
        gate->txn = *txn;
        return;
    }
    gate_clear(gates, gate, ERR_INVALID_TXN_STATE);
    gate->txn = *txn;
    if (before.state == GATE_OPEN) {
        before.epoch = (int16_t)MAX(before.epoch, txn->epoch);
        gates_emit(gates,
                   (struct gate_effect){.kind = GATE_CLOSED, .txn = before});
    }
    if (gate_has_ended(gate)) {
        gate_mark(gates, gate);
    }
}

void gates_change(struct gates *gates, const struct gate_txn *txn)
{
    struct gate *gate = gates_find_or_create(gates, txn->producer_id);

    gate_set(gates, gate, txn);
    gate_release(gates, gate);
    gate_file(gates, gate);
}

void gates_load(struct gates *gates, const struct gate_txn *txns,
                uint32_t count)
{
    struct str key;
    void *found;

    for (uint32_t i = 0; i < count; i++) {
        struct gate *gate = gates_find_or_create(gates, txns[i].producer_id);

        gate->is_loaded = true;
        gate_set(gates, gate, &txns[i]);
    }
    for (size_t at = 0; map_next(&gates->by_client, &at, &key, &found);) {
        struct gate *gate = found;

        if (!gate->is_loaded && !gate_is_orphan(gate)) {
            gate_set(gates, gate,
                     &(struct gate_txn){.producer_id = gate->txn.producer_id});
        }
        gate->is_loaded = false;
        gate_release(gates, gate);
        gate_file(gates, gate);
    }
}

bool gates_abort_orphan(struct gates *gates, int64_t client_id, int16_t epoch)
{
    const struct gate *gate = gates_find(gates, client_id);

    if (gate != NULL && gate->txn.state != GATE_NONE) {
        return false;
    }
    gates_change(gates, &(struct gate_txn){.producer_id = client_id,
                                           .epoch = epoch,
                                           .state = GATE_ABORT});
    return true;
}

void gates_end(struct gates *gates, enum err err)
{
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&gates->by_client, &at, &key, &found);) {
        gate_refuse_held(gates, found, err);
        gate_clear(gates, found, err);
        gate_file(gates, found);
    }
    gates->high_watermark = 0;
}

/* --- time --- */

static bool gate_has_late_batch(const struct gate *gate, int64_t now_ms)
{
    list_each(node, &gate->held)
    {
        if (container_of(node, struct gate_batch, node)->deadline_ms <=
            now_ms) {
            return true;
        }
    }
    return false;
}

void gates_tick(struct gates *gates, int64_t now_ms)
{
    list_each_safe(node, &gates->busy)
    {
        struct gate *gate = container_of(node, struct gate, busy);

        if (gate_has_late_batch(gate, now_ms)) {
            gate_refuse_held(gates, gate, ERR_NOT_ENOUGH_REPLICAS);
        }
        gate_confirm_due(gates, gate, now_ms, ERR_REQUEST_TIMED_OUT);
        if (gate->markers == GATE_MARKERS_FAILED) {
            gate_mark(gates, gate);
        }
        gate_file(gates, gate);
    }
}

bool gates_need_tick(const struct gates *gates)
{
    return !list_is_empty(&gates->busy);
}
