/* log.h - a partition on disk: the only door to core/log.
 *
 * Kafka's own files in one folder: segments (.log, .index, .timeindex),
 * .snapshot, leader-epoch-checkpoint, partition.metadata; beside them ours: the
 * flushed point, the log start and the five-deep producer state (log/README.md
 * has the bytes). A log does not know of copies, topics' settings or clients;
 * quorum/ keeps its entries in one as well.
 *
 * Threads: one loop owns a log and alone calls what changes it. What readers
 * need (segments, start, flushed end, visible end) is published, so log_read()
 * and the getters marked "any loop" run where the connection lives.
 *
 * A write or a sync that fails ends the process through options.failed: the
 * page cache can no longer be trusted. */
#ifndef LOG_LOG_H
#define LOG_LOG_H

#include "base/uuid.h"
#include "storage/files/damage_core.h"
#include "storage/files/names.h"
#include "storage/producer/producers.h"
#include "io/loop/env.h"
#include "io/loop/wakeup.h"
#include "io/loop/watch.h"

struct epochs;
struct log;
struct log_piece_job;
struct view_list;
struct wal;

struct log_config {
    int64_t segment_bytes;
    int64_t segment_ms;
    int64_t segment_index_bytes;
    int64_t index_interval_bytes;
    int64_t retention_ms;    /* -1: for ever */
    int64_t retention_bytes; /* -1: any size */
    /* These four count only for a tiered log (log_tier.h). */
    int64_t local_retention_ms;    /* -1: for ever */
    int64_t local_retention_bytes; /* -1: any size */
    int64_t roll_bytes;            /* a segment ends here too; 0: it does not */
    int64_t roll_pause_ms;         /* between two rolls by local retention */
    int64_t file_delete_delay_ms;
    int64_t flush_messages; /* async only: sync after so many records ... */
    int64_t flush_ms;       /* ... or so long; INT64_MAX: never by this */
    /* Batches from clients are refused when they would leave less than this
     * free on the volume; 0: no reserve. */
    int64_t reserve_bytes;
    /* So many zeros are written ahead of the end, so that a sync need not store
     * the file's length each time: for a log of many small syncs. 0: none. */
    int64_t room_bytes;
    bool flush_commit; /* true: group commit from each append on */
    bool retain;       /* cleanup.policy contains delete */
    bool compact;      /* ... contains compact; for that: */
    int64_t delete_retention_ms;
    int64_t compaction_lag_ms_min;
    int64_t compaction_lag_ms_max;
    int64_t dirty_millionths_min; /* min.cleanable.dirty.ratio */
    int64_t compact_keys_max;     /* in memory, a run; 0: the usual number */
};

/* What recovery found; for the line that a broker prints at start. */
struct log_recovery {
    int64_t start_offset;
    int64_t end_offset;
    int64_t visible_end;     /* the last run's was at least this */
    int64_t cut_from_offset; /* first offset of the torn tail; -1: none */
    uint64_t cut_bytes;      /* moved to *.cut */
    uint64_t scanned_bytes;  /* of .log files read */
    int64_t damaged_offset;  /* of log_damage_list()'s first range; -1: none */
    char damaged_file[64];   /* of that range */
    uint64_t damaged_position;
    uint32_t damaged_count; /* ranges */
};

