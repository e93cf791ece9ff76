/* txn_rules_core.c - one function for each kind of request. */
#include "coordinator/txn/txn_rules_core.h"

#include "base/must.h"
#include "wire/commands.h"

static const struct txn_verdict txn_wait = {.action = TXN_WAIT};

static struct txn_verdict txn_verdict_answer(enum err err)
{
    return (struct txn_verdict){.action = TXN_ANSWER, .err = err};
}

struct txn_step txn_rules_step(const struct txn_head *head,
                               enum txn_step_kind kind, enum txn_bump bump)
{
    bool opens = head->state != TXN_ONGOING &&
                 (kind == TXN_STEP_JOIN || kind == TXN_STEP_OFFSETS ||
                  kind == TXN_STEP_DECIDE);

    return (struct txn_step){.kind = kind,
                             .producer = head->producer,
                             .serial = head->serial + opens,
                             .bump = bump};
}

static struct txn_verdict txn_verdict_store(const struct txn_head *head,
                                            enum txn_step_kind kind,
                                            enum txn_bump bump)
{
    return (struct txn_verdict){.action = TXN_STORE,
                                .step = txn_rules_step(head, kind, bump)};
}

/* Whether the client has not heard that its own epoch was raised. */
static bool txn_is_repeat(const struct txn_head *head,
                          const struct txn_request *request)
{
    return head->previous.id >= 0 &&
           txn_producer_eq(head->previous, request->producer);
}

static enum err txn_check_producer(const struct txn_head *head,
                                   const struct txn_request *request)
{
    int64_t id = request->producer.id;

    if (id < 0 || (id != head->producer.id && id != head->previous.id &&
                   id != head->writer.id)) {
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    }
    return txn_producer_eq(head->producer, request->producer)
               ? ERR_NONE
               : ERR_PRODUCER_FENCED;
}

/* Unlike in Kafka, a fenced producer cannot abort its successor's transaction.
 */
static struct txn_verdict txn_judge_init(const struct txn_head *head,
                                         const struct txn_request *request)
{
    enum txn_bump bump = TXN_BUMP_FENCE;
    struct txn_verdict verdict;

    if (txn_is_repeat(head, request)) {
        bump = TXN_BUMP_NONE;
    } else if (head->producer.id >= 0 && request->producer.id >= 0) {
        if (!txn_producer_eq(head->producer, request->producer)) {
            return txn_verdict_answer(ERR_PRODUCER_FENCED);
        }
        bump = TXN_BUMP_RAISE;
    }
    if (txn_state_is_ending(head->state)) {
        return txn_wait;
    }
    if (head->state == TXN_ONGOING) {
        verdict = txn_verdict_store(head, TXN_STEP_DECIDE, bump);
        verdict.action = TXN_STORE_WAIT;
        return verdict;
    }
    verdict = txn_verdict_store(head, TXN_STEP_INIT, bump);
    verdict.step.timeout_ms = request->timeout_ms;
    return verdict;
}

static struct txn_verdict txn_judge_offsets(const struct txn_head *head,
                                            const struct txn_request *request)
{
    if (head->state != TXN_ONGOING && !request->is_v2) {
        return txn_verdict_answer(ERR_INVALID_TXN_STATE);
    }
    if (request->group_err != ERR_NONE || request->offsets->topics_count == 0) {
        return txn_verdict_answer(request->group_err);
    }
    return txn_state_is_ending(head->state)
               ? txn_wait
               : txn_verdict_store(head, TXN_STEP_OFFSETS, TXN_BUMP_NONE);
}

/* A decision is final once it is stored, so a repeated EndTxn need not wait for
 * the markers. */
static struct txn_verdict txn_judge_ended(const struct txn_head *head,
                                          const struct txn_request *request)
{
    bool was_commit =
        head->state == TXN_PREPARE_COMMIT || head->state == TXN_COMPLETE_COMMIT;

    return txn_verdict_answer(head->state != TXN_EMPTY &&
                                      was_commit == request->is_commit
                                  ? ERR_NONE
                                  : ERR_INVALID_TXN_STATE);
}

