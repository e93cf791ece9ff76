/* compact_swap.h - new segments take the place of old ones, for a compaction or
 * a repair. A crash leaves all old segments or all new ones.
 *
 * 1. The new segments are complete and on the disk, as <base>.log.cleaned,
 *    .index.cleaned and .timeindex.cleaned. A start removes such files.
 * 2. The first <base>.log.cleaned becomes <base>.log.swap: from here on a start
 *    completes the remaining steps. Then the other ones are renamed likewise.
 * 3. The files of the old segments go, the new indexes get their names.
 * 4. Each <base>.log.swap becomes <base>.log.
 *
 * The folder is synced after each of these steps. Any thread; all calls block.
 * Private to storage/log/. */
#ifndef LOG_COMPACT_SWAP_H
#define LOG_COMPACT_SWAP_H

#include "storage/producer/txn_ledger_core.h"
#include "storage/log/segment.h"

/* Step 1: gathers batches for new segments, and lists the aborted transactions
 * among them. Zero is valid. */
struct compact_writer {
    int64_t index_interval_bytes;
    struct txn_ledger ledger; /* after the batches so far */
    bool skips_aborts;        /* the caller lists them itself */
    size_t bytes;             /* gathered, not written yet */
    uint8_t *out;             /* private from here on */
    size_t capacity;
    uint64_t unsynced_bytes;
};

/* Adds a batch to the segment.
 * Errors: ERR_TOO_LARGE (the segment would be), ERR_FULL, ERR_LIMIT, ERR_DISK.
 */
MUST_USE enum err compact_writer_put(struct compact_writer *writer,
                                     struct segment *fresh, const void *batch,
                                     size_t bytes, struct why *why);
/* Writes the rest, seals the segment and syncs it. Errors: the same. */
MUST_USE enum err compact_writer_seal(struct compact_writer *writer,
                                      struct segment *fresh, struct why *why);
void compact_writer_fini(struct compact_writer *writer);

/* Both lists ascend. The batches of each new segment must reach beyond the
 * bases of the old segments that it replaces. */
struct compact_swap {
    struct segment *const *fresh;
    uint32_t fresh_count; /* at least 1 */
    struct segment *const *old;
    uint32_t old_count;
};

/* Steps 2 to 4. The old files stay open for their readers. May be called again
 * after an error. *decided: step 2 has begun, whatever the result is. */
MUST_USE enum err compact_swap(const struct compact_swap *swap, bool *decided,
                               struct why *why);
/* Removes the files of step 1. */
void compact_swap_forget(struct disk *disk, const char *folder, int64_t base);
/* At a start, before the segments are listed: completes or undoes it. */
MUST_USE enum err compact_swap_recover(struct disk *disk, const char *folder,
                                       struct why *why);

#endif
