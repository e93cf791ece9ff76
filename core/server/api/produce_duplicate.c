/* produce_duplicate.c - whether a transactional batch with known sequences is
 * really a retry.
 *
 * After an abort, an old client keeps its epoch, and may use the sequences of
 * batches that it gave up for other records. A success would lose those
 * records, in two cases:
 *
 * 1. This broker was replaced as the leader, and still has the gate of the
 *    aborted transaction. So a majority must confirm the leader epoch. That
 *    proves the gate too: the next transaction opens only when the leader has
 *    closed the gate of the last one.
 * 2. The batch that was given up has arrived late, and is stored in the next
 *    transaction. So after an abort, a retry must have the same records as the
 *    stored batch. Otherwise the client aborts again, which hides both. */
#include "server/api/produce_private.h"

#include "base/mem.h"
#include "storage/log/log_job.h"

/* In the request's arena. */
struct produce_duplicate {
    struct controller_barrier barrier;
    struct call call;
    struct log_job job;
    bool is_stored; /* the result of the job */
    struct produce_part *part;
    enum err err;
    void (*done)(struct produce_part *part, enum err err);
};

/* Finds out whether the log has the batch's records at its offset. */
static void produce_duplicate_compare(struct log_job *job)
{
    struct produce_duplicate *duplicate =
        container_of(job, struct produce_duplicate, job);
    const struct produce_part *part = duplicate->part;
    size_t bytes = (size_t)part->checked.header.bytes;
    struct log_range range;
    void *stored;

    if (part->append.base_offset < 0 ||
        log_read(job->log, part->append.base_offset, 1, true, &range) !=
            ERR_NONE) {
        return;
    }
    stored = mem_alloc(bytes);
    duplicate->is_stored = range.bytes == bytes &&
                           log_range_read(&range, stored, NULL) == ERR_NONE &&
                           batch_records_crc(stored, bytes) ==
                               batch_records_crc(part->checked.batch, bytes);
    mem_free(stored);
    log_range_unpin(&range);
}

/* A lane knows its receipts, and the batches that it has taken itself. */
static bool produce_duplicate_is_known(const struct produce_part *part)
{
    return part->lane != NULL && part->lane->append.is_identical;
}

/* Java takes a new epoch when it gives a batch up. */
static bool produce_duplicate_may_reuse(const struct produce *p)
{
    return !p->gate_request->may_add &&
           conn_mark(p->r->request->conn) != API_CLIENT_JAVA;
}

/* On the control loop. Without an abort, a retry may have other bytes: a client
 * or a serializer may encode it anew. */
static void produce_duplicate_check_aborts(struct call *call)
{
    struct produce_duplicate *duplicate =
        container_of(call, struct produce_duplicate, call);
    const struct produce *p = duplicate->part->produce;
    const struct transaction *txn = transactions_find(
        &controller_state(p->r->api->options.controller)->transactions,
        p->gate_request->transactional_id);

    if (txn != NULL && txn->head.has_aborted) {
        duplicate->err = ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
        duplicate->part->checked.text =
            "an earlier batch has these sequence numbers, and may belong to an "
            "aborted transaction: abort, and send the records again";
    }
    call_return(call);
}

static void produce_duplicate_checked(struct call *call)
{
    const struct produce_duplicate *duplicate =
        container_of(call, struct produce_duplicate, call);

    duplicate->done(duplicate->part, duplicate->err);
}

static void produce_duplicate_compared(struct log_job *job)
{
    struct produce_duplicate *duplicate =
        container_of(job, struct produce_duplicate, job);

    if (duplicate->is_stored) {
        duplicate->done(duplicate->part, duplicate->err);
    } else {
        call_start(&duplicate->call,
                   controller_loop(duplicate->barrier.controller));
    }
}

static void produce_duplicate_confirmed(struct controller_barrier *barrier)
{
    struct produce_duplicate *duplicate =
        container_of(barrier, struct produce_duplicate, barrier);
    struct produce_part *part = duplicate->part;
    const struct lookup_topic named = {.id = part->topic_id, .by_id = true};
    struct lookup_partition found;

    if (barrier->err != ERR_NONE ||
        lookup_partition(part->produce->r, &named, part->in->index, &found) !=
            ERR_NONE ||
        found.partition->leader_epoch != part->leader_epoch) {
        part->checked.text = "the controller has not confirmed that this "
                             "broker is still the leader";
        duplicate->done(part, ERR_NOT_LEADER_OR_FOLLOWER);
    } else if (produce_duplicate_may_reuse(part->produce) &&
               !produce_duplicate_is_known(part)) {
        duplicate->job.log = replica_log(found.replica);
        log_job_submit(&duplicate->job);
    } else {
        duplicate->done(part, duplicate->err);
    }
}

void produce_duplicate_confirm(struct produce_part *part, enum err err,
                               void (*done)(struct produce_part *part,
                                            enum err err))
{
    const struct api_request *r = part->produce->r;
    struct produce_duplicate *duplicate =
        ARENA_NEW(r->arena, struct produce_duplicate);

    *duplicate = (struct produce_duplicate){
        .barrier = {.controller = r->api->options.controller,
                    .is_confirmed = true,
                    .done = produce_duplicate_confirmed},
        .call = {.run = produce_duplicate_check_aborts,
                 .done = produce_duplicate_checked},
        .job = {.run = produce_duplicate_compare,
                .done = produce_duplicate_compared},
        .part = part,
        .err = err,
        .done = done};
    controller_catch_up(&duplicate->barrier);
}
