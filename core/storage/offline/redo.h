/* redo.h - writes the records of write-ahead files to their segments. */
#ifndef REDO_REDO_H
#define REDO_REDO_H

#include "base/str.h"
#include "io/loop/file.h"
#include "storage/offline/gap.h"

struct redo_options {
    bool has_replicas;  /* logs a missing write-ahead file, and goes on */
    bool skips_gaps;    /* reports none, and keeps the files as *.wal.cut */
    size_t sharing_min; /* of logs, to sync the volume; 0: the usual number */
};

/* folder: that of all logs, none of which is open; it may be absent. Afterwards
 * the segments have all acknowledged batches on disk, and there is no
 * write-ahead file. After an error or a crash, call it again. Blocks.
 * *gaps: the caller's, with gaps_fini(). If there is one, the files stay, and
 * no log may open until a later call reports none.
 * *appends: as redo_count_appends(); also -1 if a log could not take them.
 * Errors: ERR_DAMAGED (a file is missing; nothing was changed), ERR_DISK,
 * ERR_FULL, ERR_LIMIT, ERR_TOO_LARGE. */
MUST_USE enum err redo_logs(struct disk *disk, const char *folder,
                            struct redo_options options, int64_t *appends,
                            struct gaps *gaps, struct why *why);
/* The appends in all write-ahead files; -1: a file is missing or damaged.
 * Blocks. */
int64_t redo_count_appends(struct disk *disk, const char *folder);

/* What redo_logs() would do, for commands that change no file. */
struct redo;

/* Reads the write-ahead files, also beside a running broker. Blocks. *out is
 * set also after an error. Errors: as redo_logs(). */
MUST_USE enum err redo_preview(struct disk *disk, const char *folder,
                               struct redo **out, struct why *why);
/* The offset up to which a replay fills the log with this folder name; -1: it
 * has nothing for that log. */
int64_t redo_end_of(const struct redo *redo, struct str name);
/* A folder that ends below this offset is older than the write-ahead log.
 * INT64_MAX: its leader epochs show that. -1: unknown. */
int64_t redo_start_of(const struct redo *redo, struct str name);
/* The logs that could not take their appends. Borrowed. */
const struct gaps *redo_gaps(const struct redo *redo);
typedef void (*redo_batches_cb)(void *arg, struct str batches);
/* Gives the batches that a replay would write to that log, in order. Reads the
 * files again. Errors: as redo_preview(). */
MUST_USE enum err redo_each_append(struct redo *redo, struct str name,
                                   redo_batches_cb each, void *arg,
                                   struct why *why);
void redo_free(struct redo *redo);

#endif
