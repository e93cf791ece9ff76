/* reread.h - reads the files of a backup, and compares them with its manifest.
 * All calls block. */
#ifndef BACKUP_REREAD_H
#define BACKUP_REREAD_H

#include "tools/backup/backup_core.h"
#include "tools/backup/hold.h"
#include "tools/backup/store.h"
#include "io/loop/file.h"

/* Reads the batches of one partition. Set store and partition. */
struct reread_cursor {
    const struct backup_store *store;
    const struct manifest_partition *partition;
    size_t segment; /* private from here on */
    struct file *file;
    int64_t position;
    uint32_t crc;
    struct backup_walk walk;
    uint8_t *block;
    size_t capacity;
};

/* Gives the next checked batches, which the caller may change. They are valid
 * until the next call. *bytes is 0 at the end.
 * Errors: ERR_DAMAGED (why names file, position and offset), ERR_DISK. The
 *         next call goes on with the next segment. */
MUST_USE enum err reread_next(struct reread_cursor *reader, uint8_t **batches,
                              size_t *bytes, struct why *why);
void reread_close(struct reread_cursor *reader);

/* A pass over partitions. */
struct reread {
    const struct backup_store *store;
    const struct report *report;
    struct hold *hold; /* to renew meanwhile; may be NULL */
    bool is_problem;   /* how damage is reported */
    bool is_quick;     /* checks only that the files are long enough */
    int64_t done_bytes;
    int64_t total_bytes;
};

/* Reports each damaged file.
 * Errors: ERR_DAMAGED, ERR_CANCELLED (a signal). */
MUST_USE enum err reread_partition(struct reread *reread,
                                   const struct manifest_partition *p);

/* The size and the CRC of a whole file. */
MUST_USE enum err reread_sum(const char *path, int64_t *bytes, uint32_t *crc,
                             struct why *why);

#endif
