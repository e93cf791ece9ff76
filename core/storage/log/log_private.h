/* log_private.h - struct log, for the files that share the work on it:
 *
 *   log.c          open, close, what is small
 *   log_append.c   the queue, the write, the roll
 *   log_copy.c     a leader's batches, on a follower
 *   log_recover.c  from files to a log
 *   log_folder.c   what its folder has
 *   log_rebuild.c  one segment, read again
 *   log_replay.c   the producers' state, from files and batches
 *   log_handover.c the producers' state, from a leader to an empty copy
 *   log_cut.c      truncation, the start, retention, removal of files
 *   log_change.c   the same in steps, with the syncs on disk threads
 *   log_compact.c  compaction: compact_run.c reads and writes
 *   log_piece.c    verified batches for the repair of another copy
 *   log_damage.c   the list of damaged ranges
 *   log_segments.c the record of closed segments and of the start
 *   log_txn.c      open and aborted transactions, the last stable offset
 *   log_aborts.c   checks and rebuilds the indexes of aborts
 *   log_read.c     ranges for readers
 *   log_find.c     searches by time
 *   log_tier.c     the two starts, and the objects between them
 *
 * Invariants (log_check()):
 * 1. start <= visible <= end <= next; flushed <= end.
 * 2. segments are sorted by base, the last one is active, and each begins
 *    where the one before it ended (but for damage).
 * 3. queue is sorted by offset; what is in it lies in [end, next). */
#ifndef LOG_LOG_PRIVATE_H
#define LOG_LOG_PRIVATE_H

#include "storage/files/epochs_core.h"
#include "storage/log/flush.h"
#include "storage/log/log.h"
#include "storage/files/scan.h"

static inline struct log_append *log_append_of(struct list *node)
{
    return container_of(node, struct log_append, node);
}

/* Segments on their way out: renamed, and after a while removed. */
struct log_doomed {
    struct list node;
    struct log *log;
    struct work work;
    struct env_timer timer;
    struct env_fence fence;
    bool working;  /* the timer has fired */
    uint32_t next; /* the segment whose files are removed next */
    uint32_t count;
    int64_t bases[];
};

struct log_compaction;
struct producer_state;

enum log_state { LOG_OPEN, LOG_CLOSING, LOG_FENCED };

/* The state of a log's running repair. */
struct log_repair_hooks {
    /* Cancels it, unless its swap is due. If the log closes, log_close_step()
     * follows when the repair has ended. */
    void (*stop)(struct log_repair_hooks *hooks);
    /* Before the log is cut at its end: cancels it, or completes a swap that
     * has begun. Blocks. Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
    enum err (*cut)(struct log_repair_hooks *hooks, struct why *why);
    /* Frees it, after a simulated crash. */
    void (*forget)(struct log_repair_hooks *hooks);
    bool holds_segments; /* none may be taken out of the log */
};

/* The state of a log's running change. */
struct log_change_hooks {
    /* Lets it look whether its next step is due. */
    void (*wake)(struct log *log);
    /* Frees it, after a simulated crash. */
    void (*forget)(struct log *log);
    /* It cuts nothing more, and has met a full disk: old segments may go. */
    bool is_stalled;
};

struct log_damage_state {
    pthread_mutex_t lock; /* guards list and is_posted */
    struct damage_list list;
    _Atomic bool any;
    bool is_open; /* recovery has ended */
    bool is_posted;
    bool is_unsaved;
    /* The producers and aborts of unreadable batches were not replayed. So only
     * a repair or the next start may clear those ranges. */
    bool has_skipped_sectors;
    struct mail mail;
    struct env_timer retry; /* stores the list */
    void (*changed)(void *arg);
    void *changed_arg;
};

struct log_segments_job;

/* The folder's record of the segments. */
struct log_listed {
    pthread_mutex_t lock;         /* held while the list is written */
    _Atomic uint32_t version;     /* a job with an older list writes nothing */
    struct log_segments_job *job; /* NULL: none */
    int64_t point_base;           /* the stored point's, for the last version */
    int64_t end;                  /* the file has no entry that ends above */
    int64_t clean_end;            /* of the last compaction; -1: none */
    bool is_stale;
    _Atomic int64_t asked_start; /* of the last log_store_start() */
    pthread_mutex_t start_lock;  /* guards start, log-start and purged */
    int64_t start;               /* in the name of the mark; -1: no mark */
};

struct aborted_list;
struct aborted_txn;
struct log_aborts_job;
struct open_txns;

