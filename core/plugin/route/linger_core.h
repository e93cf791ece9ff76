/* linger_core.h - decides how long small parts wait for others, so that the
 * parts for one home share a write.
 *
 * A write and its replication cost several times as much as a small part.
 * Clients keep a fixed number of batches in flight, so about as many parts will
 * come as were recently open at one time. Parts wait until most of these are
 * there, or until none has come for as long as the saved writes would take.
 * With few open parts, none waits.
 *
 * Pure. */
#ifndef ROUTE_LINGER_CORE_H
#define ROUTE_LINGER_CORE_H

#include "base/base.h"

enum {
    /* So many expected parts are worth a pause of 1 ms. In a cluster, a write
     * costs more, and the parts come from several brokers. */
    LINGER_PARTS_PER_MS = 128,
    LINGER_CLUSTER_PARTS_PER_MS = 32,
    LINGER_MS_MAX = 20,
    /* A batch with so many parts is worth a wait of its receipt, and of the
     * part for its own lane. */
    LINGER_PARTS_MANY = 8,
    LINGER_RECEIPT_MS = 2,            /* the longest wait of a receipt */
    LINGER_PART_BYTES_MAX = 16 << 10, /* a larger part is worth a write */
    LINGER_FORGET_MS = 100,           /* of silence: the load has ended */
};

/* Zero is valid. */
struct linger {
    bool is_in_cluster; /* the caller sets it */
    int32_t waiting;
    int32_t open;     /* parts that wait, or are not committed */
    int32_t peak;     /* of open, since the last release */
    int32_t expected; /* follows the peaks: up at once, down slowly */
    int64_t first_ms; /* when the first waiting part came */
    int64_t last_ms;  /* when the last part came */
};

/* A part begins to wait. Returns how long all waiting parts wait from now on
 * if no other comes; 0: release them at the end of the turn. */
int64_t linger_add(struct linger *linger, size_t bytes, int64_t now_ms);
/* All waiting parts go to their logs. */
void linger_release(struct linger *linger);
/* A released part is committed, or has failed. */
void linger_finish(struct linger *linger);

#endif
