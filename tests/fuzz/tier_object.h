/* tier_object.h - the rules for whatever a store gives as a trailer, a block or
 * `owner`. The checksums are made to fit, so that the parsers see each input.
 */
#ifndef FUZZ_TIER_OBJECT_H
#define FUZZ_TIER_OBJECT_H

#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "cluster/tier/owner_core.h"
#include "cluster/tier/trailer_core.h"

enum { FUZZED_END = 1000, FUZZED_BYTES = 3 << 20 };

static inline void check_trailer(struct str bytes)
{
    struct tier_object object = {.end_offset = FUZZED_END,
                                 .bytes = FUZZED_BYTES,
                                 .trailer_crc =
                                     crc32c(0, bytes.ptr, bytes.len)};
    struct trailer trailer = {0};
    struct str again;

    if (!trailer_decode(&trailer, bytes, &object)) {
        must(trailer.blocks == NULL && trailer.aborted.count == 0);
        return;
    }
    for (int64_t offset = 0; offset < FUZZED_END; offset += 111) {
        const struct trailer_block *block =
            &trailer.blocks[trailer_find(&trailer, offset)];

        must(block->first_offset <= offset && offset < block->end_offset);
        must(block->bytes > 0 &&
             block->position + block->bytes <= FUZZED_BYTES);
    }
    again = trailer_encode(&trailer);
    must(str_eq(again, bytes));
    mem_free((void *)(uintptr_t)again.ptr);
    trailer_fini(&trailer);
}

static inline void check_block(struct str bytes)
{
    struct trailer_block block = {.end_offset = FUZZED_END,
                                  .bytes = (uint32_t)bytes.len,
                                  .crc = crc32c(0, bytes.ptr, bytes.len)};
    struct block_batches batches = {0};

    if (trailer_check_block(&block, (const uint8_t *)bytes.ptr, &batches)) {
        must(batches.items[batches.count - 1].end_position == bytes.len);
        for (uint32_t i = 1; i < batches.count; i++) {
            must(batches.items[i - 1].end_offset < batches.items[i].end_offset);
        }
    }
    mem_free(batches.items);
}

static inline void check_tier_object(struct str bytes)
{
    char text[OWNER_BYTES];
    struct owner owner;
    struct owner again;

    check_trailer(bytes);
    check_block(bytes);
    if (owner_decode(bytes, &owner)) {
        must(owner_decode(owner_encode(&owner, text), &again));
        must(owner_judge(&again, &owner) == TIER_OWNED);
    }
}

#endif
