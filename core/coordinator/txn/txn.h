/* txn.h - the transaction coordinator of this node.
 *
 * The controller coordinates all transactional ids. The rules are in
 * txn_core.h; the stored facts in metadata/model/. All state lives on the
 * control loop. A handler asks from any loop, and is answered there. */
#ifndef TXN_TXN_H
#define TXN_TXN_H

#include "coordinator/group/committed.h"
#include "coordinator/txn/txn_core.h"

struct txn;
struct txn_link;

/* Control loop only. */
struct txn_counts txn_counts(const struct txn *txn);

/* Caller's memory, in use until done. Everything is borrowed until then. */
struct txn_ask {
    struct txn *txn;
    struct txn_request request; /* and the answer */
    /* TXN_OFFSETS: filled in as committed_hold() needs it. After ERR_NONE, each
     * of its partitions has its own error. */
    struct committed_commit *commit;
    void (*done)(struct txn_ask *ask); /* once, on the loop that asked */

    struct call call; /* private from here on */
    struct controller_barrier barrier;
    int32_t term;
};

/* Any loop. The answer may take 2 s, plus the time to store a command. Callers
 * refuse transactional ids below feature level 8 themselves. */
void txn_ask(struct txn_ask *ask);

/* Reads the transactions, for ListTransactions, DescribeTransactions and
 * operators. Caller's memory, in use until done. */
struct txn_read {
    struct txn *txn;
    /* On the control loop, and only if this node is the coordinator; copies
     * what the caller needs from state->transactions and state->topics. */
    void (*read)(struct txn_read *read, const struct state *state);
    void (*done)(struct txn_read *read); /* once, on the loop that asked */
    enum err err;                        /* out: ERR_NOT_COORDINATOR */

    struct call call; /* private from here on */
    struct controller_barrier barrier;
};

/* Any loop. */
void txn_read(struct txn_read *read);

struct txn_options {
    struct controller *controller;
    struct coordinator *coordinator;
    struct txn_link *link;
    struct txn_limits limits;
};

/* Control loop, once the node is ready, after coordinator_open(). */
struct txn *txn_open(const struct txn_options *options);
/* Control loop, before the connections are closed: held requests are answered
 * with ERR_NOT_COORDINATOR, as are later ones. Twice is once. */
void txn_stop(struct txn *txn);
/* Control loop, when no request can come any more, and before
 * coordinator_close(): waits for steps under way. */
void txn_close(struct txn *txn, void (*done)(void *arg), void *arg);

#endif