/* A client of KIP-890 has not heard of its new epoch. If it commits what is
 * aborted, the abort was the coordinator's. Kafka Streams recovers from being
 * fenced, but not from INVALID_TXN_STATE (KAFKA-20785). */
static struct txn_verdict txn_judge_repeat(const struct txn_head *head,
                                           const struct txn_request *request)
{
    struct txn_verdict verdict = txn_judge_ended(head, request);

    return verdict.err != ERR_NONE && request->is_commit
               ? txn_verdict_answer(ERR_PRODUCER_FENCED)
               : verdict;
}

static struct txn_verdict txn_judge_end(const struct txn_head *head,
                                        const struct txn_request *request)
{
    struct txn_verdict verdict;

    if (head->state != TXN_ONGOING) {
        if (!request->is_v2) {
            return txn_judge_ended(head, request);
        }
        /* A client of KIP-890 aborts when it cannot know whether its
         * transaction has opened; the new epoch stops its late batches. */
        if (request->is_commit) {
            return txn_verdict_answer(ERR_INVALID_TXN_STATE);
        }
        if (txn_state_is_ending(head->state)) {
            return txn_wait;
        }
    }
    verdict = txn_verdict_store(
        head, TXN_STEP_DECIDE, request->is_v2 ? TXN_BUMP_RAISE : TXN_BUMP_NONE);
    verdict.step.is_commit = request->is_commit;
    return verdict;
}

static struct txn_verdict txn_judge_abort(const struct txn_head *head,
                                          int64_t serial)
{
    if (head->producer.id < 0) {
        return txn_verdict_answer(ERR_TRANSACTIONAL_ID_NOT_FOUND);
    }
    return head->state == TXN_ONGOING && (serial == 0 || serial == head->serial)
               ? txn_verdict_store(head, TXN_STEP_DECIDE, TXN_BUMP_RAISE)
               : txn_verdict_answer(ERR_INVALID_TXN_STATE);
}

/* The request comes from the id's current producer. */
static struct txn_verdict txn_judge_current(const struct txn_head *head,
                                            const struct txn_request *request)
{
    bool is_open = head->state == TXN_ONGOING;

    switch (request->kind) {
    case TXN_ADD:
        return txn_state_is_ending(head->state)
                   ? txn_wait
                   : txn_verdict_store(head, TXN_STEP_JOIN, TXN_BUMP_NONE);
    case TXN_VERIFY:
        return txn_verdict_answer(is_open ? ERR_NONE : ERR_INVALID_TXN_STATE);
    case TXN_ADD_HOME:
        return is_open && head->serial == request->serial
                   ? txn_verdict_store(head, TXN_STEP_JOIN, TXN_BUMP_NONE)
                   : txn_verdict_answer(ERR_INVALID_TXN_STATE);
    case TXN_OFFSETS:
        return txn_judge_offsets(head, request);
    case TXN_END:
        return txn_judge_end(head, request);
    case TXN_INIT:
    case TXN_ABORT:
        break;
    }
    must_not_reach();
}

struct txn_verdict txn_rules_judge(const struct txn_head *head,
                                   const struct txn_request *request)
{
    enum err err;

    if (request->kind == TXN_INIT) {
        return txn_judge_init(head, request);
    }
    if (request->kind == TXN_ABORT) {
        return txn_judge_abort(head, request->serial);
    }
    if (request->kind == TXN_END && request->is_v2 &&
        head->state != TXN_EMPTY && txn_is_repeat(head, request)) {
        return txn_judge_repeat(head, request);
    }
    err = txn_check_producer(head, request);
    return err != ERR_NONE ? txn_verdict_answer(err)
                           : txn_judge_current(head, request);
}
