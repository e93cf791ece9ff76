/* isolation_core.c - a listed transaction hides its producer's batches from its
 * first offset to its ABORT marker. */
#include "tools/client/isolation_core.h"

#include "wire/marker.h"
#include <stdlib.h>

static int isolation_compare(const void *a, const void *b)
{
    const struct fetch_response_aborted_transaction *x = a;
    const struct fetch_response_aborted_transaction *y = b;

    return (x->first_offset > y->first_offset) -
           (x->first_offset < y->first_offset);
}

void isolation_init(struct isolation *isolation,
                    const struct fetch_response_partition *partition)
{
    *isolation =
        (struct isolation){.next = partition->aborted_transactions,
                           .left = partition->aborted_transactions_count};
    if (isolation->left > 1) {
        qsort(partition->aborted_transactions, (size_t)isolation->left,
              sizeof(*isolation->next), isolation_compare);
    }
}

void isolation_fini(struct isolation *isolation)
{
    map_fini(&isolation->aborted);
}

static struct str isolation_key(const int64_t *producer_id)
{
    return str_sub(producer_id, sizeof(*producer_id));
}

bool isolation_hides(struct isolation *isolation, const void *batch,
                     const struct batch_header *header)
{
    struct str producer = isolation_key(&header->producer_id);
    struct control_marker marker;

    for (; isolation->left > 0 &&
           isolation->next->first_offset <= batch_last_offset(header);
         isolation->left--, isolation->next++) {
        (void)map_put(&isolation->aborted,
                      isolation_key(&isolation->next->producer_id), isolation);
    }
    if (marker_parse(batch, header, &marker) && marker.type == CONTROL_ABORT) {
        (void)map_remove(&isolation->aborted, producer);
    }
    return batch_is_transactional_data(header)
               ? map_find(&isolation->aborted, producer) != NULL
               : (header->attributes & BATCH_CONTROL) != 0;
}