struct log_options {
    const char *folder; /* copied */
    struct str topic;   /* copied; for messages */
    int32_t partition;
    struct uuid topic_id; /* into partition.metadata; zero: no such file */
    int64_t start_offset; /* of a new log: 0, the quorum's 1 */
    struct log_config config;
    struct log_producers *producers; /* borrowed until close; NULL: none */
    /* The folder of another log, which must exist after a power cut if this one
     * has records. This log's first sync begins with it, if it exists by then.
     * Copied; may be NULL. */
    const char *sibling;
    /* Of the owner loop, in the parent of the folder. Borrowed until close;
     * NULL: every sync is a direct one. */
    struct wal *wal;
    /* Shared by the logs in one parent folder. Borrowed; may be NULL. */
    struct disk_names *parent;
    bool clean; /* the last stop was clean: trust the indexes */
    /* Other copies can repair it. So missing segments are damage, even where
     * an older version or Kafka may have removed them. */
    bool has_copies;
    /* No version that ignores the file "segments" has used the folder since
     * that file was written. So missing oldest segments are damage. */
    bool trusts_list;
    /* The log should have all records from agreed_start on, whatever its own
     * files say. If it begins later, that is damage. */
    bool has_agreed_start;
    int64_t agreed_start;
    bool no_epochs; /* the owner knows them itself: no file of them is kept */
    /* A disk failure from which the log cannot go on: ends the process. */
    void (*failed)(void *arg, const struct why *why);
    void *failed_arg;
    /* Owner loop, in a later turn: log_damage_list() has changed. Not called
     * for the damage that log_open() finds, nor after log_close(). May be NULL.
     */
    void (*damage_changed)(void *arg);
    void *damage_arg;
    struct wakeup *start_raised; /* is signalled after that; may be NULL */
};

/* Opens the folder, made when absent, and recovers it. Blocks; on the owner
 * loop or before it runs.
 * The flushed end is the log's end then; the visible end is its start, until
 * log_set_visible_end().
 * A folder that belongs to another topic id, which a removal has left, is set
 * aside under the name <folder>.<its id>-stray, and a new one made.
 * report: filled in, also when nothing was wrong.
 * Errors: ERR_DISK, ERR_FULL, ERR_TOO_LARGE (path), ERR_EXISTS (it could not be
 *         set aside). */
MUST_USE enum err log_open(struct env *env, const struct log_options *options,
                           struct log **out, struct log_recovery *report,
                           struct why *why);

/* Syncs, writes the producers' snapshot, the flushed point and the start, and
 * frees the log; done runs when the disk is quiet. */
void log_close(struct log *log, void (*done)(void *arg), void *arg);

/* For a simulator, after simenv_crash(): frees the log, calls nobody, leaves
 * the disk as it is. Ranges must have been unpinned. */
void log_abandon(struct log *log);

/* Once readers have let go, renames the folder to <folder>.<uuid>-delete and
 * removes it; frees the log. done runs then, and only then the folder's name
 * may be used again. What a crash leaves behind, log_sweep() finds. */
void log_remove(struct log *log, void (*done)(void *arg), void *arg);
/* Removes what is named *-delete in the folder of all partitions; at start.
 * Blocks. Errors: ERR_DISK, ERR_NOT_FOUND (no such folder). */
MUST_USE enum err log_sweep(struct disk *disk, const char *folder,
                            struct why *why);

/* The offsets and leader epochs of a log, without its records. */
struct log_outline {
    int64_t start_offset;
    int64_t end_offset;
    int64_t visible_end;
    char *epochs; /* as in the checkpoint file; the caller frees them */
    size_t epochs_bytes;
};

/* Owner loop. Whether somebody has deleted the folder of the open log. */
bool log_has_lost_folder(const struct log *log);
/* Owner loop. */
struct log_outline log_outline(const struct log *log);
/* Makes a folder that opens as a log of this outline, with all its offsets as
 * damage. Blocks. Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err log_write_outline(struct disk *disk, const char *folder,
                                    const struct log_outline *outline,
                                    struct why *why);

/* One batch of a client, of the quorum, of a leader. Caller's memory, in use
 * until done. */
struct log_append {
    uint8_t *batch; /* borrowed; base offset and leader epoch are written in */
    void (*done)(struct log_append *append, enum err err);
    uint64_t client; /* whose it is, as in struct work; 0: the log's own */
    uint32_t bytes;
    int32_t leader_epoch; /* what the log has by then, if that is higher */
    bool from_client;     /* ask options.producers->check(), mind the reserve */
    bool is_in_order;     /* its producer was checked: only take() it */
    bool as_given;        /* a follower's: offset and epoch stay as they are */
    /* Out, valid from done on: */
    bool duplicate; /* was there already; nothing was written */
    enum err err;   /* as done is told */
    int64_t base_offset;
    int64_t last_offset;
    struct list node; /* private */
};

