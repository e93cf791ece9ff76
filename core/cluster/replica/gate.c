/* gate.c - reports events to the gates of a replica, and carries out their
 * effects. gate_markers.c writes the markers.
 *
 * A replica gets its gates with its first transaction. Their clock ticks only
 * while something waits. */
#include "cluster/replica/gate_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/log_txn.h"
#include "wire/lane_id.h"

#include <inttypes.h>

enum { GATE_TICK_MS = 1000 };

struct gate_request *gate_request_new(struct str transactional_id, bool may_add,
                                      uint32_t partitions_max)
{
    size_t bytes = sizeof(struct gate_request) +
                   partitions_max * sizeof(struct txn_partition);
    struct gate_request *request = mem_alloc(bytes + transactional_id.len + 1);
    char *id = (char *)request + bytes;

    memcpy(id, transactional_id.ptr, transactional_id.len);
    id[transactional_id.len] = '\0';
    atomic_init(&request->refs, 1);
    request->transactional_id = str_sub(id, transactional_id.len);
    request->owner = map_hash(transactional_id);
    request->may_add = may_add;
    request->partitions_count = 0;
    return request;
}

struct gate_request *gate_request_ref(struct gate_request *request)
{
    if (request != NULL) {
        atomic_fetch_add(&request->refs, 1);
    }
    return request;
}

void gate_request_unref(struct gate_request *request)
{
    if (request != NULL && atomic_fetch_sub(&request->refs, 1) == 1) {
        mem_free(request);
    }
}

static void gate_tick(struct env_timer *timer)
{
    struct replica_gates *gates =
        container_of(timer, struct replica_gates, tick);

    gates->is_ticking = false;
    gates_tick(&gates->core, env_now_ms(gates->replica->env));
    gate_run(gates->replica);
}

static struct gates *gate_core_of(struct replica *replica)
{
    if (replica->gates == NULL) {
        replica->gates = MEM_NEW(struct replica_gates);
        replica->gates->replica = replica;
        replica->gates->tick.fire = gate_tick;
        gates_init(&replica->gates->core);
    }
    return &replica->gates->core;
}

static int64_t gate_deadline_ms(const struct replica *replica,
                                int32_t timeout_ms)
{
    return env_now_ms(replica->env) + MAX(timeout_ms, GATE_TICK_MS);
}

/* --- joins --- */

static void gate_join_free(struct gate_join *join)
{
    gate_request_unref(join->request);
    mem_free(join);
}

/* On the control loop. Without a joiner the broker stops, and the held batches
 * end with their replica. */
static void gate_join_arrive(struct mail *mail)
{
    struct gate_join *join = container_of(mail, struct gate_join, mail);

    if (join->joiner->join == NULL) {
        gate_join_free(join);
    } else {
        join->joiner->join(join->joiner->arg, join);
    }
}

/* On the replica's loop, behind the changes that the Join has made. The replica
 * is looked up again, as it may have closed. */
static void gate_join_return(struct mail *mail)
{
    struct gate_join *join = container_of(mail, struct gate_join, mail);
    struct replica *replica =
        replicas_find(join->joiner->replicas, join->partition.topic_id,
                      join->partition.index);

    if (replica != NULL && replica->gates_epoch == join->leader_epoch) {
        gates_joined(gate_core_of(replica), join->producer_id, join->ticket,
                     join->err);
        gate_run(replica);
    }
    gate_join_free(join);
}

void gate_join_end(struct gate_join *join, enum err err)
{
    join->err = err;
    join->mail.deliver = gate_join_return;
    mail_send(join->home, &join->mail);
}

static void gate_start_join(struct replica *replica,
                            const struct gate_effect *effect)
{
    const struct gate_admission *admission =
        container_of(effect->batch, struct gate_admission, batch);
    struct gate_join *join;

    if (replica->joiner == NULL) {
        gates_joined(&replica->gates->core, effect->batch->producer_id,
                     effect->ticket, ERR_INVALID_TXN_STATE);
        return;
    }
    join = MEM_NEW(struct gate_join);
    *join =
        (struct gate_join){.request = gate_request_ref(admission->request),
                           .partition = {replica->topic_id, replica->partition},
                           .leader_epoch = replica->gates_epoch,
                           .producer_id = effect->batch->producer_id,
                           .epoch = admission->epoch,
                           .serial = admission->serial,
                           .joiner = replica->joiner,
                           .home = replica->loop,
                           .mail.deliver = gate_join_arrive,
                           .ticket = effect->ticket};
    mail_send(replica->joiner->loop, &join->mail);
}

/* --- effects --- */

static void gate_answer(const struct gate_effect *effect)
{
    struct gate_admission *admission =
        container_of(effect->batch, struct gate_admission, batch);

    admission->serial = effect->batch->serial;
    admission->err = effect->err;
    admission->done(admission);
}

static void gate_confirm(const struct replica *replica,
                         const struct gate_effect *effect)
{
    struct gate_ending *ending =
        container_of(effect->question, struct gate_ending, question);

    ending->err = effect->err;
    if (effect->err == ERR_REQUEST_TIMED_OUT && replica->gates->lacks_room) {
        ending->err = ERR_FULL;
    }
    ending->done(ending);
}

