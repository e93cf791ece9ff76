/* aborted_core.h - aborted transactions: one, a list, and their bytes in a
 * .txnindex (txn_index.h). Pure. */
#ifndef ABORTS_ABORTED_CORE_H
#define ABORTS_ABORTED_CORE_H

#include "base/base.h"

enum { ABORTED_BYTES = 34 };

struct aborted_txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* of its marker */
    /* Every transaction that ends later begins here or above. */
    int64_t stable_offset;
};

/* Zero is the empty list. */
struct aborted_list {
    struct aborted_txn *items;
    size_t count;
    size_t capacity;
};

/* Appends a copy. */
void aborted_list_add(struct aborted_list *list, const struct aborted_txn *txn);
/* Frees the items; the list is empty again. */
void aborted_list_fini(struct aborted_list *list);

/* Whether it spans an offset of [from, to). */
static inline bool aborted_overlaps(const struct aborted_txn *txn, int64_t from,
                                    int64_t to)
{
    return txn->last_offset >= from && txn->first_offset < to;
}

/* Writes an entry of Kafka's .txnindex. */
void aborted_encode(uint8_t out[ABORTED_BYTES], const struct aborted_txn *txn);
/* False: the version is unknown, or the offsets are impossible. */
bool aborted_decode(const uint8_t bytes[ABORTED_BYTES],
                    struct aborted_txn *out);

#endif
