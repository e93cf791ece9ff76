/* txn_index.h - Kafka's <base>.txnindex: the aborted transactions whose markers
 * are in one segment, in the order of the markers. A segment without an abort
 * has no such file.
 *
 * An entry has 34 bytes, big endian: int16 version 0, then the four int64 of
 * struct aborted_txn. Any thread. Source: Apache Kafka's AbortedTxn. */
#ifndef ABORTS_TXN_INDEX_H
#define ABORTS_TXN_INDEX_H

#include "storage/producer/aborted_core.h"
#include "io/loop/file.h"

#define TXN_INDEX_SUFFIX ".txnindex"

/* Adds the entries of the file to `out`. A missing file has none. Blocks.
 * Errors: ERR_CORRUPT (a piece of an entry, or an entry that is impossible or
 * out of order; those before it were added), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err txn_index_read(struct disk *disk, const char *path,
                                 struct aborted_list *out, struct why *why);

/* Returns whether it wants the next entry. */
typedef bool (*txn_index_cb)(void *arg, const struct aborted_txn *txn);
/* The same without a list, for an open file. */
MUST_USE enum err txn_index_each(struct file *file, txn_index_cb each,
                                 void *arg, struct why *why);

#endif
