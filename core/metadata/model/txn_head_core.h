/* txn_head_core.h - the numbers of one transactional id, and the steps that
 * change them.
 *
 *   from                 step            to
 *   Empty, Complete...   init            Empty
 *   Empty, Complete...   join, offsets   Ongoing
 *   Ongoing              decide          PrepareCommit, PrepareAbort
 *   Prepare...           complete        CompleteCommit, CompleteAbort
 *
 * A decision about a transaction without partitions is complete at once.
 * Pure; any thread.
 *
 * Source: KIP-98, KIP-360 (a producer raises its own epoch), KIP-890. */
#ifndef TXNMETA_TXN_HEAD_CORE_H
#define TXNMETA_TXN_HEAD_CORE_H

#include "base/str.h"

/* The last epoch that a producer gets; its markers may need one more. */
enum { TXN_EPOCH_MAX = INT16_MAX - 1 };

/* Kafka's states and numbers. */
enum txn_state {
    TXN_EMPTY,
    TXN_ONGOING,
    TXN_PREPARE_COMMIT,
    TXN_PREPARE_ABORT,
    TXN_COMPLETE_COMMIT,
    TXN_COMPLETE_ABORT,
    TXN_STATES,
};

/* "PrepareCommit" */
const char *txn_state_name(enum txn_state state);
/* TXN_STATES: no state has this name. */
enum txn_state txn_state_of(struct str name);

/* Decided, and its markers may still be missing. */
static inline bool txn_state_is_ending(enum txn_state state)
{
    return state == TXN_PREPARE_COMMIT || state == TXN_PREPARE_ABORT;
}

/* Open or ending. */
static inline bool txn_state_is_active(enum txn_state state)
{
    return state == TXN_ONGOING || txn_state_is_ending(state);
}

struct txn_producer {
    int64_t id; /* -1: none */
    int16_t epoch;
};

#define TXN_NO_PRODUCER ((struct txn_producer){.id = -1, .epoch = -1})

/* Whether both the ids and the epochs are equal. */
static inline bool txn_producer_eq(struct txn_producer a, struct txn_producer b)
{
    return a.id == b.id && a.epoch == b.epoch;
}

struct txn_head {
    struct txn_producer producer; /* that the client must use from now on */
    /* What the same client used before its epoch was raised; it may repeat its
     * request with that. None after another client has taken the id over. */
    struct txn_producer previous;
    /* Of the records of transaction `serial`. While that is open, the same as
     * `producer`. */
    struct txn_producer writer;
    int64_t serial; /* of the current or last transaction; the first is 1 */
    int64_t started_at_ms; /* the same; -1: there was none */
    int64_t updated_at_ms;
    int32_t timeout_ms;
    enum txn_state state;
    /* `producer` has aborted a transaction, so a batch that it gave up may
     * still arrive with this epoch. */
    bool has_aborted;
};

/* The head of an id that does not exist. */
struct txn_head txn_head_none(void);

/* The epoch of the markers of an ending transaction. */
static inline int16_t txn_head_marker_epoch(const struct txn_head *head)
{
    return (int16_t)(head->writer.epoch +
                     !txn_producer_eq(head->writer, head->producer));
}

/* These numbers are stored. */
enum txn_step_kind {
    TXN_STEP_INIT = 1,
    TXN_STEP_JOIN = 2,
    TXN_STEP_OFFSETS = 3,
    TXN_STEP_DECIDE = 4,
    TXN_STEP_COMPLETE = 5,
    TXN_STEP_FORGET = 6,
};

/* Whether the step only ends something, so that a full disk must take it. */
static inline bool txn_step_is_vital(enum txn_step_kind kind)
{
    return kind >= TXN_STEP_DECIDE;
}

/* What init and decide do to the epoch. These numbers are stored too. */
enum txn_bump {
    TXN_BUMP_NONE = 0,
    TXN_BUMP_RAISE = 1, /* the same client may go on with the next epoch */
    TXN_BUMP_FENCE = 2, /* the client has been replaced */
};

/* The part of a step that concerns the head. */
struct txn_step {
    enum txn_step_kind kind;
    struct txn_producer producer; /* that the head must have */
    /* That the head must have; one more for a step that opens a transaction. */
    int64_t serial;
    enum txn_bump bump;
    bool is_commit;     /* decide */
    int32_t timeout_ms; /* init */
    int64_t at_ms;
};

/* Whether the step was made for a head with this epoch, serial and state. */
bool txn_head_accepts(const struct txn_head *head, const struct txn_step *step);
/* Whether the step takes a new producer id: the first, or after the last epoch.
 */
bool txn_head_needs_producer_id(const struct txn_head *head,
                                const struct txn_step *step);
/* Applies an accepted step. A decision always leads to a Prepare state.
 * new_producer_id: used only if the step needs one. */
void txn_head_apply(struct txn_head *head, const struct txn_step *step,
                    int64_t new_producer_id);

#endif
