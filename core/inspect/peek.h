/* peek.h - reads records of a partition from its files, without a log.
 *
 * Works on a folder that a broker is writing to as well. Blocks; any thread. */
#ifndef INSPECT_PEEK_H
#define INSPECT_PEEK_H

#include "run/file.h"
#include "wire/record.h"

struct peek {
    const char *folder; /* of the partition */
    int64_t from;       /* the first offset ... */
    int64_t to;         /* ... and the one behind the last */
    uint64_t bytes_max; /* of batches; what lies behind is left out */
    /* Each record, in their order; false: that is enough. */
    bool (*each)(void *arg, const struct record *record);
    void *arg;
};

/* What is damaged, or being written, ends the search.
 * Errors: ERR_NOT_FOUND (no such folder), ERR_DISK. */
MUST_USE enum err peek_records(struct disk *disk, const struct peek *peek,
                               struct why *why);

/* Whether the folder of a closed log has no segment, or its last segment is
 * shorter than it was at the flushed point. False if that cannot be read. */
bool peek_is_lost(struct disk *disk, const char *folder);

#endif
