/* txn_ledger_core.c - the open transactions, and a queue of the ended ones. */
#include "storage/producer/txn_ledger_core.h"

#include "base/bytes.h"
#include "base/mem.h"

enum {
    LEDGER_TAG = -1,
    LEDGER_HEAD_BYTES = 28,
    LEDGER_ENDED_BYTES = 16,
    LEDGER_KEPT_CAPACITY = 16,
};

void txn_ledger_fini(struct txn_ledger *ledger)
{
    open_txns_fini(&ledger->open);
    mem_free(ledger->ended);
    *ledger = (struct txn_ledger){0};
}

void txn_ledger_note_data(struct txn_ledger *ledger, int64_t producer_id,
                          int16_t producer_epoch, int64_t base_offset,
                          uint64_t position)
{
    struct open_txns *open = &ledger->open;

    if (open_txns_note_data(open, producer_id, producer_epoch, base_offset) &&
        open->items[open->count - 1].producer_id == producer_id) {
        open->items[open->count - 1].position = position;
    }
}

static void txn_ledger_push(struct txn_ledger *ledger, struct ended_txn txn)
{
    while (ledger->ended_to > ledger->ended_from &&
           ledger->ended[ledger->ended_to - 1].first_offset >=
               txn.first_offset) {
        ledger->ended_to--;
    }
    if (ledger->ended_to == ledger->ended_capacity) {
        uint32_t count = ledger->ended_to - ledger->ended_from;

        if (count > 0) {
            memmove(ledger->ended, ledger->ended + ledger->ended_from,
                    count * sizeof(txn));
        }
        ledger->ended_from = 0;
        ledger->ended_to = count;
        ledger->ended_capacity = MAX(count * 2, 4U);
        ledger->ended =
            mem_realloc(ledger->ended, ledger->ended_capacity * sizeof(txn));
    }
    ledger->ended[ledger->ended_to++] = txn;
}

bool txn_ledger_note_marker(struct txn_ledger *ledger, int64_t producer_id,
                            int64_t offset, struct aborted_txn *ended)
{
    const struct open_txn *open = open_txns_find(&ledger->open, producer_id);

    ledger->markers_end = MAX(ledger->markers_end, offset + 1);
    if (open != NULL) {
        txn_ledger_push(ledger, (struct ended_txn){open->first_offset, offset,
                                                   open->position});
    }
    return open_txns_note_marker(&ledger->open, producer_id, offset, ended);
}

void txn_ledger_release(struct txn_ledger *ledger, int64_t high_watermark)
{
    while (ledger->ended_from < ledger->ended_to &&
           ledger->ended[ledger->ended_from].marker_offset < high_watermark) {
        ledger->ended_from++;
    }
    if (ledger->ended_from == ledger->ended_to &&
        ledger->ended_capacity > LEDGER_KEPT_CAPACITY) {
        mem_free(ledger->ended);
        ledger->ended = NULL;
        ledger->ended_from = ledger->ended_to = ledger->ended_capacity = 0;
    }
}

int64_t txn_ledger_first_unstable(const struct txn_ledger *ledger,
                                  uint64_t *position)
{
    int64_t first = INT64_MAX;

    if (ledger->open.count > 0) {
        first = ledger->open.items[0].first_offset;
        *position = ledger->open.items[0].position;
    }
    if (ledger->ended_from < ledger->ended_to &&
        ledger->ended[ledger->ended_from].first_offset < first) {
        first = ledger->ended[ledger->ended_from].first_offset;
        *position = ledger->ended[ledger->ended_from].position;
    }
    return first;
}

void txn_ledger_forget_positions(struct txn_ledger *ledger)
{
    for (uint32_t i = 0; i < ledger->open.count; i++) {
        ledger->open.items[i].position = 0;
    }
    for (uint32_t i = ledger->ended_from; i < ledger->ended_to; i++) {
        ledger->ended[i].position = 0;
    }
}

size_t txn_ledger_bytes(const struct txn_ledger *ledger)
{
    size_t count = ledger->ended_to - ledger->ended_from;

    return ledger->markers_end == 0
               ? 0
               : LEDGER_HEAD_BYTES + count * LEDGER_ENDED_BYTES;
}

void txn_ledger_encode(const struct txn_ledger *ledger, uint8_t *out)
{
    if (ledger->markers_end == 0) {
        return;
    }
    bytes_put_i32(out, LEDGER_TAG);
    bytes_put_i64(out + 4, ledger->markers_end);
    bytes_put_i64(out + 12, ledger->proof.end);
    bytes_put_u32(out + 20, ledger->proof.crc);
    bytes_put_u32(out + 24, ledger->ended_to - ledger->ended_from);
    out += LEDGER_HEAD_BYTES;
    for (uint32_t i = ledger->ended_from; i < ledger->ended_to; i++) {
        bytes_put_i64(out, ledger->ended[i].first_offset);
        bytes_put_i64(out + 8, ledger->ended[i].marker_offset);
        out += LEDGER_ENDED_BYTES;
    }
}

bool txn_ledger_decode(struct str *bytes, struct txn_ledger *out)
{
    const char *at = bytes->ptr;
    uint32_t count;

    if (bytes->len < LEDGER_HEAD_BYTES || bytes_get_i32(at) != LEDGER_TAG) {
        return true;
    }
    count = bytes_get_u32(at + 24);
    if (bytes_get_i64(at + 4) <= 0 ||
        count > (bytes->len - LEDGER_HEAD_BYTES) / LEDGER_ENDED_BYTES) {
        return false;
    }
    out->markers_end = bytes_get_i64(at + 4);
    out->proof =
        (struct aborts_proof){bytes_get_i64(at + 12), bytes_get_u32(at + 20)};
    at += LEDGER_HEAD_BYTES;
    for (uint32_t i = 0; i < count; i++, at += LEDGER_ENDED_BYTES) {
        txn_ledger_push(out, (struct ended_txn){bytes_get_i64(at),
                                                bytes_get_i64(at + 8), 0});
    }
    *bytes = str_sub(at, bytes->len - (size_t)(at - bytes->ptr));
    return true;
}
