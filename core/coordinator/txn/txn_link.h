/* txn_link.h - the two calls between the transaction coordinator and the
 * leaders of partitions, over the mesh or within one broker.
 *
 * Join: a leader holds a batch that has no open gate
 * (cluster/replica/gate_core.h). The coordinator replies with an error or a log
 * index. The leader applies the metadata up to that index, and looks at its
 * gates again.
 *
 * Ended: the coordinator asks whether the markers of a decided transaction are
 * below the high watermark. The call changes nothing.
 *
 * Every broker has this object. Control loop. */
#ifndef TXN_LINK_TXN_LINK_H
#define TXN_LINK_TXN_LINK_H

#include "cluster/replica/gate.h"
#include "cluster/replica/replica_manager.h"

struct txn_link;
struct txn_link_round;

/* Leaders can call Join from now on, and answer Ended. make_room, which may be
 * NULL, is called when markers wait for a full disk. */
struct txn_link *txn_link_open(struct controller *controller,
                               struct replica_manager *manager,
                               void (*make_room)(void *arg), void *arg);
/* Before controller_close(). Fails the Joins of this broker's partitions, and
 * takes no more calls. txn_link_reply() and txn_link_cancel() stay valid. */
void txn_link_stop(struct txn_link *link);
/* After the loops have ended. NULL is accepted. */
void txn_link_free(struct txn_link *link);

/* --- Join --- */

/* The numbers travel between brokers. */
enum txn_link_join_kind {
    /* Produce below version 12. Check the id, the producer id and the epoch,
     * and write nothing. The leader refuses the partitions that have no gate at
     * the reply's index, so they are not listed. */
    TXN_LINK_VERIFY,
    /* Produce 12+. Adds the partitions, and opens a transaction if none is
     * open. Held while the previous one ends. */
    TXN_LINK_ADD,
    /* The home of a part. Has no transactional id: find it by the producer id.
     * Adds the partitions only to the open transaction with this serial. */
    TXN_LINK_PART,
};

/* A Join, as the coordinator sees it. It lives until txn_link_reply(). */
struct txn_link_join {
    enum txn_link_join_kind kind;
    struct str transactional_id; /* null for TXN_LINK_PART */
    int64_t producer_id;         /* the client's */
    int16_t epoch;
    int64_t serial; /* of TXN_LINK_PART */
    /* May repeat a partition, or name one that was deleted: skip those. */
    const struct txn_partition *partitions;
    int32_t partitions_count;
    struct arena *arena; /* for the coordinator, until the reply */
};

/* Sets the coordinator's function. txn_link_reply() is due once for each call,
 * at once or later. Without a function, Joins get ERR_NOT_COORDINATOR. */
void txn_link_serve(struct txn_link *link,
                    void (*join)(void *arg, struct txn_link_join *join),
                    void *arg);
/* With ERR_NONE, this node must have applied the join: the reply has the index
 * of its state. The producer gets ERR_INVALID_PRODUCER_ID_MAPPING,
 * ERR_INVALID_TXN_STATE and ERR_INVALID_PRODUCER_EPOCH as they are, and the
 * last also for ERR_PRODUCER_FENCED. ERR_POLICY_VIOLATION stays too. Other
 * errors, such as ERR_NOT_COORDINATOR and ERR_CONCURRENT_TRANSACTIONS, become
 * ERR_NOT_ENOUGH_REPLICAS if they are retriable, and else
 * ERR_INVALID_TXN_STATE. */
void txn_link_reply(struct txn_link_join *join, enum err err);

/* --- Ended --- */

/* One round of Ended calls: one to each leader of these partitions. Caller's
 * memory, in use until done or txn_link_cancel(). */
struct txn_link_ended {
    int64_t producer_id; /* under which the transaction has joined */
    int64_t serial;
    const struct txn_partition *partitions; /* copied */
    int32_t partitions_count;
    /* Later, when all leaders have answered or failed. */
    void (*done)(struct txn_link_ended *ended);
    /* Out, borrowed during done: the partitions that are not confirmed. Ask for
     * them again after a pause. A deleted partition counts as confirmed. */
    const struct txn_partition *left;
    int32_t left_count;

    struct txn_link_round *round; /* private; NULL: none is under way */
};

/* Call it once this node has applied the decision. A leader answers as soon as
 * its markers are committed; a round takes about 3 s at most. */
void txn_link_ended(struct txn_link *link, struct txn_link_ended *ended);
/* done is not called. A round that has ended, or a zero one, is accepted. */
void txn_link_cancel(struct txn_link_ended *ended);

#endif