static void gate_perform(struct replica *replica,
                         const struct gate_effect *effect)
{
    struct replica_guest *guest = replica->guest;

    switch (effect->kind) {
    case GATE_ANSWER:
        gate_answer(effect);
        break;
    case GATE_JOIN:
        gate_start_join(replica, effect);
        break;
    case GATE_CLOSED:
        if (guest != NULL && guest->gate_closed != NULL) {
            guest->gate_closed(guest, effect->txn.producer_id,
                               effect->txn.serial, effect->txn.epoch);
        }
        break;
    case GATE_MARK:
        gate_markers_write(replica, &effect->txn, effect->ticket);
        break;
    case GATE_CONFIRM:
        gate_confirm(replica, effect);
        break;
    }
}

void gate_run(struct replica *replica)
{
    struct replica_gates *gates = replica->gates;
    struct gate_effect effect;

    if (gates == NULL || gates->is_running) {
        return;
    }
    gates->is_running = true;
    while (gates_next_effect(&gates->core, &effect)) {
        gate_perform(replica, &effect);
    }
    gates->is_running = false;
    if (gates->is_ticking != gates_need_tick(&gates->core)) {
        gates->is_ticking = !gates->is_ticking;
        if (gates->is_ticking) {
            env_timer_set(replica->env, &gates->tick, GATE_TICK_MS);
        } else {
            env_timer_stop(replica->env, &gates->tick);
        }
    }
}

/* --- events --- */

/* Why the gates take no event now; ERR_NONE: they do. */
static enum err gate_refusal(const struct replica *replica)
{
    return replica->gates_epoch < 0 ? ERR_NOT_LEADER_OR_FOLLOWER : ERR_NONE;
}

void gate_admit(struct gate_admission *admission)
{
    struct replica *replica = admission->replica;

    admission->err = gate_refusal(replica);
    if (admission->err != ERR_NONE) {
        admission->done(admission);
        return;
    }
    admission->batch = (struct gate_batch){
        .producer_id = lane_id_client(admission->producer_id),
        .epoch = admission->epoch,
        .serial = admission->serial,
        .owner = admission->request == NULL ? 0 : admission->request->owner,
        .deadline_ms = gate_deadline_ms(replica, admission->timeout_ms)};
    gates_arrive(gate_core_of(replica), &admission->batch);
    gate_run(replica);
}

int64_t gate_open_serial(const struct replica *replica, int64_t client_id)
{
    return replica->gates == NULL
               ? 0
               : gates_open_serial(&replica->gates->core, client_id);
}

enum err gate_check(struct replica *replica, const struct batch_header *batch,
                    int64_t serial)
{
    return gates_check(gate_core_of(replica),
                       lane_id_client(batch->producer_id),
                       batch->producer_epoch, serial);
}

void gate_await_markers(struct gate_ending *ending)
{
    struct replica *replica = ending->replica;

    ending->err = gate_refusal(replica);
    if (ending->err != ERR_NONE) {
        ending->done(ending);
        return;
    }
    ending->question = (struct gate_question){
        .producer_id = ending->producer_id,
        .serial = ending->serial,
        .deadline_ms = gate_deadline_ms(replica, ending->timeout_ms)};
    gates_ask(gate_core_of(replica), &ending->question);
    gate_run(replica);
}

void gate_change(struct replica *replica, int32_t leader_epoch,
                 const struct gate_txn *txn)
{
    if (leader_epoch >= 0 && replica->gates_epoch == leader_epoch) {
        gates_change(gate_core_of(replica), txn);
        gate_run(replica);
    }
}

void gate_abort_orphans(struct replica *replica)
{
    struct open_txns open = {0};

    /* The marker may be in the damaged range, and return with the repair. In a
     * mirrored topic, the source ends the transactions. */
    if (replica->gates_epoch < 0 || mirror_is_read_only(replica->mirror) ||
        (!replica->is_only_copy && replica_needs_repair(replica))) {
        return;
    }
    log_open_txns(replica->log, LOG_ALL_CLIENTS, &open);
    for (uint32_t i = 0; i < open.count; i++) {
        const struct open_txn *txn = &open.items[i];
        int64_t client_id = lane_id_client(txn->producer_id);

        if (gates_abort_orphan(gate_core_of(replica), client_id,
                               txn->producer_epoch)) {
            trace(TRACE_WARN,
                  "%s-%d: aborting the open transaction of producer %" PRId64
                  " from offset %" PRId64 ", because %s",
                  replica->topic_name, (int)replica->partition, client_id,
                  txn->first_offset,
                  client_id >= MIRROR_PRODUCER_BITS
                      ? "the mirror had not copied its end before the promotion"
                      : "the metadata does not list it; the log has lost its "
                        "marker, or comes from another cluster");
        }
    }
    open_txns_fini(&open);
    gate_run(replica);
}

void gate_load(struct replica *replica, int32_t leader_epoch,
               const struct gate_txn *txns, uint32_t count)
{
    if (!atomic_load(&replica->leads) ||
        replica->core.leader_epoch != leader_epoch) {
        return;
    }
    if (count > 0 || replica->gates != NULL) {
        gates_load(gate_core_of(replica), txns, count);
    }
    if (replica->gates_epoch != leader_epoch) {
        replica->gates_epoch = leader_epoch;
        gate_abort_orphans(replica);
    }
    gate_run(replica);
}

void gate_advance(struct replica *replica)
{
    gates_advance(&replica->gates->core, replica->core.high_watermark);
    gate_run(replica);
}

void gate_end(struct replica *replica, enum err err)
{
    replica->gates_epoch = -1;
    if (replica->gates != NULL) {
        gates_end(&replica->gates->core, err);
        gate_run(replica);
    }
}

void gate_free(struct replica *replica)
{
    if (replica->gates != NULL) {
        gates_fini(&replica->gates->core);
        mem_free(replica->gates);
    }
}
