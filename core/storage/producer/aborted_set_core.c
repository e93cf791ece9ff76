/* aborted_set_core.c - a binary search: the transactions of one producer do not
 * overlap. */
#include "storage/producer/aborted_set_core.h"

#include <stdlib.h>

/* Transactions of one producer that share an offset are equal. */
static int aborted_set_compare(const void *a, const void *b)
{
    const struct aborted_txn *x = a;
    const struct aborted_txn *y = b;

    if (x->producer_id != y->producer_id) {
        return x->producer_id < y->producer_id ? -1 : 1;
    }
    return (x->first_offset > y->last_offset) -
           (x->last_offset < y->first_offset);
}

void aborted_set_sort(struct aborted_list *list)
{
    if (list->count > 1) {
        qsort(list->items, list->count, sizeof(list->items[0]),
              aborted_set_compare);
    }
}

const struct aborted_txn *aborted_set_find(const struct aborted_list *sorted,
                                           int64_t producer_id, int64_t offset)
{
    struct aborted_txn key = {.producer_id = producer_id,
                              .first_offset = offset,
                              .last_offset = offset};

    return sorted->count == 0 ? NULL
                              : bsearch(&key, sorted->items, sorted->count,
                                        sizeof(key), aborted_set_compare);
}
