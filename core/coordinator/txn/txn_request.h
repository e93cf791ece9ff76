/* txn_request.h - one request to the transaction coordinator, and its answer.
 *
 * Errors of all kinds: ERR_NOT_COORDINATOR (also: the outcome is unknown),
 * ERR_COORDINATOR_NOT_AVAILABLE (a full disk, or too much memory),
 * ERR_CONCURRENT_TRANSACTIONS (held for too long). Of all but TXN_INIT and
 * TXN_ABORT: ERR_INVALID_PRODUCER_ID_MAPPING. Of all but TXN_ABORT:
 * ERR_PRODUCER_FENCED, which the caller turns into ERR_INVALID_PRODUCER_EPOCH
 * where Kafka does. */
#ifndef TXN_TXN_REQUEST_H
#define TXN_TXN_REQUEST_H

#include "base/err.h"
#include "metadata/model/transactions_core.h"

struct command_commit_offsets_commit;

enum txn_kind {
    /* InitProducerId. producer: TXN_NO_PRODUCER, or what the client has.
     * Errors: ERR_INVALID_REQUEST (the id is empty or too long),
     * ERR_INVALID_TRANSACTION_TIMEOUT, ERR_POLICY_VIOLATION (too many ids). */
    TXN_INIT,
    /* AddPartitionsToTxn, AddOffsetsToTxn (no partitions), and a leader's Join
     * for Produce 12+. Opens a transaction if none is open. The caller has
     * checked that the partitions exist. Errors: ERR_POLICY_VIOLATION. */
    TXN_ADD,
    /* A leader's Join for an older Produce. Errors: ERR_INVALID_TXN_STATE. */
    TXN_VERIFY,
    /* A home's Join: adds partitions only to the open transaction `serial`.
     * Errors: ERR_INVALID_TXN_STATE, ERR_POLICY_VIOLATION. */
    TXN_ADD_HOME,
    /* TxnOffsetCommit. Errors: ERR_INVALID_TXN_STATE,
     * ERR_INVALID_COMMIT_OFFSET_SIZE, those of committed_hold(). */
    TXN_OFFSETS,
    /* EndTxn. Errors: ERR_INVALID_TXN_STATE. */
    TXN_END,
    /* An operator aborts the open transaction, as its timeout would.
     * Errors: ERR_TRANSACTIONAL_ID_NOT_FOUND, ERR_INVALID_TXN_STATE (none is
     * open). */
    TXN_ABORT,
};

struct txn_request {
    enum txn_kind kind;
    /* Null, for a leader's Join only: it is found by the producer id. */
    struct str id;
    struct txn_producer producer;
    /* conn_id(), for the connection rule; 0 for a leader's Join, and for a
     * client that gave no software name. */
    uint64_t connection;
    /* TxnOffsetCommit 5+ opens a transaction; EndTxn 5+ raises the epoch. Also
     * set in the Join for Produce 12+. */
    bool is_v2;
    bool is_commit;     /* TXN_END */
    int32_t timeout_ms; /* TXN_INIT */
    int64_t serial;     /* TXN_ADD_HOME; TXN_ABORT: only this one, unless 0 */
    const struct txn_partition *partitions;
    int32_t partitions_count;
    /* TXN_OFFSETS; txn_ask() sets both. group_err is the answer if the producer
     * passes its own checks. */
    const struct command_commit_offsets_commit *offsets;
    enum err group_err;

    enum err err;              /* out: Kafka's codes only */
    struct txn_producer given; /* out: to go on with; none after an error */
    /* Out: the metadata at this index has the request's effect. */
    uint64_t index;

    struct list node; /* private from here on */
    int64_t held_until_ms;
};

#endif
