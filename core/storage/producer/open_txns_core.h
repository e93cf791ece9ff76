/* open_txns_core.h - the open transactions of a partition, as its batches tell
 * them, in the order of their offsets. Markers give the entries of .txnindex.
 * Pure. */
#ifndef ABORTS_OPEN_TXNS_CORE_H
#define ABORTS_OPEN_TXNS_CORE_H

#include "storage/producer/aborted_core.h"

struct open_txn {
    int64_t producer_id;
    int64_t first_offset;
    int16_t producer_epoch; /* of its last batch */
    uint64_t position;      /* of its first batch, in its segment; 0: unknown */
};

/* Zero is the empty set. */
struct open_txns {
    struct open_txn *items; /* by first offset */
    uint32_t count;
    uint32_t capacity;
};

/* Frees the items; the set is empty again. */
void open_txns_fini(struct open_txns *txns);
/* NULL: the producer has no open transaction. */
const struct open_txn *open_txns_find(const struct open_txns *txns,
                                      int64_t producer_id);
/* Adds the transaction of a producer that has none. */
void open_txns_add(struct open_txns *txns, const struct open_txn *txn);
/* Notes a transactional batch with data. Returns whether it opens one. */
bool open_txns_note_data(struct open_txns *txns, int64_t producer_id,
                         int16_t producer_epoch, int64_t base_offset);
/* Notes a marker at offset. Returns whether it ends a transaction. Then *ended
 * is set, and belongs into .txnindex if the marker is an ABORT. */
bool open_txns_note_marker(struct open_txns *txns, int64_t producer_id,
                           int64_t offset, struct aborted_txn *ended);

#endif
