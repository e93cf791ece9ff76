/* transactions_core_private.h - what the ids and their pending offsets share.
 */
#ifndef TXNMETA_TRANSACTIONS_CORE_PRIVATE_H
#define TXNMETA_TRANSACTIONS_CORE_PRIVATE_H

#include "base/fingerprint.h"
#include "base/mem.h"
#include "metadata/model/transactions_core.h"

#define KEY_OF(value) str_sub((const void *)&(value), sizeof(value))

_Static_assert(sizeof(struct txn_partition) == 20, "a key has no padding");

/* The partition's share of the digest. */
static inline uint64_t
txn_partition_fingerprint(const struct transaction *transaction,
                          struct txn_partition partition)
{
    uint64_t h = 0;

    fingerprint_text(&h, transaction->id);
    fingerprint_uuid(&h, partition.topic_id);
    fingerprint_int(&h, partition.index);
    return h;
}

/* Copies a text to *at, which moves behind it. */
static inline struct str transactions_copy(char **at, struct str text)
{
    struct str copy = str_sub(*at, text.len);

    if (text.len > 0) {
        memcpy(*at, text.ptr, text.len);
    }
    *at += text.len;
    return copy;
}

#endif
