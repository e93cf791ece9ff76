/* trailer_core.c - see trailer_core.h. */
#include "cluster/tier/trailer_core.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"

enum { TRAILER_ENTRY_BYTES = 24, TRAILER_END_BYTES = 12 };

#define TRAILER_MAGIC UINT32_C(0x544d5431)

void trailer_fini(struct trailer *trailer)
{
    mem_free(trailer->blocks);
    aborted_list_fini(&trailer->aborted);
    *trailer = (struct trailer){0};
}

void trailer_add(struct trailer *trailer, int64_t from,
                 const struct batch_header *header, const uint8_t *batch)
{
    uint32_t bytes = (uint32_t)header->bytes;
    struct trailer_block *block =
        trailer->blocks_count == 0
            ? NULL
            : &trailer->blocks[trailer->blocks_count - 1];

    if (block == NULL || block->bytes + bytes > TRAILER_BLOCK_BYTES) {
        uint32_t position = block == NULL ? 0 : block->position + block->bytes;

        block = ARRAY_PUSH_LEAN(NULL, trailer->blocks, trailer->blocks_count);
        *block = (struct trailer_block){
            .first_offset = from, .newest_at_ms = -1, .position = position};
    }
    block->end_offset = batch_last_offset(header) + 1;
    block->newest_at_ms = MAX(block->newest_at_ms, header->max_timestamp);
    block->bytes += bytes;
    block->crc = crc32c(block->crc, batch, bytes);
}

struct str trailer_encode(const struct trailer *trailer)
{
    size_t bytes =
        (trailer->blocks_count + trailer->aborted.count) * TRAILER_ENTRY_BYTES +
        TRAILER_END_BYTES;
    uint8_t *all = mem_alloc(bytes);
    uint8_t *at = all;

    for (uint32_t i = 0; i < trailer->blocks_count; i++) {
        const struct trailer_block *block = &trailer->blocks[i];

        bytes_put_u64(at, (uint64_t)block->first_offset);
        bytes_put_u32(at + 8, block->position);
        bytes_put_u64(at + 12, (uint64_t)block->newest_at_ms);
        bytes_put_u32(at + 20, block->crc);
        at += TRAILER_ENTRY_BYTES;
    }
    for (size_t i = 0; i < trailer->aborted.count; i++) {
        const struct aborted_txn *txn = &trailer->aborted.items[i];

        bytes_put_u64(at, (uint64_t)txn->producer_id);
        bytes_put_u64(at + 8, (uint64_t)txn->first_offset);
        bytes_put_u64(at + 16, (uint64_t)txn->last_offset);
        at += TRAILER_ENTRY_BYTES;
    }
    bytes_put_u32(at, trailer->blocks_count);
    bytes_put_u32(at + 4, (uint32_t)trailer->aborted.count);
    bytes_put_u32(at + 8, TRAILER_MAGIC);
    return str_sub(all, bytes);
}

/* From the last to the first, because each block ends where the next begins. */
static bool trailer_decode_blocks(struct trailer *trailer, const char *entries,
                                  const struct tier_object *object)
{
    int64_t end_offset = object->end_offset;
    int64_t end_position = object->bytes;

    for (uint32_t i = trailer->blocks_count; i > 0; i--) {
        const char *at = entries + (size_t)(i - 1) * TRAILER_ENTRY_BYTES;
        struct trailer_block block = {.first_offset = bytes_get_i64(at),
                                      .end_offset = end_offset,
                                      .newest_at_ms = bytes_get_i64(at + 12),
                                      .position = bytes_get_u32(at + 8),
                                      .crc = bytes_get_u32(at + 20)};

        if (block.first_offset >= end_offset ||
            block.position >= end_position) {
            return false;
        }
        block.bytes = (uint32_t)(end_position - block.position);
        trailer->blocks[i - 1] = block;
        end_offset = block.first_offset;
        end_position = block.position;
    }
    return end_offset == object->first_offset && end_position == 0;
}

bool trailer_decode(struct trailer *trailer, struct str bytes,
                    const struct tier_object *object)
{
    const char *end;
    uint64_t blocks;
    uint64_t aborts;

    if (bytes.len < TRAILER_END_BYTES || object->bytes > INT32_MAX ||
        crc32c(0, bytes.ptr, bytes.len) != object->trailer_crc) {
        return false;
    }
    end = bytes.ptr + bytes.len - TRAILER_END_BYTES;
    blocks = bytes_get_u32(end);
    aborts = bytes_get_u32(end + 4);
    if (bytes_get_u32(end + 8) != TRAILER_MAGIC || blocks == 0 ||
        (blocks + aborts) * TRAILER_ENTRY_BYTES + TRAILER_END_BYTES !=
            bytes.len) {
        return false;
    }
    trailer->blocks = mem_alloc(blocks * sizeof(*trailer->blocks));
    trailer->blocks_count = (uint32_t)blocks;
    for (const char *at = bytes.ptr + blocks * TRAILER_ENTRY_BYTES; at < end;
         at += TRAILER_ENTRY_BYTES) {
        aborted_list_add(
            &trailer->aborted,
            &(struct aborted_txn){.producer_id = bytes_get_i64(at),
                                  .first_offset = bytes_get_i64(at + 8),
                                  .last_offset = bytes_get_i64(at + 16)});
    }
    if (!trailer_decode_blocks(trailer, bytes.ptr, object)) {
        trailer_fini(trailer);
        return false;
    }
    return true;
}

uint32_t trailer_find(const struct trailer *trailer, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = trailer->blocks_count - 1;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (trailer->blocks[middle].end_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool trailer_check_block(const struct trailer_block *block,
                         const uint8_t *bytes, struct block_batches *out)
{
    int64_t end_offset = block->first_offset;
    struct batch_header h;

    if (crc32c(0, bytes, block->bytes) != block->crc) {
        return false;
    }
    for (uint32_t at = 0; at < block->bytes; at += (uint32_t)h.bytes) {
        if (batch_header_parse(bytes + at, block->bytes - at, &h) ||
            h.base_offset >= block->end_offset ||
            h.base_offset > INT64_MAX - INT32_MAX - 1 ||
            batch_last_offset(&h) < end_offset) {
            return false;
        }
        end_offset = batch_last_offset(&h) + 1;
        *ARRAY_PUSH_LEAN(NULL, out->items, out->count) = (struct block_batch){
            end_offset, at + (uint32_t)h.bytes, h.record_count > 0};
    }
    return end_offset == block->end_offset;
}
