/* flush.h - group commit: one sync of a log in flight, no clock.
 *
 * Happy path:
 * 1. flush_wrote() for what was written; flush_now() where it shall be synced.
 * 2. If no sync is in flight, one begins: it captures the written end and the
 *    segments that are dirty. Appends go on meanwhile.
 * 3. When it ends, everything below the captured end is on the disk: advanced()
 *    is called, and the next sync begins if there was another flush_now().
 *
 * A small write may go to the write-ahead log instead of step 2 (flush_wal.c).
 * The flushed end then runs ahead of what the segments have on disk, and so of
 * the stored point, until the next direct sync.
 *
 * If hundreds of logs sync or store points at once, their jobs wait for syncs
 * of the whole volume (wal/barrier.h) in place of their own. The order of their
 * steps stays the same.
 *
 * The flushed point and the producers' state are stored beside, each second and
 * each 64 MiB while they change: an idle log sets no timer. Each sync notes the
 * point that it makes (point.h).
 *
 * A sync or a write of a point that fails calls failed(), once; from then on
 * nothing advances. Where it is for want of descriptors (ERR_LIMIT), or of
 * space for a file that is needed, it is done again, a little later; a point
 * that finds no space waits for the next one. Threads: the owner's loop; jobs
 * run on disk threads. */
#ifndef LOG_FLUSH_H
#define LOG_FLUSH_H

#include "storage/files/point.h"
#include "storage/log/view.h"
#include "storage/wal/wal.h"

struct flush_calls {
    /* The flushed end has moved. */
    void (*advanced)(void *arg);
    /* A point is made: its segment's times into it. */
    void (*describe)(void *arg, struct small_files_point *point);
    /* One is to be stored: the indexes of its segment to their files. */
    void (*spill)(void *arg, int64_t base);
    /* The producers' state as of the offset, one file; or NULL. */
    struct point_file *(*state)(void *arg, int64_t offset);
    void (*failed)(void *arg, const struct why *why);
    /* Nothing is in flight any more, or a sync waits for its next try. */
    void (*idle)(void *arg);
};

/* A segment to be synced, with a reference; its indexes too. */
struct flush_item {
    struct segment *segment;
    bool indexes;
    uint32_t writes; /* of its .log, when the job began to wait for a barrier */
};

struct flush_job {
    struct barrier_job base;
    bool seals; /* the log closes, and this completes what is on the disk */
    bool leaves_wal; /* after a roll: it stores the point, not only notes it */
    uint32_t cuts;
    struct view_mark mark;
    struct flush_item *items;
    uint32_t item_count;
    struct point_file *files;
    char *kept;                     /* as flush.kept */
    struct small_files_point point; /* of the mark */
    bool bars_wal;                  /* as flush.bars_wal */
    bool folder;
    bool parent;
    bool lacks_room; /* for a file that is needed */
    bool lost_kept;  /* until flush_take_lost_kept() */
    enum err err;
    struct why *why; /* mem_; NULL when all went well */
};

struct flush_point_job {
    struct barrier_job base;
    uint32_t cuts;
    struct small_files_point point;
    struct point_file *state; /* may be NULL */
    int64_t lowers_from;      /* the synced end before a truncation; -1: none */
    bool has_saved_state;
    enum err err;
    struct why *why; /* mem_; NULL when all went well */
};

/* A log's side of the write-ahead log. An offset of -1 means: none. */
struct flush_wal {
    struct wal_member member;
    struct view_mark added;   /* all below it is flushed, or on its way there */
    struct view_mark syncing; /* the end of the running sync */
    int64_t added_end;        /* the same as added, but a refusal keeps it */
    int64_t checkpoint_end;   /* a checkpoint waits for this synced end */
    int64_t visible;          /* in the last record */
    int64_t offered_end;      /* of the last flush_offer() */
    /* Has the added bytes that are not synced; NULL: there are none. It holds a
     * reference, and a place of open_files_reserve(). */
    struct segment *segment;
};

struct flush {
    struct env *env; /* from here on, only for the files of storage/log */
    const char *folder;
    char *sibling; /* may be NULL */
    const struct flush_calls *calls;
    void *arg;
    struct view_mark written;
    struct view_mark flushed; /* on disk: in segments or the write-ahead log */
    struct view_mark synced;  /* on disk in segments */
    struct flush_wal wal;
    pthread_mutex_t sync_lock; /* held over a sync of .log files; guards: */
    bool has_failed_sync;
    struct point point;
    struct view_mark stored;  /* the point, as far as jobs have ended */
    struct view_mark state;   /* of the last point that came with a state */
    struct flush_item *items; /* dirty; taken by the next sync */
    uint32_t item_count;
    uint32_t item_capacity;
    struct point_file *files;
    char *kept; /* the name of a file to sync; may be NULL */
    struct flush_job job;
    struct flush_point_job point_job;
    struct env_timer timer;
    struct env_timer retry;    /* of the job, which is busy meanwhile */
    uint64_t client;           /* of the next sync; 0: not known yet */
    struct disk_names *parent; /* may be NULL */
    uint64_t name_number;      /* of the folder there */
    bool retries;              /* and that was told */
    bool awaits_room;          /* it retries because the disk is full */
    bool bars_wal;             /* until a direct sync has ended */
    bool folder_dirty;
    bool parent_dirty;
    bool wanted;
    bool wants_direct; /* also if the write-ahead log has everything */
    bool busy;
    bool point_busy;
    bool point_due;
    bool visible_lags; /* in the stored point */
    bool timer_set;
    bool takes_steps;        /* its jobs are those of BARRIER_STEPS */
    bool holds_point;        /* see flush_lower_soon() */
    _Atomic bool only_seals; /* it closes, and all its records are flushed */
    bool closing;
    bool complete; /* and the indexes at its end are: in their files */
    bool sealed;   /* and these are on the disk */
    bool broken;
};