/* Appends a checked batch (wire/batch.h) at the log's end.
 *
 * Offsets are given at once, the write is one writev for all appends of this
 * turn, done comes after it. On disk once the flushed end passed last_offset;
 * for a duplicate that holds as well: wait for the same.
 * Errors (in done): what producers->check() refuses, ERR_RECORD_LIST_TOO_LARGE
 * (over segment_bytes), ERR_FULL (the disk is at its reserve, or full: nothing
 * was written), ERR_LIMIT (no descriptor for the next segment: nothing was
 * either), ERR_OFFSET_OUT_OF_RANGE (as_given, below the end), ERR_DISK,
 * ERR_CLOSED.
 * Source: KIP-98. */
void log_append(struct log *log, struct log_append *append);

/* Owner loop. Writes a leader's batches at once, with their offsets and epochs.
 * A piece of a batch at the end is left out. No append may be queued.
 * Errors: ERR_CORRUPT (a bad CRC, offsets or epochs that go back, an epoch
 * above epoch_max), ERR_FULL (also at the reserve), ERR_LIMIT, ERR_DISK. Some
 * batches may be written even then. */
MUST_USE enum err log_copy(struct log *log, struct str batches,
                           int32_t epoch_max);

struct log_slice {
    uint32_t bytes;
    int64_t records;
};

/* Owner loop. log_copy() for the first batches of another cluster, about 1 MiB.
 * They get the leader epoch in place. out: set only after a success.
 * Errors: ERR_OFFSET_OUT_OF_RANGE (a batch does not begin at the log's end, or
 * an append is queued), ERR_CORRUPT, and those of the disk. Some batches may be
 * written even then. */
MUST_USE enum err log_mirror(struct log *log, uint8_t *batches, uint32_t bytes,
                             int32_t leader_epoch, struct log_slice *out);
/* Owner loop. The next sync is a job of this client, as in struct work. */
void log_sync_for(struct log *log, uint64_t client);
/* Owner loop. The offset that the next append gets. */
int64_t log_next_offset(const struct log *log);

/* Asks for a sync of everything written so far, whatever config.flush_commit
 * says; the flushed end tells when it is done. */
void log_flush(struct log *log);

/* Owner loop. The flushed end as a number to wait on. */
struct watch *log_flushed_watch(struct log *log);
/* Owner loop. Readers see offsets below it: the replica sets it to the high
 * watermark. Never above the end; a lower one than before is ignored (only
 * log_truncate() takes it back). */
void log_set_visible_end(struct log *log, int64_t offset);

/* Any loop. End: of what was written. */
int64_t log_end_offset(const struct log *log);
int64_t log_visible_end(const struct log *log);
int64_t log_flushed_end(const struct log *log);
/* The first offset on this disk. Replication, repair and recovery go by it. */
int64_t log_local_start(const struct log *log);
/* The first offset for clients. The store has those below the local start. */
int64_t log_start_offset(const struct log *log);
/* Owner loop. The base offset of the segment that holds offset. */
int64_t log_segment_base(const struct log *log, int64_t offset);

/* A stretch of one segment file that a reader may send. */
struct log_range {
    int fd; /* for sendfile(); -1 on a simulated disk: use log_range_read() */
    uint64_t position;
    uint32_t bytes;
    int64_t end_offset; /* behind the last whole batch; for counting */
    bool was_read;      /* this call has read all bytes, to verify them */
    void *pin; /* keeps the file open: log_range_unpin() once, any loop */
};

/* Any loop, or a thread that has pinned the log. Gives the bytes from the batch
 * that holds offset on, up to the visible end: at most max_bytes, but with
 * whole_first at least the first batch. The range begins with a whole batch,
 * and lies in one segment. bytes 0: nothing is visible, or the first batch has
 * more than max_bytes. Errors: ERR_OFFSET_OUT_OF_RANGE (below the start, above
 * the end), ERR_DAMAGED (the bytes there are known to be bad), ERR_LOADING
 * (log_tier.h), ERR_DISK.
 * Source: KIP-74. */
MUST_USE enum err log_read(struct log *log, int64_t offset, uint32_t max_bytes,
                           bool whole_first, struct log_range *out);
