/* drain.h - before a broker stops, the lanes of the cluster finish their open
 * batches.
 *
 * A change of leaders in the middle of a split batch leaves it half stored. A
 * producer without idempotence then stores that half twice, and so does any
 * producer that gives up while a home is down.
 *
 * 1. The stopping broker's lanes refuse all further batches.
 * 2. It calls the other brokers. Their lanes let new batches wait, and they
 *    send an early reply when they have no open batch.
 * 3. It hands its partitions over when all are done, or after DRAIN_MS.
 * 4. The others reply and go on when their metadata shows the hand-over. */
#ifndef ROUTE_DRAIN_H
#define ROUTE_DRAIN_H

#include "cluster/rpc/mesh.h"

struct controller;

enum { DRAIN_KIND = 3 }; /* of the call, on a PARTS link; it has no body */

/* One for each broker. Zero is valid, once `controller` is set. */
struct drain {
    struct controller *controller;
    _Atomic int64_t open_count; /* of batches in lanes */
    _Atomic int32_t holds;      /* by brokers that stop, this one included */
    _Atomic bool is_stopping;
    int32_t busy_count; /* of peers; the control loop's from here on */
    int64_t deadline_ms;
    struct env_timer timer;
    void (*done)(void *arg);
    void *arg;
};

/* Any loop. Counts a batch that enters a lane. False: it must wait. */
MUST_USE bool drain_enter(struct drain *drain);
/* Any loop. The lane has released such a batch. */
void drain_leave(struct drain *drain);
/* Any loop. Whether this broker stops, so that its lanes refuse batches. */
bool drain_is_stopping(const struct drain *drain);

/* Control loop. Steps 1 to 3; done is called from a timer. */
void drain_start(struct drain *drain, void (*done)(void *arg), void *arg);
/* Any loop. Takes the call of a stopping broker. */
void drain_receive(struct drain *drain, struct mesh_request *request);

#endif
