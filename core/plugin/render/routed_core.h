/* routed_core.h - the verdicts of a scan about the records of a queue. */
#ifndef RENDER_ROUTED_CORE_H
#define RENDER_ROUTED_CORE_H

#include "base/str.h"

enum routed_verdict {
    ROUTED_OPEN,    /* a member may get it */
    ROUTED_DROPPED, /* tm.drop() of the router */
    ROUTED_DEAD,    /* tm.dead_letter() */
    ROUTED_FAILED,  /* a router or a mask failed */
};

/* Consecutive records; only one if a router ran. New records of different
 * batches are in different items. */
struct routed {
    int64_t first;
    int64_t last;
    enum routed_verdict verdict;
    uint64_t key;    /* its hash; 0: none */
    int64_t at_ms;   /* wall clock; 0: none */
    struct str text; /* open: the router's `to`; else the reason. May be null */
};

/* The scan has decided about all wanted offsets below `end`. Those that no item
 * names are markers, or are aborted, hidden or compacted. */
struct routed_list {
    struct routed *items; /* they ascend */
    int32_t count;
    int64_t end;
    int32_t leader_epoch; /* of the batch with offset end - 1 */
};

#endif
