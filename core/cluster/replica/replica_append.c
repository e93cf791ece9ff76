/* replica_append.c - a client's batch, until it is answered.
 *
 * replica_append() -> (mail) -> replica_append_run() -> log_append() ->
 * replica_append_written() -> waits for the flushed end, then with acks=all for
 * the high watermark -> call_return() -> (mail) -> append->done.
 *
 * A transactional batch first waits for its gate (gate.h). A mirror's batches
 * are written by replica_append_mirrored(), and then wait in the same way.
 *
 * A wait that takes too long is given up within a second of its deadline. The
 * clock ticks only while something is in flight. */
#include "cluster/replica/replica_private.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/must.h"
#include "cluster/replica/copy.h"
#include "cluster/replica/gate_private.h"
#include "wire/lane_id.h"
#include "cluster/replica/replica_room.h"

enum {
    APPEND_TICK_MS = 1000,
    APPEND_WARY_MS = 1000, /* see replica_append_may_overtake() */
};

static void replica_append_finish(struct replica_append *append, enum err err)
{
    append->err = err;
    append->log_start_offset = log_start_offset(append->replica->log);
    list_remove(&append->node);
    call_return(&append->call);
}

/* Fails the waiting appends that have a deadline up to until_ms. Those that are
 * not written yet stay: the log holds their bytes. */
static void replica_appends_give_up(struct replica *replica, int64_t until_ms,
                                    enum err err)
{
    struct list late;

    list_init(&late);
    list_each_safe(node, &replica->appends)
    {
        struct replica_append *append =
            container_of(node, struct replica_append, node);

        if (append->waits && append->deadline_ms <= until_ms) {
            watch_cancel(&append->waiter);
            list_remove(node);
            list_push(&late, node);
        }
    }
    while (!list_is_empty(&late)) {
        replica_append_finish(
            container_of(late.next, struct replica_append, node), err);
    }
}

void replica_appends_fail(struct replica *replica, enum err err)
{
    replica_appends_give_up(replica, INT64_MAX, err);
}

void replica_appends_tick(struct env_timer *timer)
{
    struct replica *replica = container_of(timer, struct replica, appends_tick);

    replica_appends_give_up(replica, env_now_ms(replica->env),
                            ERR_REQUEST_TIMED_OUT);
    replica->ticking =
        replica_is_open(replica) && !list_is_empty(&replica->appends);
    if (replica->ticking) {
        env_timer_set(replica->env, timer, APPEND_TICK_MS);
    }
}

/* Waits for the next thing that acks asks for. False: it has answered. */
static bool replica_append_wait(struct replica_append *append)
{
    struct replica *replica = append->replica;
    int64_t end = append->log_append.last_offset + 1;
    enum err err = ERR_NONE;

    if ((append->on_disk || (append->acks != 0 && !replica->core.is_async)) &&
        watch_wait(log_flushed_watch(replica->log), &append->waiter, end)) {
        return true;
    }
    if (append->acks == -1 && !replica_core_has_enough(&replica->core)) {
        err = ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
    } else if (append->acks == -1 &&
               watch_wait(&replica->committed, &append->waiter, end)) {
        return true;
    } else if (append->is_late_retry) {
        err = ERR_DUPLICATE_SEQUENCE_NUMBER;
    }
    replica_append_finish(append, err);
    return false;
}

static void replica_append_woken(struct waiter *waiter)
{
    (void)replica_append_wait(
        container_of(waiter, struct replica_append, waiter));
}

/* A leader whose disk refuses writes lets another replica lead. */
static void replica_note_write_error(struct replica *replica, enum err err)
{
    if (file_err_passes(err) && replica->copy != NULL) {
        isr_core_fault(&replica->core);
        replica_advance(replica);
    }
}

void replica_markers_written(struct replica *replica, enum err err)
{
    if (replica_leads(replica)) {
        replica_note_write_error(replica, err);
        replica_advance(replica);
        replica_want_retention(replica);
    }
}

