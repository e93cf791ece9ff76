/* abort_index.c - summaries of blocks in memory, their entries in the file. */
#include "storage/producer/abort_index.h"

#include "storage/producer/txn_index.h"
#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include <string.h>

enum { ABORT_BLOCK_BYTES = ABORT_BLOCK_ENTRIES * ABORTED_BYTES };

struct abort_block {
    int64_t first_offset;  /* the lowest of its entries */
    int64_t last_offset;   /* of its last entry ... */
    int64_t stable_offset; /* ... and this too */
    uint32_t crc;
};

struct abort_load {
    struct abort_index *index;
    int64_t end;
    bool has_more;
};

void abort_index_fini(struct abort_index *index)
{
    mem_free(index->blocks);
    aborted_list_fini(&index->tail);
    *index = (struct abort_index){0};
}

/* The array of blocks doubles whenever its count is a power of two. */
static void abort_index_push(struct abort_index *index,
                             const struct abort_block *block)
{
    *ARRAY_PUSH_LEAN(NULL, index->blocks, index->block_count) = *block;
}

void abort_index_copy(struct abort_index *to, const struct abort_index *from)
{
    to->end = from->end;
    to->crc = from->crc;
    to->tail_written = from->tail_written;
    for (uint32_t i = 0; i < from->block_count; i++) {
        abort_index_push(to, &from->blocks[i]);
    }
    for (size_t i = 0; i < from->tail.count; i++) {
        aborted_list_add(&to->tail, &from->tail.items[i]);
    }
}

static uint32_t abort_index_crc(uint32_t crc, const struct aborted_txn *txn)
{
    uint8_t bytes[ABORTED_BYTES];

    aborted_encode(bytes, txn);
    return crc32c(crc, bytes, sizeof(bytes));
}

void abort_index_add(struct abort_index *index, const struct aborted_txn *txn)
{
    must(txn->last_offset >= index->end);
    aborted_list_add(&index->tail, txn);
    index->end = txn->last_offset + 1;
    index->crc = abort_index_crc(index->crc, txn);
}

/* The file has the whole tail. Replaces its whole blocks by their summaries. */
static void abort_index_fold(struct abort_index *index)
{
    struct aborted_list *tail = &index->tail;
    size_t at = 0;

    for (; at + ABORT_BLOCK_ENTRIES <= tail->count; at += ABORT_BLOCK_ENTRIES) {
        struct abort_block block = {.first_offset = INT64_MAX};

        for (size_t i = 0; i < ABORT_BLOCK_ENTRIES; i++) {
            const struct aborted_txn *txn = &tail->items[at + i];

            block = (struct abort_block){
                MIN(block.first_offset, txn->first_offset), txn->last_offset,
                txn->stable_offset, abort_index_crc(block.crc, txn)};
        }
        abort_index_push(index, &block);
    }
    if (at > 0) {
        tail->count -= at;
        memmove(tail->items, tail->items + at,
                tail->count * sizeof(tail->items[0]));
    }
    index->tail_written = tail->count;
}

/* txn_index_cb */
static bool abort_index_take(void *arg, const struct aborted_txn *txn)
{
    struct abort_load *load = arg;

    load->has_more = txn->last_offset >= load->end;
    if (!load->has_more) {
        abort_index_add(load->index, txn);
        abort_index_fold(load->index);
    }
    return !load->has_more;
}

enum err abort_index_load(struct abort_index *index, struct file *file,
                          int64_t end, bool *has_more, struct why *why)
{
    struct abort_load load = {.index = index, .end = end};
    enum err err = txn_index_each(file, abort_index_take, &load, why);

    *has_more = load.has_more || err == ERR_CORRUPT;
    return err == ERR_CORRUPT ? ERR_NONE : err;
}

enum err abort_index_write(struct abort_index *index, struct file *file,
                           struct why *why)
{
    size_t count = abort_index_unwritten(index);
    uint64_t position = (uint64_t)index->block_count * ABORT_BLOCK_BYTES +
                        index->tail_written * ABORTED_BYTES;
    uint8_t *bytes = mem_alloc(count * ABORTED_BYTES + 1);
    struct iovec part = {bytes, count * ABORTED_BYTES};
    enum err err = ERR_NONE;

    for (size_t i = 0; i < count; i++) {
        aborted_encode(bytes + i * ABORTED_BYTES,
                       &index->tail.items[index->tail_written + i]);
    }
    if (position == 0 || count == 0) {
        err = file_truncate(file, position, why);
    }
    if (!err && count > 0) {
        err = file_write(file, position, &part, 1, why);
    }
    mem_free(bytes);
    if (!err) {
        abort_index_fold(index);
    }
    return err;
}

/* The first block with a marker at or above the offset. */
static uint32_t abort_index_first_block(const struct abort_index *index,
                                        int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = index->block_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (index->blocks[middle].last_offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool abort_index_needs_file(const struct abort_index *index,
                            const struct abort_search *search)
{
    return abort_index_first_block(index, search->from) < index->block_count;
}

static void abort_search_note(struct abort_search *search,
                              const struct aborted_txn *txn)
{
    if (aborted_overlaps(txn, search->from, search->to)) {
        aborted_list_add(search->found, txn);
    }
    search->is_complete = txn->stable_offset >= search->to;
}

static enum err abort_search_block(struct abort_search *search,
                                   struct file *file, uint32_t at, uint32_t crc,
                                   struct why *why)
{
    uint8_t bytes[ABORT_BLOCK_BYTES];
    uint64_t position = (uint64_t)at * ABORT_BLOCK_BYTES;
    size_t got = 0;
    enum err err = file_read(file, position, bytes, sizeof(bytes), &got, why);

    if (err) {
        return err;
    }
    if (got < sizeof(bytes) || crc32c(0, bytes, got) != crc) {
        return why_set(why, ERR_DAMAGED, "\"%s\" has changed at position %llu",
                       file->path, (unsigned long long)position);
    }
    for (size_t i = 0; i < got && !search->is_complete; i += ABORTED_BYTES) {
        struct aborted_txn txn;

        (void)aborted_decode(bytes + i, &txn);
        abort_search_note(search, &txn);
    }
    return ERR_NONE;
}

enum err abort_index_search(const struct abort_index *index, struct file *file,
                            struct abort_search *search, struct why *why)
{
    enum err err = ERR_NONE;

    for (uint32_t at = abort_index_first_block(index, search->from);
         !err && !search->is_complete && at < index->block_count; at++) {
        const struct abort_block *block = &index->blocks[at];

        if (block->first_offset < search->to) {
            err = abort_search_block(search, file, at, block->crc, why);
        } else {
            search->is_complete = block->stable_offset >= search->to;
        }
    }
    for (size_t i = 0; !err && !search->is_complete && i < index->tail.count;
         i++) {
        abort_search_note(search, &index->tail.items[i]);
    }
    return err;
}
