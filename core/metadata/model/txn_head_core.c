/* txn_head_core.c - which step fits which state, and what it leaves. */
#include "metadata/model/txn_head_core.h"

static const char *const txn_state_names[TXN_STATES] = {
    "Empty",        "Ongoing",        "PrepareCommit",
    "PrepareAbort", "CompleteCommit", "CompleteAbort"};

const char *txn_state_name(enum txn_state state)
{
    return txn_state_names[state];
}

enum txn_state txn_state_of(struct str name)
{
    enum txn_state state = TXN_EMPTY;

    while (state < TXN_STATES &&
           !str_eq(name, str_of(txn_state_names[state]))) {
        state++;
    }
    return state;
}

struct txn_head txn_head_none(void)
{
    return (struct txn_head){.producer = TXN_NO_PRODUCER,
                             .previous = TXN_NO_PRODUCER,
                             .writer = TXN_NO_PRODUCER,
                             .started_at_ms = -1};
}

bool txn_head_accepts(const struct txn_head *head, const struct txn_step *step)
{
    bool exists = head->producer.id >= 0;
    bool is_idle = !txn_state_is_active(head->state);
    bool is_current = step->serial == head->serial;
    bool continues = head->state == TXN_ONGOING && is_current;
    bool opens = exists && is_idle && head->serial < INT64_MAX &&
                 step->serial == head->serial + 1;

    if (!txn_producer_eq(head->producer, step->producer) ||
        (unsigned)step->bump > TXN_BUMP_FENCE) {
        return false;
    }
    switch (step->kind) {
    case TXN_STEP_INIT:
        return is_idle && is_current && step->timeout_ms > 0;
    case TXN_STEP_JOIN:
    case TXN_STEP_OFFSETS:
        return continues || opens;
    case TXN_STEP_DECIDE: /* KIP-890 may abort without an open transaction */
        return continues || (opens && !step->is_commit);
    case TXN_STEP_COMPLETE:
        return txn_state_is_ending(head->state) && is_current;
    case TXN_STEP_FORGET:
        return exists && is_idle && is_current;
    }
    return false;
}

bool txn_head_needs_producer_id(const struct txn_head *head,
                                const struct txn_step *step)
{
    bool bumps =
        (step->kind == TXN_STEP_INIT || step->kind == TXN_STEP_DECIDE) &&
        step->bump != TXN_BUMP_NONE;

    return head->producer.id < 0 ||
           (bumps && head->producer.epoch >= TXN_EPOCH_MAX);
}

static void txn_head_bump(struct txn_head *head, const struct txn_step *step,
                          int64_t new_producer_id)
{
    if (step->bump != TXN_BUMP_NONE) {
        head->previous =
            step->bump == TXN_BUMP_RAISE ? head->producer : TXN_NO_PRODUCER;
        head->has_aborted = false;
    }
    if (txn_head_needs_producer_id(head, step)) {
        head->producer = (struct txn_producer){.id = new_producer_id};
    } else if (step->bump != TXN_BUMP_NONE) {
        head->producer.epoch++;
    }
}

/* The client has shown that it knows its epoch, so it has nothing to repeat. */
static void txn_head_open(struct txn_head *head, const struct txn_step *step)
{
    if (head->state != TXN_ONGOING) {
        head->state = TXN_ONGOING;
        head->serial = step->serial;
        head->started_at_ms = step->at_ms;
        head->writer = head->producer;
        head->previous = TXN_NO_PRODUCER;
    }
}

void txn_head_apply(struct txn_head *head, const struct txn_step *step,
                    int64_t new_producer_id)
{
    head->updated_at_ms = step->at_ms;
    switch (step->kind) {
    case TXN_STEP_INIT:
        txn_head_bump(head, step, new_producer_id);
        head->state = TXN_EMPTY;
        head->timeout_ms = step->timeout_ms;
        head->started_at_ms = -1;
        break;
    case TXN_STEP_JOIN:
    case TXN_STEP_OFFSETS:
        txn_head_open(head, step);
        break;
    case TXN_STEP_DECIDE:
        txn_head_open(head, step);
        head->has_aborted |= !step->is_commit;
        txn_head_bump(head, step, new_producer_id);
        head->state = step->is_commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
        break;
    case TXN_STEP_COMPLETE:
        head->state = head->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT
                                                        : TXN_COMPLETE_ABORT;
        break;
    case TXN_STEP_FORGET:
        *head = txn_head_none();
        break;
    }
}