/* How many bytes log_read() could give in all from a local offset on, at most
 * limit; cheap: for min_bytes. */
uint64_t log_readable_bytes(struct log *log, int64_t offset, uint64_t limit);

/* Where a follower's last read ended, to spare the next one a search. Zero is
 * valid. A truncation makes it invalid. */
struct log_cursor {
    int64_t offset; /* private, all */
    int64_t base;
    uint64_t position;
};

/* Owner loop. log_read() for a follower: up to the log's end, at least one
 * batch, and with the batches that compaction has emptied. */
MUST_USE enum err log_read_written(struct log *log, int64_t offset,
                                   uint32_t max_bytes,
                                   struct log_cursor *cursor,
                                   struct log_range *out);
MUST_USE enum err log_range_read(const struct log_range *range, void *into,
                                 struct why *why);
void log_range_unpin(struct log_range *range);

/* Damage: the offset ranges for which this copy lacks good batches (struct
 * log_damage, in damage_core.h). The list survives a restart, lies between the
 * log's start and end, and shrinks with both. A read at such an offset fails
 * with ERR_DAMAGED; a read before it stops there.
 *
 * A missing segment leaves the start and the end as they were. To go on behind
 * a range of LOG_DAMAGE_OLDEST, raise the start to its end. To give up any
 * other range, run a struct log_repair with accepts_loss.
 *
 * Any thread. Copies the ranges, sorted and merged, over those of `out`. */
void log_damage_list(struct log *log, struct damage_list *out);
/* Any thread; takes no lock. */
bool log_is_damaged(const struct log *log);
/* Any thread. Finds the first range that overlaps [from, to). out: may be NULL.
 */
bool log_damage_in(struct log *log, int64_t from, int64_t to,
                   struct log_damage *out);
/* Owner loop. Turns LOG_DAMAGE_OLDEST into LOG_DAMAGE_SKIPPED. */
void log_damage_skip_oldest(struct log *log);
/* Any loop, or any thread with a pin. Adds a range, and logs it if it is new.
 * what: the reason, for that line; NULL: damage_cause_text(). */
void log_damage_report(struct log *log, const struct log_damage *damage,
                       const char *what);

/* A found offset; offset -1: none. */
struct log_found {
    int64_t offset;
    int64_t timestamp_ms;
    int32_t leader_epoch; /* -1: unknown */
};

/* Any thread; reads files. First record at or after timestamp_ms, below the
 * visible end. The log must not be closed meanwhile (hold a pin: log_pin()).
 * Errors: ERR_DAMAGED (by the times around it, the record may be in a damaged
 * range), ERR_LOADING (struct log_time_job waits for that), ERR_DISK. */
MUST_USE enum err log_find_time(struct log *log, int64_t timestamp_ms,
                                struct log_found *out, struct why *why);
/* The same: the record with the largest timestamp. */
MUST_USE enum err log_find_max_timestamp(struct log *log, struct log_found *out,
                                         struct why *why);
/* Any loop. The log stays open until log_unpin(), though log_close() and
 * log_remove() may have been called. */
void log_pin(struct log *log);
void log_unpin(struct log *log);

/* Owner loop. A new leader epoch begins at the log's end. It is on disk before
 * a batch of it counts as flushed; an epoch without one need not be.
 * Errors: ERR_DISK (the log cannot go on). Source: KIP-101. */
MUST_USE enum err log_begin_epoch(struct log *log, int32_t leader_epoch,
                                  struct why *why);
/* Owner loop. The owner no longer leads: appends that are not written yet get
 * ERR_CANCELLED, and an epoch without a batch is forgotten. */
void log_end_epoch(struct log *log);
/* Owner loop. Borrowed while the log is open. */
const struct epochs *log_epochs(const struct log *log);
/* Owner loop. An epoch that is listed to end at or below this offset may end
 * earlier, because the list was rebuilt around damage. 0: all ends are known.
 */
int64_t log_guessed_end(const struct log *log);
/* Owner loop. The last epoch of the log; -1: none. */
int32_t log_last_epoch(const struct log *log);
/* Any loop. For OffsetForLeaderEpoch: the largest epoch <= leader_epoch and
 * where it ends; (-1, -1) when leader_epoch is above all.
 * Source: KIP-279. */
