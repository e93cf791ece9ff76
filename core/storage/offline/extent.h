/* extent.h - where a closed log ends, and whether it is known to be damaged.
 *
 * Reads the small files and the end of the last segment, and changes nothing.
 * Blocks; any thread. */
#ifndef INSPECT_EXTENT_H
#define INSPECT_EXTENT_H

#include "base/uuid.h"
#include "io/loop/file.h"

struct extent {
    struct uuid topic_id; /* zero: the folder does not say */
    int64_t start;        /* of its first segment; -1: it has none */
    int64_t end;          /* -1: it has no segment */
    int32_t last_epoch;   /* -1: unknown */
    bool is_damaged;
};

/* Errors: ERR_NOT_FOUND (no such folder), ERR_DISK. */
MUST_USE enum err extent_read(struct disk *disk, const char *folder,
                              struct extent *out, struct why *why);

#endif
