/* aborted_set.h - the aborted transactions of a partition, for tools that read
 * its files while a broker may write them. It cannot notice a missing entry, so
 * it is good for estimates only. */
#ifndef ABORTS_ABORTED_SET_H
#define ABORTS_ABORTED_SET_H

#include "storage/producer/aborted_set_core.h"
#include "io/loop/file.h"

/* Replaces `out` by the sorted entries of all .txnindex files in the folder.
 * Call it after you have learnt the last stable offset, and before you open a
 * segment: compaction removes entries together with their records. Blocks.
 * Errors: ERR_NOT_FOUND (no such folder), ERR_CORRUPT, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err aborted_set_load(struct disk *disk, const char *folder,
                                   struct aborted_list *out, struct why *why);

#endif
