/* gate.h - transactional batches on their way into a partition, and the markers
 * that end them. gate_core.h has the rules.
 *
 * replica_append() passes the gate by itself. Only a lane needs gate_admit():
 * it notes the serial before its plugins run, and gives it to its appends. */
#ifndef REPLICA_GATE_H
#define REPLICA_GATE_H

#include "cluster/replica/gate_core.h"
#include "cluster/replica/replicas.h"
#include "metadata/model/transactions_core.h"

/* The transactional batches of one Produce request, which share one Join. It
 * does not change once a batch has it, and any loop may hold a reference. */
struct gate_request {
    _Atomic uint32_t refs;
    struct str transactional_id;
    uint64_t owner; /* as in struct gate_txn */
    bool may_add;   /* Produce 12+. Otherwise the Join only verifies */
    int32_t partitions_count;
    struct txn_partition partitions[];
};

/* With one reference, and room for so many partitions. The id is copied. */
struct gate_request *gate_request_new(struct str transactional_id, bool may_add,
                                      uint32_t partitions_max);
/* Both accept NULL. */
struct gate_request *gate_request_ref(struct gate_request *request);
void gate_request_unref(struct gate_request *request);

/* A client's batch at the gate. Caller's memory, in use until done. */
struct gate_admission {
    struct replica *replica;
    struct gate_request *request; /* borrowed; NULL only for a part */
    int64_t producer_id;
    int16_t epoch;
    int32_t timeout_ms;
    /* In: 0, unless it is a part. Out: the serial of the open gate. */
    int64_t serial;
    /* Owner loop, perhaps inside gate_admit(). The admissions of one client
     * succeed in the order of their calls. */
    void (*done)(struct gate_admission *admission);
    enum err err; /* out */

    struct gate_batch batch; /* private */
};

/* Owner loop. Waits for an open gate, and calls Join if there is none.
 * Errors (in admission->err). Final: ERR_INVALID_TXN_STATE,
 * ERR_INVALID_PRODUCER_EPOCH, ERR_INVALID_PRODUCER_ID_MAPPING,
 * ERR_POLICY_VIOLATION (too many partitions). Retriable:
 * ERR_NOT_ENOUGH_REPLICAS, and the error of appends when the leader epoch ends.
 * After a retriable error, the client's next batch may arrive before the retry,
 * and must not overtake it. */
void gate_admit(struct gate_admission *admission);

/* Owner loop. The serial of the client's open gate; 0: it has none. A leader
 * has its gates from the turn in which it begins to lead. To hear that a gate
 * closes, see struct replica_guest. */
int64_t gate_open_serial(const struct replica *replica, int64_t client_id);

/* --- for the control loop's mail; owner loop --- */

/* Each is ignored unless the replica leads in this epoch. */
void gate_change(struct replica *replica, int32_t leader_epoch,
                 const struct gate_txn *txn);
void gate_load(struct replica *replica, int32_t leader_epoch,
               const struct gate_txn *txns, uint32_t count);

/* A held batch needs a Join. It goes from the replica's loop to the joiner on
 * the control loop, and back. */
struct gate_join {
    struct gate_request *request; /* NULL: the batch is a part */
    struct txn_partition partition;
    int32_t leader_epoch;
    int64_t producer_id; /* the client's */
    int16_t epoch;
    int64_t serial;   /* of a part */
    struct list node; /* the joiner's */

    struct gate_joiner *joiner; /* private from here on */
    struct loop *home;
    struct mail mail;
    uint64_t ticket;
    enum err err;
};

/* Where the replicas of a node send their joins. */
struct gate_joiner {
    struct loop *loop; /* the control loop */
    const struct replicas *replicas;
    /* Control loop. gate_join_end() is due once. NULL: the broker stops. */
    void (*join)(void *arg, struct gate_join *join);
    void *arg;
};

/* Control loop. Sends the result back, and frees the join. err ERR_NONE: this
 * broker has applied the reply's index, and still leads in that epoch. */
void gate_join_end(struct gate_join *join, enum err err);

/* An Ended call for one partition. Caller's memory, in use until done. */
struct gate_ending {
    struct replica *replica;
    int64_t producer_id;
    int64_t serial;
    int32_t timeout_ms;
    void (*done)(struct gate_ending *ending); /* perhaps inside the call */
    enum err err;                             /* out */

    struct gate_question question; /* private */
};

/* Owner loop. Ends when the transaction's markers are below the high watermark.
 * Errors (in ending->err): those of gates_ask(), and ERR_FULL. */
void gate_await_markers(struct gate_ending *ending);

#endif
