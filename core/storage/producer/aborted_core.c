/* aborted_core.c - lists of aborted transactions, and their bytes. */
#include "storage/producer/aborted_core.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/mem.h"

void aborted_list_add(struct aborted_list *list, const struct aborted_txn *txn)
{
    *ARRAY_PUSH(NULL, list->items, list->count, list->capacity) = *txn;
}

void aborted_list_fini(struct aborted_list *list)
{
    mem_free(list->items);
    *list = (struct aborted_list){0};
}

void aborted_encode(uint8_t out[ABORTED_BYTES], const struct aborted_txn *txn)
{
    bytes_put_i16(out, 0);
    bytes_put_i64(out + 2, txn->producer_id);
    bytes_put_i64(out + 10, txn->first_offset);
    bytes_put_i64(out + 18, txn->last_offset);
    bytes_put_i64(out + 26, txn->stable_offset);
}

bool aborted_decode(const uint8_t bytes[ABORTED_BYTES], struct aborted_txn *out)
{
    *out = (struct aborted_txn){.producer_id = bytes_get_i64(bytes + 2),
                                .first_offset = bytes_get_i64(bytes + 10),
                                .last_offset = bytes_get_i64(bytes + 18),
                                .stable_offset = bytes_get_i64(bytes + 26)};
    return bytes_get_i16(bytes) == 0 && out->producer_id >= 0 &&
           out->first_offset >= 0 && out->first_offset <= out->last_offset &&
           out->last_offset < INT64_MAX && out->stable_offset >= 0 &&
           out->stable_offset - 1 <= out->last_offset;
}
