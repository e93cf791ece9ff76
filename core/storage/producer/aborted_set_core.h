/* aborted_set_core.h - tells which aborted transaction a batch belongs to.
 * Pure. */
#ifndef ABORTS_ABORTED_SET_CORE_H
#define ABORTS_ABORTED_SET_CORE_H

#include "storage/producer/aborted_core.h"

/* Sorts the list for aborted_set_find(). */
void aborted_set_sort(struct aborted_list *list);
/* The transaction of a transactional batch or of a marker, by its producer and
 * one of its offsets. NULL: it was not aborted. */
const struct aborted_txn *aborted_set_find(const struct aborted_list *sorted,
                                           int64_t producer_id, int64_t offset);

#endif