static void replica_append_refused(struct replica_append *append, enum err err)
{
    replica_note_write_error(append->replica, err);
    if (err == ERR_FULL) {
        replica_want_room(append->replica);
    }
    if (err == ERR_CANCELLED) {
        append->base_offset = -1;
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    /* Clients do not know our limits, but they retry after a disk error. */
    replica_append_finish(
        append, err == ERR_LIMIT || err == ERR_NOT_FOUND ? ERR_DISK : err);
}

/* Whether a batch that is out of order repeats one that the log has. If so, it
 * waits like any duplicate, for the highest offset that it can have. */
static bool replica_append_find_older(struct replica_append *append)
{
    const struct replica *replica = append->replica;
    struct batch_header batch;
    int64_t last_offset;

    if (!append->may_retry_late ||
        batch_header_parse(append->batch, append->bytes, &batch) ||
        !producer_state_has_older(&replica->producers, &batch, &last_offset) ||
        last_offset >= log_end_offset(replica->log)) {
        return false;
    }
    append->log_append.duplicate = true;
    append->log_append.last_offset = last_offset;
    return true;
}

static void replica_count_in(struct replica *replica, int64_t records,
                             uint32_t bytes)
{
    counter_add(&replica->records_in, (uint64_t)records);
    counter_add(&replica->bytes_in, bytes);
    wakeup_signal(replica->traffic);
}

static void replica_append_written(struct log_append *log_append, enum err err)
{
    struct replica_append *append =
        container_of(log_append, struct replica_append, log_append);
    struct replica *replica = append->replica;

    append->base_offset = log_append->base_offset;
    append->is_late_retry = err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                            replica_append_find_older(append);
    if (err != ERR_NONE && !append->is_late_retry) {
        replica_append_refused(append, err);
        return;
    }
    append->is_duplicate = log_append->duplicate;
    if (!append->is_duplicate) {
        replica_count_in(replica,
                         log_append->last_offset - log_append->base_offset + 1,
                         log_append->bytes);
    }
    if (!replica_leads(replica)) {
        replica_append_finish(append, replica_refusal(replica));
        return;
    }
    /* The first append of a write may have moved the high watermark over all
     * of them. */
    if ((replica->core.is_async || replica->copy != NULL) &&
        replica->core.high_watermark <= log_append->last_offset) {
        replica_advance(replica);
    } else {
        replica_holdup_update(replica);
    }
    replica_want_retention(replica);
    append->waiter.wake = replica_append_woken;
    if (append->on_disk && replica->core.is_async) {
        log_flush(replica->log);
    }
    if (replica_append_wait(append)) {
        append->waits = true;
        if (append->written != NULL) {
            append->written(append);
        }
    }
}

bool replica_is_wary(const struct replica *replica)
{
    return replica->copy != NULL &&
           env_now_ms(replica->env) - replica->writable_at_ms < APPEND_WARY_MS;
}

/* An unknown producer may begin with any sequence. But if the partition has
 * just become writable, the producer's first batch may have been refused. If
 * the next one were taken, the retry of the first would be out of order for
 * ever. */
static bool replica_append_may_overtake(const struct replica_append *append)
{
    const struct replica *replica = append->replica;
    struct batch_header batch;

    return (append->follows_refusal || replica_is_wary(replica)) &&
           !append->through_guest &&
           !batch_header_parse(append->batch, append->bytes, &batch) &&
           batch.producer_id >= 0 && batch.base_sequence > 0 &&
           producer_state_find(&replica->producers, batch.producer_id) == NULL;
}

static enum err replica_append_check(const struct replica_append *append)
{
    const struct replica *replica = append->replica;

    if (!replica_leads(replica)) {
        return replica_refusal(replica);
    }
    if (append->is_mirrored ? replica->mirror != MIRROR_COPYING
                            : mirror_is_read_only(replica->mirror)) {
        return ERR_POLICY_VIOLATION;
    }
    if (replica->core.is_unconfirmed ||
        (append->acks == -1 && !replica_core_has_enough(&replica->core))) {
        return ERR_NOT_ENOUGH_REPLICAS;
    }
    if (replica->copy != NULL && append->bytes > COPY_BATCH_BYTES_MAX) {
        return ERR_MESSAGE_TOO_LARGE;
    }
    if (!append->is_mirrored &&
        (((replica->guest != NULL || replica->needs_guest) &&
          !append->through_guest) ||
         replica_append_may_overtake(append))) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    return ERR_NONE;
}

static void replica_append_set_deadline(struct replica_append *append)
{
    struct replica *replica = append->replica;

    list_push(&replica->appends, &append->node);
    append->deadline_ms =
        env_now_ms(replica->env) + MAX(append->timeout_ms, APPEND_TICK_MS);
    if (!replica->ticking) {
        replica->ticking = true;
        env_timer_set(replica->env, &replica->appends_tick, APPEND_TICK_MS);
    }
}

static void replica_append_write(struct replica_append *append)
{
    struct replica *replica = append->replica;
    enum err err = replica_append_check(append);

    /* This is not an error of the disk, so the leader does not resign. */
    if (err == ERR_NONE && replica_losses_refuse_append(replica)) {
        err = ERR_FULL;
    }
    if (err != ERR_NONE) {
        replica_append_finish(append, err);
        return;
    }
    replica_append_set_deadline(append);
    append->log_append =
        (struct log_append){.batch = append->batch,
                            .bytes = append->bytes,
                            .client = append->client,
                            .leader_epoch = replica->core.leader_epoch,
                            .from_client = true,
                            .is_in_order = append->is_in_order,
                            .done = replica_append_written};
    log_append(replica->log, &append->log_append);
}

/* About one step of log_mirror(). */
#define MIRRORED_STEP_BYTES (UINT32_C(1) << 20)

/* Writes a slice of a mirror's batches. Other work of the loop runs between the
 * slices, so each one is checked anew. The log is pinned meanwhile. */
static void replica_append_mirrored(struct env_task *task)
{
    struct replica_append *append =
        container_of(task, struct replica_append, task);
    struct replica *replica = append->replica;
    enum err err = replica_append_check(append);
    struct log_slice slice = {0};

    /* This is not an error of the disk, so the leader does not resign. */
    if (!err && append->bytes > 0 &&
        !replica_room_admits(replica,
                             MIN(append->bytes, MIRRORED_STEP_BYTES))) {
        replica_want_room(replica);
        replica_append_finish(append, ERR_FULL);
        log_unpin(replica->log);
        return;
    }
    if (!err && append->bytes > 0) {
        log_sync_for(replica->log, append->client);
        err = log_mirror(replica->log, append->batch, append->bytes,
                         replica->core.leader_epoch, &slice);
        append->batch += slice.bytes;
        append->bytes -= slice.bytes;
        replica_count_in(replica, slice.records, slice.bytes);
        replica_advance(replica);
        replica_want_retention(replica);
    }
    if (!err && append->bytes > 0) {
        env_soon(replica->env, task);
        return;
    }
    if (err) {
        replica_append_refused(append, err);
    } else {
        append->copied_end = log_end_offset(replica->log);
        append->log_append.last_offset = append->copied_end - 1;
        append->waiter.wake = replica_append_woken;
        append->waits = true;
        replica_append_set_deadline(append);
        (void)replica_append_wait(append);
    }
    log_unpin(replica->log);
}

/* A transactional batch at its gate. */
struct replica_append_held {
    struct gate_admission admission;
    struct replica_append *append;
    struct batch_header batch;
};

bool replica_doubts_parts(struct replica *replica, int64_t lane_id,
                          int16_t epoch)
{
    const struct producer_entry *entry =
        producer_state_find(&replica->producers, lane_id);

    return entry != NULL && entry->epoch == epoch && entry->count > 0 &&
           entry->txn_first_offset >= 0 &&
           log_may_lack_marker(replica->log, entry->batches[0].last_offset);
}

/* With KIP-890 each transaction has its own epoch, so a producer that the log
 * does not know must begin with sequence 0. */
static enum err replica_append_check_gate(const struct replica_append *append,
                                          const struct batch_header *batch,
                                          int64_t serial)
{
    struct replica *replica = append->replica;
    enum err err = replica_refusal(replica);

    if (err == ERR_NONE) {
        err = gate_check(replica, batch, serial);
    }
    if (err == ERR_NONE && lane_id_is(batch->producer_id) &&
        replica_doubts_parts(replica, batch->producer_id,
                             batch->producer_epoch)) {
        err = ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    if (err == ERR_NONE && !append->through_guest &&
        append->gate_request != NULL && append->gate_request->may_add &&
        batch->base_sequence != 0 &&
        producer_state_find(&replica->producers, batch->producer_id) == NULL) {
        err = ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    return err;
}

static void replica_append_pass_gate(struct replica_append *append,
                                     const struct batch_header *batch,
                                     int64_t serial)
{
    enum err err = replica_append_check_gate(append, batch, serial);

    if (err != ERR_NONE) {
        replica_append_finish(append, err);
    } else {
        replica_append_write(append);
    }
}

static void replica_append_admitted(struct gate_admission *admission)
{
    struct replica_append_held *held =
        container_of(admission, struct replica_append_held, admission);
    struct replica *replica = admission->replica;

    if (admission->err == ERR_NONE) {
        replica_append_pass_gate(held->append, &held->batch, admission->serial);
    } else {
        /* The producer's next batch must not overtake the retry. With KIP-890,
         * replica_append_check_gate() sees to that. */
        if (err_is_retriable(admission->err) && replica_leads(replica) &&
            !held->append->through_guest && admission->request != NULL &&
            !admission->request->may_add) {
            producer_state_refuse(&replica->producers, &held->batch,
                                  env_stamp_now(replica->env));
        }
        replica_append_finish(held->append, admission->err);
    }
    mem_free(held);
}

static void replica_append_transactional(struct replica_append *append)
{
    struct replica_append_held *held;
    struct batch_header batch;
    enum err err = batch_header_parse(append->batch, append->bytes, &batch);
    bool is_part = append->serial > 0 && lane_id_is(batch.producer_id);

    must(err == ERR_NONE);
    if (!is_part && (append->serial != 0 || append->gate_request == NULL)) {
        replica_append_pass_gate(append, &batch, append->serial);
        return;
    }
    held = MEM_NEW(struct replica_append_held);
    *held = (struct replica_append_held){
        .admission = {.replica = append->replica,
                      .request = is_part ? NULL : append->gate_request,
                      .producer_id = batch.producer_id,
                      .epoch = batch.producer_epoch,
                      .timeout_ms = append->timeout_ms,
                      .serial = append->serial,
                      .done = replica_append_admitted},
        .append = append,
        .batch = batch};
    gate_admit(&held->admission);
}

/* On the owner loop. */
static void replica_append_run(struct call *call)
{
    struct replica_append *append =
        container_of(call, struct replica_append, call);

    append->base_offset = -1;
    append->is_duplicate = false;
    append->waits = false;
    if (append->is_mirrored) {
        append->task =
            (struct env_task){.run = replica_append_mirrored, .may_wait = true};
        log_pin(append->replica->log);
        env_soon(append->replica->env, &append->task);
    } else if ((bytes_get_u16(append->batch + BATCH_ATTRIBUTES_AT) &
                BATCH_TRANSACTIONAL) != 0) {
        replica_append_transactional(append);
    } else {
        replica_append_write(append);
    }
}

static void replica_append_returned(struct call *call)
{
    struct replica_append *append =
        container_of(call, struct replica_append, call);

    append->done(append);
}

void replica_append(struct replica_append *append)
{
    append->call.run = replica_append_run;
    append->call.done = replica_append_returned;
    list_init(&append->node);
    call_start(&append->call, append->replica->loop);
}

bool replica_append_is_written(const struct replica_append *append)
{
    return append->waits;
}
