/* tier_read.c - gives a reader batches of a cached block, or begins the loads
 * that it needs. Any thread. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"
#include "storage/files/lazy_file.h"

enum { TIER_AHEAD_BLOCKS = 8 };

/* part: NULL if the cache has not admitted it. */
static enum err tier_read_outcome(const struct cached_part *part)
{
    if (part == NULL || part->entry.state < CACHE_FAILED) {
        return ERR_LOADING;
    }
    return part->err;
}

/* The first batch that ends above the offset, which lies in the block. */
static uint32_t tier_read_find(const struct block_batches *batches,
                               int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = batches->count - 1;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (batches->items[middle].end_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void tier_read_aborted(const struct trailer *trailer,
                              const struct log_tier_read *read)
{
    for (size_t i = 0; read->aborted != NULL && i < trailer->aborted.count;
         i++) {
        if (aborted_overlaps(&trailer->aborted.items[i], read->offset,
                             read->range->end_offset)) {
            aborted_list_add(read->aborted, &trailer->aborted.items[i]);
        }
    }
}

/* Pins the batches from `first` on that fit. Returns the number of the next. */
static uint32_t tier_read_pin(struct cached_block *block, uint32_t first,
                              const struct log_tier_read *read)
{
    const struct block_batch *items = block->batches.items;
    uint32_t from = first == 0 ? 0 : items[first - 1].end_position;
    uint32_t end = first;
    struct lazy_handle *handle;

    while (end < block->batches.count &&
           (end == first || items[end - 1].end_offset < read->limit) &&
           (items[end].end_position - from <= read->max_bytes ||
            (end == first && read->whole_first))) {
        end++;
    }
    if (end == first) {
        return end;
    }
    handle = MEM_NEW(struct lazy_handle);
    handle->file = &block->file;
    atomic_init(&handle->refs, 1);
    cache_pin(&block->part.entry);
    *read->range =
        (struct log_range){.fd = block->file.fd,
                           .position = from,
                           .bytes = items[end - 1].end_position - from,
                           .end_offset = items[end - 1].end_offset,
                           .pin = handle};
    tier_read_aborted(&block->part.object->trailer, read);
    return end;
}

/* Clients stall at batches without records that come alone, so those are
 * stepped over. Errors: ERR_NOT_FOUND (the offset has advanced). */
static enum err tier_read_block(struct cached_block *block,
                                struct log_tier_read *read, bool *is_finished)
{
    const struct block_batches *batches = &block->batches;
    uint32_t at = tier_read_find(batches, read->offset);
    enum err err = ERR_NONE;

    if (read->range != NULL && batches->items[at].has_records) {
        at = tier_read_pin(block, at, read);
    } else if (!batches->items[at].has_records) {
        read->offset = batches->items[at++].end_offset;
        err = ERR_NOT_FOUND;
    }
    *is_finished = at == batches->count || read->time_ms >= 0 ||
                   (at > 0 && batches->items[at - 1].end_offset >= read->until);
    tier_cache_touch(block, *is_finished);
    return err;
}

/* Errors: ERR_NOT_FOUND (the offset has advanced), and those of the read. */
static enum err tier_read_object(struct tier *tier,
                                 const struct tier_object *row,
                                 struct log_tier_read *read, bool *is_finished)
{
    struct cached_object *object = tier_cache_object(tier, row, false);
    enum err err = tier_read_outcome(object == NULL ? NULL : &object->part);
    int64_t end = row->end_offset;

    if (err == ERR_LOADING && object != NULL && read->time_ms < 0) {
        object->wanted_offset = read->offset;
    }
    if (!err) {
        uint32_t number = trailer_find(&object->trailer, read->offset);
        struct cached_block *block;

        end = object->trailer.blocks[number].end_offset;
        if (object->trailer.blocks[number].newest_at_ms < read->time_ms) {
            read->offset = end;
            return ERR_NOT_FOUND;
        }
        block = tier_cache_block(object, number, false);
        err = tier_read_outcome(block == NULL ? NULL : &block->part);
        if (!err) {
            return tier_read_block(block, read, is_finished);
        }
        if (block != NULL) {
            tier_cache_touch(block, false);
        }
    }
    if (err == ERR_DAMAGED && row->state == TIER_LOST) {
        read->offset = end;
        return ERR_NOT_FOUND;
    }
    return err;
}

/* Loads the next blocks, and the trailers that they need. */
static void tier_read_ahead(struct tier *tier,
                            const struct tier_partition *objects,
                            const struct log_tier_read *read)
{
    int64_t offset = read->range->end_offset;

    for (int64_t left = TIER_AHEAD_BLOCKS; left > 0 && offset < read->until;) {
        const struct tier_object *row = tier_partition_find(objects, offset);
        struct cached_object *object =
            row == NULL ? NULL : tier_cache_object(tier, row, true);
        uint32_t number;

        if (object == NULL) {
            return;
        }
        if (tier_read_outcome(&object->part)) {
            left -= 1 + row->bytes / TRAILER_BLOCK_BYTES;
            offset = row->end_offset;
            continue;
        }
        number = trailer_find(&object->trailer, offset);
        if (tier_cache_block(object, number, true) == NULL) {
            return;
        }
        left--;
        offset = object->trailer.blocks[number].end_offset;
    }
}

enum err tier_read(struct tier *tier, const struct tier_partition *objects,
                   struct log_tier_read *read)
{
    enum err err = ERR_NOT_FOUND;

    while (err == ERR_NOT_FOUND && read->offset < read->until) {
        const struct tier_object *row =
            tier_partition_find(objects, read->offset);
        bool is_finished = false;

        if (read->offset < objects->log_start) {
            return ERR_OFFSET_OUT_OF_RANGE;
        }
        if (row != NULL && read->time_ms >= 0 &&
            (row->oldest_at_ms < 0 || row->newest_at_ms < read->time_ms)) {
            read->offset = row->end_offset;
            continue;
        }
        if (row == NULL || tier->store == NULL || tier->is_stopped) {
            return ERR_DISK;
        }
        tier_cache_lock(tier);
        err = tier_read_object(tier, row, read, &is_finished);
        cache_pump(&tier->cache.trailers);
        cache_pump(&tier->cache.blocks);
        if (!err && is_finished && read->range != NULL && read->time_ms < 0) {
            tier_read_ahead(tier, objects, read);
        }
        tier_cache_unlock(tier);
    }
    return err;
}