void log_epoch_end(struct log *log, int32_t leader_epoch, int32_t *found_epoch,
                   int64_t *end_offset);
/* Any loop. The epoch that offset was written in; -1: unknown. */
int32_t log_epoch_of(struct log *log, int64_t offset);

/* Owner loop. Compaction removes expired tombstones and markers only while this
 * is allowed, which it is at first. Forbid it while a replica is out of sync.
 * That replica would keep a deleted key, or give a transaction's records the
 * outcome of the producer's next transaction. */
void log_allow_purging(struct log *log, bool is_allowed);
/* Any thread. The log may lack tombstones and markers below this offset. */
int64_t log_purged_end(const struct log *log);
/* Owner loop; blocks. The leader has purged up to an offset behind this log's
 * end. Stores that offset, and lists all batches as LOG_DAMAGE_OUTDATED, so
 * that a repair replaces them. Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err log_miss_tombstones(struct log *log, int64_t purged_end);

/* Owner loop. A name for uncommitted records that are cut. */
void log_uncommitted_path(struct log *log, char path[NAMES_PATH_BYTES]);
/* Owner loop. Removes such files after a day, or when space is short. Gives
 * whether any remain. */
bool log_expire_uncommitted(struct log *log, int64_t wall_ms);
/* A free name for bytes that are cut: <base>.cut, <base>.1.cut and so on. */
void log_cut_path(const struct log *log, int64_t base,
                  char path[NAMES_PATH_BYTES]);
/* Owner loop. Cuts everything from offset on; durable on return. */
MUST_USE enum err log_truncate(struct log *log, int64_t offset,
                               struct why *why);
/* Owner loop. Empties the log and forgets its producers; it goes on at offset.
 */
MUST_USE enum err log_restart_at(struct log *log, int64_t offset,
                                 struct why *why);
/* Owner loop. Restarts an empty log at a lower offset, and keeps its producers.
 * Errors: those of log_restart_at() and log_import_producers(). */
MUST_USE enum err log_rewind(struct log *log, int64_t offset);
/* The log start is raised in two halves, so that a loop need not wait. First,
 * while the log is open, from a disk thread: durable on return, and a crash
 * from here on has raised it. Below the start that is there: nothing is done.
 * Errors: ERR_OFFSET_OUT_OF_RANGE (above the visible end), ERR_DISK, ERR_FULL.
 */
MUST_USE enum err log_store_start(struct log *log, int64_t offset,
                                  struct why *why);
/* Then, on the owner loop, with the same offset. Segments wholly below it are
 * deleted after file_delete_delay_ms. Errors: ERR_DISK, ERR_FULL. */
MUST_USE enum err log_raise_start(struct log *log, int64_t offset,
                                  struct why *why);
/* Owner loop. Retention by time and size; gives how long nothing will be due,
 * in ms (INT64_MAX: until something is appended; 0: there was more than one
 * turn takes). retention_wall_ms: the guarded clock. */
int64_t log_retain(struct log *log, int64_t retention_wall_ms);
/* Owner loop. While it holds them, retention deletes no expired records, and
 * only sets log_expired_end(). Raising the start then deletes a few segments,
 * and log_retain() the others. */
void log_hold_expired(struct log *log, bool holds);
/* The start that the last log_retain() wanted; 0: none, or the config is newer.
 */
int64_t log_expired_end(const struct log *log);
/* Owner loop. Compacts the log on disk threads, now if that is due, else when
 * it is due by time. Call it again after appends. */
void log_compact(struct log *log, int64_t retention_wall_ms);
/* Owner loop. Before each compaction, the log asks limit for the offset from
 * which records must replace no others. Call log_compact() when it has risen.
 */
void log_limit_compaction(struct log *log, int64_t (*limit)(void *arg),
                          void *arg);
/* Owner loop. Since the log was opened, only records below this offset have
 * replaced others. A compaction that still runs counts too. */
int64_t log_compact_reach(const struct log *log);
/* Owner loop. Closes the files that nobody used since the last call; they are
 * opened again when they are needed. Gives whether some are open still: then
 * call again, a while later. */
