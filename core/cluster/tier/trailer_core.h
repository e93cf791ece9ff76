/* trailer_core.h - the trailer of an object, which follows its batches.
 *
 * All numbers are big-endian:
 *
 *   each block   int64 first offset, uint32 position, int64 largest timestamp,
 *                uint32 CRC-32C
 *   each abort   int64 producer id, int64 first offset, int64 marker's offset
 *   the end      uint32 blocks, uint32 aborts, "TMT1"
 *
 * The same batches always give the same trailer, so any replica can upload a
 * missing object again. Pure. */
#ifndef TIER_TRAILER_CORE_H
#define TIER_TRAILER_CORE_H

#include "metadata/model/tier_core.h"
#include "storage/producer/aborted_core.h"
#include "wire/batch.h"

enum {
    TRAILER_BLOCK_BYTES = 1 << 20, /* unless one batch is larger */
    TRAILER_BYTES_MAX = 64 << 20,
};

/* Whole batches. The last one ends at end_offset. */
struct trailer_block {
    int64_t first_offset;
    int64_t end_offset;
    int64_t newest_at_ms; /* -1: no batch has a timestamp */
    uint32_t position;
    uint32_t bytes;
    uint32_t crc;
};

/* Zero is valid. */
struct trailer {
    struct trailer_block *blocks;
    uint32_t blocks_count;
    struct aborted_list aborted; /* all that overlap the object */
};

void trailer_fini(struct trailer *trailer);
/* Adds a batch, to the last block if it fits. from: where the one before it has
 * ended. */
void trailer_add(struct trailer *trailer, int64_t from,
                 const struct batch_header *header, const uint8_t *batch);
/* The caller frees the bytes. */
struct str trailer_encode(const struct trailer *trailer);
/* Fills an empty trailer. False: the bytes are not those of this object. */
MUST_USE bool trailer_decode(struct trailer *trailer, struct str bytes,
                             const struct tier_object *object);
/* The number of the block that holds an offset of the object. */
uint32_t trailer_find(const struct trailer *trailer, int64_t offset);

/* A batch of a block. */
struct block_batch {
    int64_t end_offset;
    uint32_t end_position;
    bool has_records;
};

/* Zero is valid. The caller frees the items. */
struct block_batches {
    struct block_batch *items;
    uint32_t count;
};

/* Lists the batches. False: the bytes are not those of this block. */
MUST_USE bool trailer_check_block(const struct trailer_block *block,
                                  const uint8_t *bytes,
                                  struct block_batches *out);

#endif
