/* delivery.h - one attempt to append a lane's batch to a partition, on this
 * broker or on another one.
 *
 * A delivery names the leader and its epoch, and no other leader takes it. It
 * succeeds when the batch is below the partition's high watermark. Deliveries
 * from one loop to one partition arrive in order if they have the same `via`
 * and `wait`.
 *
 * A delivery without a batch is a probe: it takes the same way, and asks for
 * the last committed batch of a producer.
 *
 * Any loop; callbacks run on the loop that started the delivery. */
#ifndef ROUTE_DELIVERY_H
#define ROUTE_DELIVERY_H

#include "plugin/route/bundle.h"
#include "plugin/route/linger_core.h"
#include "plugin/route/route.h"

struct delivery_target {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader;
    int32_t leader_epoch;
    int32_t via; /* the leader, or a broker that passes the batch on to it */
};

/* What a batch may wait for, so that it shares a write or a sync with others
 * (linger_core.h). */
enum delivery_wait {
    DELIVERY_AT_ONCE,
    DELIVERY_WITH_PARTS,
    DELIVERY_WITH_RECEIPTS,
};

/* Caller's memory, in use until done. */
struct delivery {
    struct delivery_target to;
    struct str batch; /* borrowed; offsets are written into it. May be null */
    int64_t serial;   /* of a transactional batch; otherwise 0 */
    int64_t producer_id;     /* of a probe */
    enum delivery_wait wait; /* only on the leader's broker */
    /* The batch is in the log; done follows. May be NULL, and must be unless
     * the partition belongs to this loop. */
    void (*written)(struct delivery *delivery);
    void (*done)(struct delivery *delivery);
    /* Out: of replica_append(), replica_last_sequence() or mesh_call(). */
    enum err err;
    int64_t base_offset;          /* out, if the leader is this broker */
    struct replica_sequence last; /* out, of a probe */

    bool is_remote; /* private from here on */
    bool is_bundled;
    bool is_lingering;
    struct linger *linger; /* that counts it; may be NULL */
    struct list node;      /* while it lingers */
    struct call call;
    union {
        struct replica_append append;
        struct mesh_call remote;
        struct bundle_part bundled;
    };
};

/* The leader, or the controller while the link to the leader is down: two
 * brokers that reach the controller but not each other both stay leaders.
 * leader: -1 is accepted. */
int32_t delivery_choose_via(const struct route *route, int32_t leader);
/* Calls done once, perhaps at once. */
void delivery_start(const struct route *route, struct delivery *delivery);
/* Stops waiting for another broker, which may still store the batch, and calls
 * done with an error. A delivery on this broker goes on. */
void delivery_cancel(struct delivery *delivery);
/* Whether the batch waits for others, and is not on its way to the log yet. */
bool delivery_is_lingering(const struct delivery *delivery);
/* Ends the wait of this loop's lingering batches. The owner of such a batch
 * calls it when it closes, so that none outlives the replicas. */
void delivery_release(const struct route *route);
/* A plugin thread has taken (1) or finished (-1) a batch of this loop. Receipts
 * wait for the receipts of such batches. */
void delivery_expect_receipts(const struct route *route, int32_t change);
/* Whether an append that failed with err may be in the log all the same. */
bool delivery_is_uncertain(enum err err);
/* The state of one loop. mem_free() frees it. */
struct delivery_loop *delivery_loop_new(const struct route *route);
/* Control loop. Accepts deliveries of other brokers until the mesh stops. */
void delivery_listen(struct route *route);

/* --- private to delivery*.c --- */

/* The kinds of calls on a PARTS link beside BUNDLE_KIND and DRAIN_KIND, and the
 * version of their bodies. */
enum { DELIVERY_PART = 0, DELIVERY_PROBE = 1 };
enum { DELIVERY_VERSION = 0 };

#endif
