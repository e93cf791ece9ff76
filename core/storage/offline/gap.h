/* gap.h - a log that cannot take its appends of the write-ahead log: finds the
 * cause, and words the remedy. */
#ifndef OFFLINE_GAP_H
#define OFFLINE_GAP_H

#include "io/loop/file.h"
#include "storage/wal/wal_record_core.h"

enum gap_kind {
    GAP_MISSING,  /* the folder or segment; a start would create a new one */
    GAP_SHORT,    /* the segment ends before the append begins */
    GAP_UNUSABLE, /* a disk error or a dangling link; the log cannot open */
};

struct gap {
    enum gap_kind kind;
    struct uuid topic_id;
    int32_t partition; /* -1: the name has none */
    char *name;        /* of the folder */
    char *cause;       /* a sentence without its period, like the remedy */
    char *remedy;
};

/* Zero is valid. */
struct gaps {
    struct gap *items;
    size_t count;
};

/* In the next two functions, folder is that of all logs, and append is the
 * log's first one that is not in its segment yet. Both block. */

/* Adds a gap unless the append's segment reaches up to it, or was deleted by
 * retention. may_be_short: earlier appends are lost.
 * Errors, without a new gap: ERR_DISK, ERR_LIMIT. */
MUST_USE enum err gaps_check_segment(struct gaps *gaps, struct disk *disk,
                                     const char *folder,
                                     const struct wal_record *append,
                                     bool may_be_short, struct why *why);
/* Adds a gap whose folder must be replaced. error: NULL if that folder is
 * another topic's. */
void gaps_add_folder(struct gaps *gaps, const char *folder,
                     const struct wal_record *append, const struct why *error);
/* Logs the cause and the remedy. */
void gap_trace(const struct gap *gap);
void gaps_fini(struct gaps *gaps);

#endif
