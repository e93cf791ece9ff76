/* gate_core.h - which transactional batches a leader may append, and when it
 * writes markers.
 *
 * The metadata says which transactions have joined a partition. For each of
 * them the leader has a gate: the client's producer id, its epoch and the
 * transaction's serial. A gate is open, or has ended with a commit or an abort.
 *
 * 1. A batch is admitted only through an open gate.
 * 2. Without one it is held, with the later batches of its client, and a Join
 *    goes to the controller. When this broker has applied the reply's index,
 *    the batch is admitted or refused for good.
 * 3. When a gate ends, its markers are written. A failed write is repeated.
 * 4. An Ended call is confirmed when they are below the high watermark.
 *
 * Gates last for one leader epoch. A new leader loads them, and follows the
 * same rules.
 *
 * Events queue effects; the caller takes them with gates_next_effect(), and may
 * report further events meanwhile. Pure. */
#ifndef REPLICA_GATE_CORE_H
#define REPLICA_GATE_CORE_H

#include "base/err.h"
#include "base/list.h"
#include "base/map.h"

enum { GATES_HELD_MAX = 4096 }; /* batches, in one partition */

enum gate_state {
    GATE_NONE, /* the transaction is complete */
    GATE_OPEN,
    GATE_COMMIT,
    GATE_ABORT,
};

/* A transaction, as the metadata has it for a partition that it has joined. */
struct gate_txn {
    int64_t producer_id; /* the client's */
    int64_t serial;      /* from 1 on; 0: an orphan */
    uint64_t owner;      /* a hash of the transactional id */
    int16_t epoch; /* open: that of its batches; ended: that of its markers */
    enum gate_state state;
};

struct transaction;
struct txn_change;

/* The gate of an active transaction, and the gate after one of its steps. */
struct gate_txn gate_txn_of(const struct transaction *txn);
struct gate_txn gate_txn_of_change(const struct txn_change *change);

/* A batch that wants to pass. Caller's memory, in use until GATE_ANSWER. */
struct gate_batch {
    int64_t producer_id; /* the client's, also for a part */
    int16_t epoch;
    /* Of a part: the only transaction that it may enter. Of a client's batch:
     * 0, and after its admission the serial of the gate. */
    int64_t serial;
    uint64_t owner; /* of a client's batch; as in struct gate_txn */
    int64_t deadline_ms;
    struct list node; /* private */
};

/* An Ended call for this partition. Caller's memory, in use until
 * GATE_CONFIRM. */
struct gate_question {
    int64_t producer_id;
    int64_t serial;
    int64_t deadline_ms;
    struct list node; /* private */
};

enum gate_effect_kind {
    GATE_ANSWER, /* batch, err: it is admitted, or refused */
    /* batch, ticket: call Join for it, and report gates_joined(). */
    GATE_JOIN,
    GATE_CLOSED, /* txn: its gate was open, and is not any more */
    /* txn, ticket: write one marker for each open producer id of this client,
     * or one under the client's id if none is open. Report gates_marked(). */
    GATE_MARK,
    GATE_CONFIRM, /* question, err */
};

struct gate_effect {
    enum gate_effect_kind kind;
    enum err err;
    struct gate_batch *batch;
    struct gate_question *question;
    struct gate_txn txn;
    uint64_t ticket;
};

/* The gates of one partition. All fields are private. */
struct gates {
    struct map by_client;
    struct list busy;    /* gates that a tick has to look at */
    struct list written; /* gates whose markers await the high watermark */
    uint32_t held_count;
    uint64_t tickets;
    int64_t high_watermark;
    struct gate_effect *effects;
    uint32_t effects_first;
    uint32_t effects_count;
    uint32_t effects_capacity;
};

void gates_init(struct gates *gates);
/* After gates_end(), once its effects are taken. */
void gates_fini(struct gates *gates);
/* False: there is none. */
bool gates_next_effect(struct gates *gates, struct gate_effect *out);

/* --- events --- */

/* The metadata has changed a transaction. Repeats are accepted. */
void gates_change(struct gates *gates, const struct gate_txn *txn);
/* These are all transactions that have joined: for a new leader, or after a
 * snapshot. */
void gates_load(struct gates *gates, const struct gate_txn *txns,
                uint32_t count);
/* After the load, a new leader reports each open transaction of its log. True:
 * the client has no gate, so the transaction is aborted. */
bool gates_abort_orphan(struct gates *gates, int64_t client_id, int16_t epoch);
/* The leader epoch has ended. Held batches and questions get err, and all gates
 * are forgotten without GATE_CLOSED. The object can be loaded again. */
void gates_end(struct gates *gates, enum err err);

/* Errors (in GATE_ANSWER): those of gates_check(), gates_joined() and
 * gates_end(); ERR_INVALID_PRODUCER_ID_MAPPING (another owner);
 * ERR_NOT_ENOUGH_REPLICAS (the deadline has passed, or too many are held).
 * After a retriable error, the client's other held batches get it too. */
void gates_arrive(struct gates *gates, struct gate_batch *batch);
/* A Join has ended. err ERR_NONE: all changes up to its index were reported. */
void gates_joined(struct gates *gates, int64_t client_id, uint64_t ticket,
                  enum err err);

/* The write of GATE_MARK has ended. end_offset: behind the last marker; -1: it
 * has failed, and the next tick repeats it. */
void gates_marked(struct gates *gates, int64_t client_id, uint64_t ticket,
                  int64_t end_offset);
void gates_advance(struct gates *gates, int64_t high_watermark);
/* The decision must have been reported. Errors (in GATE_CONFIRM): that of
 * gates_end(), ERR_REQUEST_TIMED_OUT, ERR_INVALID_TXN_STATE (no gate of this
 * serial has ended). */
void gates_ask(struct gates *gates, struct gate_question *question);
/* Due about once a second while gates_need_tick(). */
void gates_tick(struct gates *gates, int64_t now_ms);

/* --- questions --- */

bool gates_need_tick(const struct gates *gates);
/* The serial of the client's open gate; 0: it has none. */
int64_t gates_open_serial(const struct gates *gates, int64_t client_id);
/* For the turn that appends: whether the gate that admitted a batch is still
 * open. Errors: ERR_INVALID_PRODUCER_EPOCH, ERR_INVALID_TXN_STATE. */
MUST_USE enum err gates_check(const struct gates *gates, int64_t client_id,
                              int16_t epoch, int64_t serial);

#endif
