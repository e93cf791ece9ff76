/* isolation_core.h - tells which batches of a Fetch answer a committed reader
 * skips. Pure. Source: KIP-98, "Consumer". */
#ifndef CLIENT_ISOLATION_CORE_H
#define CLIENT_ISOLATION_CORE_H

#include "base/map.h"
#include "wire/batch.h"
#include "wire/fetch.h"

struct isolation {
    /* All private. The listed transactions that have not begun yet: */
    const struct fetch_response_aborted_transaction *next;
    int32_t left;
    struct map aborted; /* the producers of those that have */
};

/* Sorts the partition's list of aborted transactions, and borrows it. */
void isolation_init(struct isolation *isolation,
                    const struct fetch_response_partition *partition);
void isolation_fini(struct isolation *isolation);
/* Whether the batch is a marker or was aborted. Call it for every batch of the
 * answer, in order. */
bool isolation_hides(struct isolation *isolation, const void *batch,
                     const struct batch_header *header);

#endif