struct flush_options {
    struct env *env;
    const char *folder;              /* borrowed */
    const struct flush_calls *calls; /* borrowed */
    void *arg;
    uint64_t key;                   /* of the jobs on disk threads; even */
    struct view_mark mark;          /* all below it is on the disk */
    struct small_files_point point; /* as stored */
    const char *sibling;            /* as in struct log_options; copied */
    struct wal *wal;                /* borrowed; NULL: none */
    struct uuid topic_id;
};

/* Nothing is pending. options: borrowed for the call; what they point to, for
 * life. */
void flush_init(struct flush *flush, const struct flush_options *options);
/* Must be idle. */
void flush_fini(struct flush *flush);

/* Bytes up to mark were written; the last ones to this segment. */
void flush_wrote(struct flush *flush, struct segment *segment,
                 struct view_mark mark);
/* This client's bytes are among what was written. The next sync is a job of the
 * first client that said so: it has waited longest. 0 is accepted. */
void flush_for(struct flush *flush, uint64_t client);
/* The end lies in a new segment now. */
void flush_moved(struct flush *flush, struct view_mark mark);
/* Names in the folder have changed, or its own is new: they are synced too. */
void flush_renamed(struct flush *flush);
/* The next sync is a direct one, and the write-ahead log takes no append before
 * it has ended. */
void flush_bar_wal(struct flush *flush);
void flush_created(struct flush *flush, struct disk_names *parent);
/* The segment's indexes are complete: synced with it, and the point stored. */
void flush_sealed(struct flush *flush, struct segment *segment);
/* Takes file, which may be NULL: saved once what was written is on the disk. */
void flush_file(struct flush *flush, struct point_file *file);
/* The caller has saved this file itself, so no job may write an older version.
 * In an open log, call it under point_lock_files(). */
void flush_cancel_file(struct flush *flush, const char *path);
/* The producers' state as of offset that a roll has asked to store; NULL: it is
 * stored, or its sync lacks space or descriptors. */
const struct point_file *flush_pending_state(const struct flush *flush,
                                             int64_t offset);
/* All that was written so far shall be on the disk. */
void flush_now(struct flush *flush);
/* The same, in the segments themselves. */
void flush_direct(struct flush *flush);
/* Stores the point now, if it is behind. */
void flush_point_now(struct flush *flush);
/* The visible end has risen. A point that was stored with a lower one is stored
 * again within a second. */
void flush_shown(struct flush *flush, int64_t visible);
/* Whether the stored point lies in a segment that begins at base or above. If
 * only the flushed end does, stores it, even if its offset has not changed. */
bool flush_store_from(struct flush *flush, int64_t base);
/* Before bytes are cut off: mark becomes the stored point, unless it lies above
 * the flushed end, as the point never does; jobs in flight store nothing above
 * it any more. A lowered point has no created_ms, which makes a start sync the
 * log. Blocks. */
MUST_USE enum err flush_lower(struct flush *flush, struct view_mark mark,
                              struct why *why);
/* Must be idle, with all bytes synced. Stores that point on a disk thread, and
 * takes state, which may be NULL. No other point is noted or stored until
 * flush_release_point(). */
void flush_lower_soon(struct flush *flush, struct view_mark mark,
                      struct point_file *state);
void flush_release_point(struct flush *flush);
/* Around the steps of log_change.c. The end releases the point. */
void flush_begin_steps(struct flush *flush);
void flush_end_steps(struct flush *flush);
/* The barrier that its jobs may share, or NULL. */
struct barrier *flush_barrier(const struct flush *flush);
/* The next sync includes this file of the folder, which has cut records. */
void flush_kept(struct flush *flush, const char *path);
/* Must be idle. Whether such a file was removed for lack of space, since the
 * last call. */
bool flush_take_lost_kept(struct flush *flush);
/* A recovery's sync waits for its next try, and the caller has synced the
 * segment and the folder. Counts all batches as flushed. Blocks. */
MUST_USE enum err flush_recovered(struct flush *flush);
/* Any thread; blocks. Syncs its .log now. */
MUST_USE enum err flush_sync_segment(struct flush *flush,
                                     struct segment *segment, struct why *why);
/* As flush_lower(), before all segments go, and the log begins again at mark.
 */
MUST_USE enum err flush_restart(struct flush *flush, struct view_mark mark,
                                struct why *why);
/* The log ends at mark now; what is in flight counts up to it. */
void flush_cut(struct flush *flush, struct view_mark mark);
/* Whether nothing is to be synced. */
bool flush_is_clean(const struct flush *flush);
bool flush_is_idle(const struct flush *flush);
/* Idle, and will be until something is written: the point is stored too. */
bool flush_is_at_rest(const struct flush *flush);
/* The log closes: what finds no room is given up, the point too, and nothing
 * advances then.
 * complete: the indexes at its end are in their files. After the next sync the
 * point says that the log is sealed. */
void flush_close(struct flush *flush, bool complete);
/* Forgets the timer and what was asked for and not begun. */
void flush_stop(struct flush *flush);
/* After a simulated crash: what jobs held is freed; flush_fini() follows. */
void flush_abandon(struct flush *flush);

/* ---- flush_wal.c ---- */

/* After flush_wrote() of these batches, which begin at offset from. Copies them
 * to the write-ahead log, if that spares a direct sync. */
void flush_offer(struct flush *flush, int64_t from, const struct iovec *batches,
                 int count);
/* A log that closes leaves the write-ahead log, once its segments are synced.
 * False: not yet; idle() follows. is_removed: its records do not matter. */
bool flush_leave_wal(struct flush *flush, bool is_removed);

#endif
