/* linger_core.h - decides how long small parts wait for others, so that the
 * parts for one home share a write.
 *
 * A write and its replication cost several times as much as a small part.
 * Clients keep a fixed number of batches in flight, so about as many parts will
 * come as were recently open at one time. Parts wait until most of these are
 * there, but not longer than the saved writes would take. With few open parts,
 * none waits.
 *
 * Pure. */
#ifndef ROUTE_LINGER_CORE_H
#define ROUTE_LINGER_CORE_H

#include "base/base.h"

enum {
    LINGER_PARTS_PER_MS = 64, /* so many expected parts are worth 1 ms */
    LINGER_MS_MAX = 10,
    LINGER_PART_BYTES_MAX = 16 << 10, /* a larger part is worth a write */
    LINGER_FORGET_MS = 100,           /* of silence: the load has ended */
};

/* Zero is valid. */
struct linger {
    int32_t waiting;
    int32_t open;     /* parts that wait, or are not committed */
    int32_t peak;     /* of open, since the last release */
    int32_t expected; /* the peak before the last release */
    int64_t last_ms;  /* when the last part came */
};

/* A part begins to wait. Returns the longest wait from now on for all waiting
 * parts; 0: release them at the end of the turn. */
int64_t linger_add(struct linger *linger, size_t bytes, int64_t now_ms);
/* All waiting parts go to their logs. */
void linger_release(struct linger *linger);
/* A released part is committed, or has failed. */
void linger_finish(struct linger *linger);

#endif
