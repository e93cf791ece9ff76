/* open_txns_core.c - an array: a partition has few open transactions. */
#include "storage/producer/open_txns_core.h"

#include "base/array.h"
#include "base/mem.h"
#include <string.h>

void open_txns_fini(struct open_txns *txns)
{
    mem_free(txns->items);
    *txns = (struct open_txns){0};
}

/* Returns txns->count if the producer has no open transaction. */
static uint32_t open_txns_place(const struct open_txns *txns,
                                int64_t producer_id)
{
    uint32_t at = 0;

    while (at < txns->count && txns->items[at].producer_id != producer_id) {
        at++;
    }
    return at;
}

const struct open_txn *open_txns_find(const struct open_txns *txns,
                                      int64_t producer_id)
{
    uint32_t at = open_txns_place(txns, producer_id);

    return at < txns->count ? &txns->items[at] : NULL;
}

void open_txns_add(struct open_txns *txns, const struct open_txn *txn)
{
    uint32_t at = txns->count;

    (void)ARRAY_PUSH(NULL, txns->items, txns->count, txns->capacity);
    for (; at > 0 && txns->items[at - 1].first_offset > txn->first_offset;
         at--) {
        txns->items[at] = txns->items[at - 1];
    }
    txns->items[at] = *txn;
}

bool open_txns_note_data(struct open_txns *txns, int64_t producer_id,
                         int16_t producer_epoch, int64_t base_offset)
{
    uint32_t at = open_txns_place(txns, producer_id);

    if (at < txns->count) {
        txns->items[at].producer_epoch = producer_epoch;
        return false;
    }
    open_txns_add(
        txns, &(struct open_txn){producer_id, base_offset, producer_epoch, 0});
    return true;
}

bool open_txns_note_marker(struct open_txns *txns, int64_t producer_id,
                           int64_t offset, struct aborted_txn *ended)
{
    uint32_t at = open_txns_place(txns, producer_id);

    if (at == txns->count) {
        return false;
    }
    *ended = (struct aborted_txn){.producer_id = producer_id,
                                  .first_offset = txns->items[at].first_offset,
                                  .last_offset = offset};
    txns->count--;
    memmove(txns->items + at, txns->items + at + 1,
            (txns->count - at) * sizeof(txns->items[0]));
    ended->stable_offset =
        txns->count > 0 ? txns->items[0].first_offset : offset + 1;
    return true;
}