struct log_txn_state {
    _Atomic int64_t aborts_end;  /* no abort has its marker here or above */
    _Atomic int64_t markers_end; /* nor has any transaction */
    _Atomic int64_t holder;      /* see log_stable_holder() */
    _Atomic uint32_t changes;    /* see log_aborts_toggle() */
    _Atomic bool is_rebuilding;  /* the mail or the job pins the log */
    bool has_failed;             /* the last rebuild has, and that was logged */
    bool needs_markers; /* the next repair must close the segments with markers
                         */
    struct mail mail;
    struct log_aborts_job *job; /* NULL: none */
};

struct log {
    struct env *env;
    char *folder;
    char *topic;
    struct log_config config;
    struct log_producers *producers; /* borrowed; may be NULL */
    void (*failed)(void *arg, const struct why *why);
    void *failed_arg;
    struct wakeup *start_raised;
    struct retire retire;
    struct view view;
    struct flush flush;
    struct log_damage_state damage;
    struct log_listed listed;
    struct log_txn_state txn;
    struct small_files_point loaded; /* the point, at open */
    struct watch flushed_watch;
    struct epochs epochs;        /* changed by the owner, under the lock */
    pthread_mutex_t epochs_lock; /* for questions of others, ... */
    _Atomic int32_t last_epoch;  /* ... most of which are after this one */
    struct segment **segments;   /* one reference each */
    uint32_t segment_count;
    uint32_t segment_capacity;
    int32_t partition;
    enum log_state state;
    uint32_t epochs_crc;    /* of the file, as last loaded or handed over */
    int64_t queued_wall_ms; /* when the queue got its first append */
    int64_t looked_ms;    /* when the active segment's file was last checked */
    bool must_roll;       /* the next batch begins a new segment */
    bool no_epochs;       /* see struct log_options */
    bool unchanged;       /* since it was opened: a stop writes nothing */
    int64_t end_offset;   /* written */
    int64_t guessed_end;  /* see log_guessed_end() */
    int64_t next_offset;  /* given */
    struct list queue;    /* log_append.node: not written yet */
    struct list answered; /* log_append.node: done() is due */
    int64_t queued_bytes;
    struct env_task task;
    struct env_timer flush_timer; /* async: flush_ms */
    int64_t unflushed_records;    /* async: flush_messages */
    int64_t state_saved_ms;       /* of producer-state, and how large it was */
    size_t state_bytes;
    struct view_mark state_mark; /* the synced end at that time */
    /* Old segments wait for a sync that stores their producers' state. */
    bool drop_waits;
    bool holds_expired; /* see log_hold_expired() */
    bool drop_retains;  /* retention wants them gone, at this time: */
    int64_t drop_wall_ms;
    int64_t expired_end;
    _Atomic(struct log_tier *) tier; /* NULL: it was never tiered */
    int64_t local_expired_end;
    int64_t seen_safe_end;  /* the safe end when the log last made room */
    int64_t stalled_end;    /* a safe end that stayed in a closed segment */
    int64_t may_roll_at_ms; /* for local retention */
    /* Dropped segments that reach it stay as *.cut files; 0: none do. */
    int64_t keeps_from;
    int64_t hurries_until_ms; /* see log_space.h */
    bool is_trimmed;          /* since it was opened */
    struct {
        bool is_limited;
        bool is_held;
        int64_t limit;
        int64_t wanted;
        int64_t excess_end;
    } expiry; /* see log_expiry.h */
    struct list doomed;
    struct log_compaction *compaction; /* NULL: nobody has looked yet */
    struct log_repair_hooks *repair;   /* NULL: none is running */
    struct log_change_hooks *change;   /* NULL: none is running */
    char *cut_path; /* of the unsynced copy of a torn tail; may be NULL */
    struct work remove_work;
    struct uuid removed_as;
    char *gone; /* the folder's name on its way out; NULL: it has its own */
    enum err remove_err;
    int remove_tries;
    struct env_timer close_timer;
    bool flush_timer_set;
    bool epochs_changed;  /* and not yet handed to a flush */
    bool roll_failed;     /* and that was told */
    bool state_removed;   /* by the last log_replay(): wants a sync */
    bool has_no_state;    /* it found none, and the log starts above 0 */
    bool replayed_damage; /* since it was opened: stored states may be wrong */
    bool doubts_state;    /* see log_doubts_producers() */
    bool keeps_expired;   /* see log_allow_purging() */
    int64_t (*compact_limit)(void *arg); /* see log_limit_compaction() */
    void *compact_limit_arg;
    bool has_uncommitted; /* see log_uncommitted_path() */
    bool defers_syncs;    /* this recovery or cut may leave them to the flush */
    bool needs_sync;      /* appends must wait for those syncs */
    bool is_left;         /* closed, but never freed: see log_hurry() */
    bool removing;
    bool broken;
    _Atomic int pins;
    _Atomic int64_t purged_end;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* The one that is written to. */
static inline struct segment *log_active(const struct log *log)
{
    return log->segments[log->segment_count - 1];
}

/* Where the segment at the place ends. */
static inline int64_t log_segment_end(const struct log *log, uint32_t at)
{
    return at + 1 < log->segment_count ? log->segments[at + 1]->base
                                       : log->end_offset;
}

/* The offset that the list's segment i ends below. */
static inline int64_t log_high(const struct view_list *list, uint32_t i,
                               struct view_mark visible)
{
    return i + 1 < list->count && list->segments[i]->base != visible.base
               ? MIN(list->segments[i + 1]->base, visible.offset)
               : visible.offset;
}

/* The end of what was written. */
struct view_mark log_end_mark(const struct log *log);
/* Whether all batches since offset 0 are so few that a stop need not store the
 * producers' state. */
bool log_is_tiny(const struct log *log);
/* The bytes by which the log grows before producer-state is stored again. */
uint64_t log_state_interval(const struct log *log);
/* Moves it, for readers too. */
void log_set_end(struct log *log, int64_t offset);
/* The invariants, with must(). */
void log_check(const struct log *log);
/* The log cannot go on: tells options.failed, once. */
void log_fail(struct log *log, const struct why *why);
void log_push_segment(struct log *log, struct segment *segment);
void log_publish(struct log *log);
/* After compact_swap(): publishes the new segments in the place of count closed
 * ones, from at on. Takes its own references. */
void log_replace_segments(struct log *log, uint32_t at, uint32_t count,
                          struct segment *const *fresh, uint32_t fresh_count);
/* Changes of the epochs; give whether something changed. What is cut is saved
 * by the caller, what is assigned goes with the next flush. */
bool log_assign_epoch(struct log *log, int32_t epoch, int64_t offset);
bool log_cut_epochs(struct log *log, int64_t start, int64_t end);
/* In an open log, call it under point_lock_files(). */
MUST_USE enum err log_save_epochs(struct log *log, struct why *why);
/* The checksum of the epochs for a point. It never matches a guessed list, so
 * each start guesses again, even if the file of the guess is missing. */
static inline uint32_t log_vouched_epochs(const struct log *log)
{
    return log->guessed_end > 0 ? ~log->epochs_crc : log->epochs_crc;
}
/* An epoch is on the disk before a batch of it counts as flushed, and need not
 * be before: the next sync saves what has changed. With each write, for a sync
 * that was asked for before may be the one that takes it. */
void log_flush_epochs(struct log *log);
/* A scan of one of its files, with a look at the epochs. */
void log_scan_init(struct log *log, struct scan *scan,
                   const struct lazy_handle *handle, uint64_t from,
                   uint64_t end);
/* Any thread. log_epoch_of() by the list of this copy alone. */
int32_t log_local_epoch_of(struct log *log, int64_t offset);
/* "orders-3", for messages. */
const char *log_name(const struct log *log, char text[300]);

/* Readers see offsets below it; also back. */
void log_show(struct log *log, int64_t offset);

/* log_append.c */
void log_append_init(struct log *log);
/* Writes the queue now, instead of at the end of the turn. */
void log_append_write_queued(struct log *log);
/* Everything that can be written is. */
void log_append_stop(struct log *log);
/* Writes checked batches at once; done() is not called. Errors: ERR_FULL (also
 * at the reserve, or with is_urgent at half of it), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_append_now(struct log *log, struct log_append *appends,
                                 int count, bool is_urgent);
/* What is queued is answered with err. */
void log_append_drop(struct log *log, enum err err);
struct point_file *log_state_file(struct log *log, const char *name,
                                  int64_t offset, bool deep);
/* Errors: ERR_FULL, ERR_DISK: nothing has changed. */
MUST_USE enum err log_roll(struct log *log, struct why *why);

/* log_recover.c */
MUST_USE enum err log_recover(struct log *log,
                              const struct log_options *options,
                              struct log_recovery *report, struct why *why);
/* The segment of this base anew, cut at position. Synced, unless the log defers
 * its syncs. */
MUST_USE enum err log_rebuild_cut_segment(struct log *log, struct segment *old,
                                          uint64_t position,
                                          struct segment **out,
                                          struct why *why);

/* log_damage.c. Every damaged offset belongs to a segment of the list: a start
 * puts an empty file in the place of a missing one. The file of a segment may
 * still be missing or short, if that happened while the log was open. */
void log_damage_init(struct log *log, const struct log_options *options);
/* Recovery has ended: changes are sent to the owner loop from now on. */
void log_damage_open(struct log *log);
void log_damage_fini(struct log *log);
/* Any thread. log_damage_report() for a reader of this segment: ignored if the
 * segment was deleted or replaced meanwhile. Returns whether it was new. */
bool log_damage_found(struct log *log, const struct segment *segment,
                      const struct log_damage *damage, const char *what);
/* Owner loop. A range that was unreadable gets the cause of this damage, which
 * a later read has found there. */
void log_damage_reread(struct log *log, const struct log_damage *found);
/* Gives a range its true cause, if the scan has taken bad sectors for wrong
 * bytes. Returns the `what` for log_damage_found(). scan: NULL is accepted. */
const char *log_damage_explain(struct log *log, const struct scan *scan,
                               struct log_damage *range, const char *what);
/* Owner loop; blocks. Removes a range that was repaired or given up. Call it
 * after the new segments are on disk and published, also if no range goes:
 * their gaps are recorded as intended. Errors: ERR_FULL, ERR_LIMIT, ERR_DISK:
 * the range is removed all the same, and storing that is retried. */
MUST_USE enum err log_damage_clear(struct log *log, int64_t from, int64_t to,
                                   struct why *why);
/* Owner loop. Removes the offsets below the start and from the end on. */
void log_damage_trim(struct log *log);
/* Owner loop; blocks. Errors: as log_damage_clear(). */
MUST_USE enum err log_damage_store(struct log *log, struct why *why);

/* log_segments.c */
void log_segments_init(struct log *log);
void log_segments_fini(struct log *log);
/* The closed segments that end by end. The caller frees the entries. */
struct recover_list log_segments_list(struct log *log, int64_t end);
/* Stores the list on a disk thread, if it is out of date. */
void log_segments_update(struct log *log);
/* Stores the list of the segments that end by end. Blocks. */
MUST_USE enum err log_segments_store(struct log *log, int64_t end, bool syncs,
                                     struct why *why);
/* Before a truncation: drops the entries from base on. Blocks. */
MUST_USE enum err log_segments_cut(struct log *log, int64_t base,
                                   struct why *why);
/* Any thread; blocks. Saves the start in its file, one caller at a time. */
MUST_USE enum err log_save_start(struct log *log, int64_t offset,
                                 struct why *why);
/* Any thread. Raises the start that the folder records, before the segments
 * below it go. -1 removes the record. Not synced. */
MUST_USE enum err log_mark_start(struct log *log, int64_t offset,
                                 struct why *why);
/* Before the segments below start go: no recovery will take them for lost. */
MUST_USE enum err log_mark_deletion(struct log *log, int64_t start,
                                    struct why *why);

/* log_txn.c */
/* NULL: the log ignores transactions. */
struct txn_ledger *log_ledger(const struct log *log);
/* The batch was written to the active segment, which does not count it yet. */
void log_txn_wrote(struct log *log, const struct batch_header *h,
                   const void *batch);
/* Raises txn.aborts_end to what the segments have. */
void log_txn_count_aborts(struct log *log);
/* Publishes the stable end that follows from the visible one. has_moved: its
 * position may have changed, even if its offset has not. */
void log_show_stable(struct log *log, bool has_moved);
/* Any thread. log_find_aborted() in these segments. */
MUST_USE enum err log_search_aborted(struct log *log,
                                     const struct view_list *list, int64_t from,
                                     int64_t to, struct aborted_list *out);

/* log_aborts.c */
/* The producers' state as of offset is loaded. Makes the unchecked indexes
 * exact below that offset, and cuts them there. Blocks. */
MUST_USE enum err log_aborts_check(struct log *log, int64_t offset,
                                   uint64_t *read_bytes, struct why *why);
/* The replay has completed the unchecked indexes: stores them. */
MUST_USE enum err log_aborts_settle(struct log *log, struct why *why);
/* Before and after a replay that changes indexes which readers know. Committed
 * reads fail in between. */
static inline void log_aborts_toggle(struct log *log)
{
    (void)atomic_fetch_add(&log->txn.changes, 1);
}
/* Sets the ledger's proof, before the state as of offset is saved. */
void log_aborts_prove(struct log *log, int64_t offset);
/* Any thread. Fills the empty set with the transactions that were open at the
 * base of the list's segment `at`. Errors: ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_find_open_txns(struct log *log,
                                     const struct view_list *list, uint32_t at,
                                     struct open_txns *out, struct why *why);
/* Any thread. Rebuilds the indexes that are reported as damaged. */
void log_rebuild_aborts(struct log *log);
void log_aborts_free(struct log *log);

/* log_read.c */
/* Owner loop. Where the batch at offset begins, or its segment's end if there
 * is no such batch. After a miss or a read error, the position is unknown. */
struct view_mark log_mark(struct log *log, int64_t offset);
/* Any thread. How many bytes of the list's segment `at` lie below the mark.
 * Errors, only for an unknown position: ERR_DAMAGED, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_limit(struct log *log, const struct view_list *list,
                            uint32_t at, struct view_mark visible,
                            uint64_t *out);
/* Any thread. segment_take() for a reader that ends at offset high: lets old
 * checks expire, and reports a missing file.
 * Errors: ERR_DAMAGED, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_take_segment(struct log *log, struct segment *segment,
                                   int64_t high, struct lazy_handle **out,
                                   struct why *why);
/* Any thread. The scan stands before a bad batch, at offset or above. Reports
 * it, and moves behind it. high: where the segment ends. Returns whether
 * readers did not know these bytes yet. */
bool log_found_damage(struct log *log, struct segment *segment,
                      struct scan *scan, int64_t offset, int64_t high,
                      const char *what);
/* Any thread. The next good batch of a scan over the segment, in [*low, high).
 * Reports damage and steps over it. *low moves behind the batch.
 * Errors: ERR_NOT_FOUND (the end), ERR_DISK. */
MUST_USE enum err log_scan_next(struct log *log, struct segment *segment,
                                struct scan *scan, int64_t *low, int64_t high,
                                struct scan_batch *out, struct why *why);
/* Owner loop. segment_find() in the segment at this place, which reports the
 * damage on its way and steps over it. */
MUST_USE enum err log_find_batch(struct log *log, uint32_t at, int64_t offset,
                                 struct segment_spot *spot);

/* log_replay.c: the producers know what the log holds below its end. Removes
 * stored state that is not from below the end. */
MUST_USE enum err log_replay(struct log *log, uint64_t *read_bytes,
                             struct why *why);

/* The same in an open log, after it has removed the stored states above base.
 */
MUST_USE enum err log_replay_from(struct log *log, int64_t base,
                                  struct why *why);

/* Tells producers about the batches of segments. */
struct log_notes {
    struct log *log;
    struct log_producers *producers; /* may be NULL */
    struct txn_ledger *ledger;       /* may be NULL */
    struct segment *aborts;          /* gets the aborts; may be NULL */
    int64_t stable_end; /* the high watermark is known to be at least this */
    int64_t damage_end; /* out: of the last damage that was stepped over */
    int64_t from;       /* batches that begin here or above ... */
    int64_t end;        /* ... and end below this offset */
    int64_t wall_ms;
    bool cannot_wait;    /* so bad sectors count as damage, not as an error */
    uint64_t read_bytes; /* counted up */
};

/* Any thread. high: the offset at which the segment ends. */
MUST_USE enum err log_replay_segment(struct log_notes *notes,
                                     struct segment *segment, int64_t high,
                                     struct why *why);

/* Whether memory has the producers' state as of offset. */
bool log_remembers_producers(struct log *log, int64_t offset);
/* Adds the batches that `more` remembers to the log's producers, and replaces
 * the stored states that a start prefers. */
void log_merge_producers(struct log *log, const struct producer_state *more);
/* Any thread. Loads the state that was stored at a segment's base. False: there
 * is none, and state is unchanged. */
bool log_load_producers(const struct log *log, int64_t base,
                        struct producer_state *state);

/* log_cut.c */
/* Where a log that is cut at offset ends: behind the last batch below the one
 * that holds it. A gap or bad bytes between the two go as well. at: the
 * segment. Errors: ERR_DISK, ERR_DAMAGED. */
MUST_USE enum err log_cut_mark(struct log *log, int64_t offset, uint32_t *at,
                               struct view_mark *mark, struct why *why);
/* The largest timestamp of the segment; of its file where no batch has one. */
int64_t log_segment_time(struct log *log, struct segment *segment,
                         int64_t wall_ms);
/* The time that retention takes for the segment at this place. */
int64_t log_retain_time(struct log *log, uint32_t at, int64_t wall_ms);
/* Takes the segments out that lie below the start. */
void log_drop_unreachable(struct log *log);
/* After a sync: takes out the segments that have waited for it. */
void log_drop_waiting(struct log *log);

/* With less free space, tiered logs give up records that the store has. */
static inline uint64_t log_short_bytes(const struct log *log)
{
    return 3 * (uint64_t)log->config.reserve_bytes;
}

/* log_tier.c; any thread. */
struct log_object;
struct log_objects;
struct log_tier_read;
static inline struct log_tier *log_tier_of(const struct log *log)
{
    return atomic_load_explicit(&log->tier, memory_order_acquire);
}
/* The log's start if it has objects; otherwise -1. */
int64_t log_history_start(const struct log *log);
void log_list_objects(const struct log *log, struct log_objects *objects);
/* The objects that overlap [from, to), in order. */
void log_each_object(const struct log *log, int64_t from, int64_t to,
                     void (*each)(void *arg, const struct log_object *object),
                     void *arg);
/* The tier's read(), for an offset of log_reads_store(). Sets `until`. */
MUST_USE enum err log_read_store(struct log *log, struct log_tier_read *read);
/* These three correct a local answer by the objects. */
int64_t log_tier_newest_ms(const struct log *log, int64_t newest_ms);
int32_t log_tier_epoch_of(const struct log *log, int64_t offset, int32_t epoch);
void log_tier_epoch_end(const struct log *log, int32_t leader_epoch,
                        int32_t *found_epoch, int64_t *end_offset);
/* At most the segment's bytes above tiered_end; 0 only if it is empty. */
uint64_t log_untiered_bytes(const struct log *log,
                            const struct segment *segment, int64_t tiered_end);

/* log_compact.c */
/* Whether segments may be replaced: none is taken out of the log meanwhile. */
bool log_compact_is_busy(const struct log *log);
/* Before the log is cut at its end: no segment is replaced any more, and the
 * log counts as never compacted. Blocks, at most until a segment has taken its
 * place. Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err log_compact_void(struct log *log, struct why *why);
/* The log closes: log_close_step() follows when it is not busy any more. */
void log_compact_stop(struct log *log);
/* A repair has ended. is_changed: it has replaced segments. */
void log_compact_resume(struct log *log, bool is_changed);
void log_compact_free(struct log *log);

/* Whether a repair is running and needs all segments to stay. */
static inline bool log_repair_holds_segments(const struct log *log)
{
    return log->repair != NULL && log->repair->holds_segments;
}

/* log_change_holds_start(), for the files that a change calls. */
static inline bool log_start_is_held(const struct log *log)
{
    return log->change != NULL && !log->change->is_stalled;
}

/* The hook stop(), if a repair is running. */
static inline void log_repair_stop(struct log *log)
{
    if (log->repair != NULL) {
        log->repair->stop(log->repair);
    }
}

/* The hook cut(), if a repair is running. */
static inline enum err log_repair_void(struct log *log, struct why *why)
{
    return log->repair == NULL ? ERR_NONE : log->repair->cut(log->repair, why);
}

/* log_remove.c */
/* Takes count segments from at on out of the log: renames their files now,
 * removes them later. The caller publishes the list.
 * Errors: those of disk_rename(); the next start may find a segment again. */
MUST_USE enum err log_drop_segments(struct log *log, uint32_t at,
                                    uint32_t count, bool newest_first,
                                    struct why *why);
/* Gives up removals that have not begun; the next start finds the files. */
void log_doomed_stop(struct log *log);
/* Removes the log's folder, then frees the log. Nobody uses it any more. */
void log_remove_folder(struct log *log);

/* log.c */
/* Frees the log if nothing is in the way; else it is called again. */
void log_close_step(struct log *log);
/* Frees it and tells who asked for that. */
void log_free_done(struct log *log);

/* log_purged.c. Any thread; durable on return. */
MUST_USE enum err log_raise_purged(struct log *log, int64_t offset,
                                   struct why *why);

#endif