bool log_close_idle(struct log *log);
void log_configure(struct log *log, const struct log_config *config);

/* Any loop. The bytes of all .log files together. */
uint64_t log_bytes(struct log *log);
/* Any loop, within one turn. The largest timestamp of the newest segment that
 * has one; -1: none has. */
int64_t log_newest_ms(struct log *log);

/* A request for the producers' state. Caller's memory, in use until done. */
struct log_export {
    struct log *log;
    int64_t offset;         /* from the log's start to its end */
    uint32_t producers_max; /* the longest silent ones are left out; 0: none */
    void (*done)(struct log_export *export); /* in a later turn */
    enum err err;                            /* out */
    char *bytes; /* out: the caller frees them, also after an error */
    size_t count;
    struct work work; /* private from here on */
    struct view_list *list;
    int64_t end;
    int64_t wall_ms;
};

/* Owner loop. Gives the state of the batches that end below export->offset.
 * Errors (in export->err): ERR_BUSY (the log was shortened or closed
 * meanwhile), ERR_LIMIT, ERR_DISK. */
void log_export_producers(struct log_export *export);
/* Owner loop. Whether the log is empty, starts above offset 0, and does not
 * know the producers of the batches below. */
bool log_lacks_producers(const struct log *log);
/* Owner loop. Whether the log may not know the latest batches of some
 * producers: it has replayed damage since it was opened, and has imported
 * nothing since its last replay. */
bool log_doubts_producers(const struct log *log);
/* Owner loop. Whether a marker behind this offset may be missing from the
 * producers' state: it would lie in damage, or in deleted damage. */
bool log_may_lack_marker(struct log *log, int64_t offset);
/* Owner loop. bytes: another log's export at this log's end. If the log lacks
 * its producers, they are durable on return. Otherwise it adds what it has
 * missed, and stores that with its next sync.
 * Errors: ERR_CORRUPT, ERR_FULL, ERR_LIMIT, ERR_DISK; it still lacks them. */
MUST_USE enum err log_import_producers(struct log *log, struct str bytes);

/* ---- repair: the source ---- */

enum log_piece_kind {
    LOG_PIECE_BATCHES,     /* all batches of [from, to), verified */
    LOG_PIECE_DAMAGED,     /* this copy lacks [from, to) as well */
    LOG_PIECE_BELOW_START, /* [from, to) is below this copy's start */
    LOG_PIECE_ABOVE_END,   /* [from, to) is above this copy's end */
};

/* One copy's answer about the offsets [from, to). A message between brokers
 * must carry every field. */
struct log_piece {
    enum log_piece_kind kind;
    int64_t from;          /* as requested */
    int64_t to;            /* above from; the next request begins here */
    int64_t compacted_end; /* the copy was compacted up to here; 0: never */
    int64_t purged_end;    /* it may have dropped tombstones below; 0: none */
    struct str batches;    /* may be empty where compaction removed all */
};

/* A request for a piece. Caller's memory, in use until done. */
struct log_piece_read {
    struct log *log;
    int64_t from;
    int64_t to;         /* above from */
    uint32_t max_bytes; /* a larger first batch is returned all the same */
    void (*done)(struct log_piece_read *read); /* in a later turn */
    enum err err;                              /* out */
    struct log_piece piece;                    /* out */
    char *bytes; /* out: holds piece.batches; the caller frees it, always */
    struct log_piece_job *job; /* private */
};

/* Owner loop, on a leader or a follower. Reads the first piece of [from, to)
 * on a disk thread. Bad bytes that it finds are reported as damage.
 * Errors (in read->err): ERR_BUSY (the log was cut or closed meanwhile),
 * ERR_LIMIT, ERR_DISK. */
void log_read_piece(struct log_piece_read *read);

/* The producer state of a partition: Kafka's rules, five batches deep. For
 * log_options.producers; outlives the log.
 * expiration_ms: producer.id.expiration.ms. */
struct log_producers *log_producers_open(int64_t expiration_ms);
void log_producers_close(struct log_producers *producers);

#endif
