/* abort_index.h - one .txnindex of an open log.
 *
 * The file has no checksums. So memory keeps a summary with a CRC for each
 * block of 120 entries, and the entries behind the last whole block. A search
 * reads only the blocks that have a result, and notices any change in them.
 * The caller opens the file, and keeps threads apart. */
#ifndef ABORTS_ABORT_INDEX_H
#define ABORTS_ABORT_INDEX_H

#include "storage/producer/aborted_core.h"
#include "io/loop/file.h"

enum { ABORT_BLOCK_ENTRIES = 120 };

struct abort_block;

/* Zero is the empty index. */
struct abort_index {
    int64_t end;  /* behind the last entry's marker */
    uint32_t crc; /* of all entries */
    /* Private from here on. */
    uint32_t block_count;
    struct abort_block *blocks;
    struct aborted_list tail;
    size_t tail_written; /* so many of the tail are in the file */
};

/* Frees its memory; it is empty again. */
void abort_index_fini(struct abort_index *index);
/* to: empty. */
void abort_index_copy(struct abort_index *to, const struct abort_index *from);

/* Fills an empty index with the file's entries whose markers are below `end`,
 * up to the first bad one. *has_more: the file has other bytes behind them.
 * Errors: ERR_DISK. */
MUST_USE enum err abort_index_load(struct abort_index *index, struct file *file,
                                   int64_t end, bool *has_more,
                                   struct why *why);
/* Adds an entry in memory. Its marker is at index->end or above. */
void abort_index_add(struct abort_index *index, const struct aborted_txn *txn);

/* The entries that only memory has. */
static inline size_t abort_index_unwritten(const struct abort_index *index)
{
    return index->tail.count - index->tail_written;
}

/* Writes them, and ends the file behind them. Errors: ERR_FULL, ERR_DISK. */
MUST_USE enum err abort_index_write(struct abort_index *index,
                                    struct file *file, struct why *why);

/* A search for the entries that overlap [from, to), in one index after the
 * other. */
struct abort_search {
    int64_t from;
    int64_t to;
    struct aborted_list *found;
    bool is_complete; /* out: no later entry can overlap */
};

/* Whether abort_index_search() will read the file. */
bool abort_index_needs_file(const struct abort_index *index,
                            const struct abort_search *search);
/* Errors: ERR_DAMAGED (the file is not as it was written), ERR_DISK. */
MUST_USE enum err abort_index_search(const struct abort_index *index,
                                     struct file *file,
                                     struct abort_search *search,
                                     struct why *why);

#endif
