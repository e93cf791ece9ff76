/* log_change.h - changes of a log that need several syncs, without blocking.
 *
 * Disk threads read and sync. Logs that change at the same time share a barrier
 * for each step (wal/barrier.h). A log has one change at a time. Nobody may
 * append to it or cut it until done() or log_change_finish().
 *
 * All calls and callbacks happen on the owner loop. */
#ifndef LOG_LOG_CHANGE_H
#define LOG_LOG_CHANGE_H

#include "storage/log/log.h"
#include "storage/log/log_unsynced.h"

enum log_change_kind {
    LOG_CHANGE_SYNC,     /* syncs all pending files, and stores the point */
    LOG_CHANGE_LOAD,     /* loads the batches from offset on into the cache */
    LOG_CHANGE_TRUNCATE, /* as log_truncate() */
    LOG_CHANGE_RESTART,  /* as log_restart_at() */
};

struct log_change_order {
    enum log_change_kind kind;
    int64_t offset;
    /* The ends of the log have moved, but not on disk yet. May be NULL. */
    void (*moved)(void *arg);
    /* Later, exactly once, and before a close ends.
     * Errors: ERR_CANCELLED (also by a close), ERR_FULL (nothing was cut),
     * and those of log_truncate(). */
    void (*done)(void *arg, enum err err);
    void *arg;
};

void log_change_start(struct log *log, const struct log_change_order *order);
bool log_is_changing(const struct log *log);
/* Whether the start must stay. It may rise while a change waits for space. */
bool log_change_holds_start(const struct log *log);
/* Whether a running change may still remove records. */
bool log_will_cut(const struct log *log);
/* Stops a load or a cut, unless a crash could already complete it. */
void log_change_cancel(struct log *log);
/* The same, but it completes such a cut now, and blocks for that. */
void log_change_finish(struct log *log);

/* The next change syncs this file of the log's folder before it cuts. */
void log_sync_kept(struct log *log, const char *path);
/* Whether a recovery or a cut is not on disk yet. */
bool log_needs_sync(const struct log *log);

#endif
