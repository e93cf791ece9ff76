/* wal.h - a loop's side of the write-ahead log: partitions share one sync.
 *
 * A log writes an append to its segment, and offers a copy here. At the end of
 * the turn, one write and one sync store the copies of all logs. A checkpoint
 * later has the logs sync their segments, and then discards the file. After a
 * crash, storage/offline/ writes the copies to the segments again.
 *
 * A log is *held* while a file may have records of it. It must not change or
 * remove bytes of its segments then, because a start would bring the old bytes
 * back: it calls wal_forget() or wal_forget_now() first.
 *
 * All loops share the files. A log of one name and topic id must always use the
 * same loop, because only the records of one loop keep their order.
 *
 * All calls and callbacks happen on the loop of the env. */
#ifndef WAL_WAL_H
#define WAL_WAL_H

#include "base/counter.h"
#include "io/loop/env.h"
#include "storage/wal/barrier.h"
#include "storage/wal/wal_policy_core.h"
#include "storage/wal/wal_record_core.h"

struct wal;
struct wal_member;

struct wal_counts {
    struct counter syncs;
    struct counter appends;
    struct counter bytes;
    struct counter checkpoints;
};

struct wal_options {
    struct env *env;
    const char *folder; /* that of all logs; copied */
    /* Another loop's log, unused so far, whose files it shares; or NULL. */
    const struct wal *sibling;
    struct wal_limits limits;
    uint64_t reserve_bytes; /* of the volume; the files stay well above it */
    /* Appends are taken only while it is true. Borrowed; NULL: always. */
    const _Atomic bool *is_allowed;
    /* A write or a sync failed for good: ends the process. */
    void (*failed)(void *arg, const struct why *why);
    void *arg;
};

/* Writes no file. */
struct wal *wal_open(const struct wal_options *options);
/* No log may be held. Removes the files and frees it; done: later. */
void wal_close(struct wal *wal, void (*done)(void *arg), void *arg);
/* For a simulator, after a crash and after wal_member_abandon() of each log. */
void wal_abandon(struct wal *wal);
/* Any thread may read them. */
const struct wal_counts *wal_counts(const struct wal *wal);
/* The barrier for the logs of all loops; may be NULL. wal: NULL is accepted. */
struct barrier *wal_barrier(const struct wal *wal);
/* A log could not sync the bytes that are copied here. Keeps the files for the
 * next start, and calls failed(). */
void wal_fail(struct wal *wal, const struct why *why);
/* A direct sync of some log has begun (+1) or ended (-1). */
void wal_count_direct(struct wal *wal, int change);

/* What the write-ahead log tells a log, and asks of it. */
struct wal_calls {
    /* The next sync has all that the log has added so far. */
    void (*syncing)(struct wal_member *member);
    /* That sync has ended. */
    void (*synced)(struct wal_member *member);
    /* No append since the last synced() is stored: sync them directly. */
    void (*refused)(struct wal_member *member);
    /* Sync the segments and store the point, then call wal_checkpointed(). */
    void (*checkpoint)(struct wal_member *member);
    /* Sync the segment now; blocks. Any loop may call it, from wal_add() of
     * batches until wal_segment_synced(). */
    enum err (*sync_now)(struct wal_member *member, struct why *why);
    /* The log is no longer held, and may be freed. */
    void (*released)(struct wal_member *member);
};

/* A log's place in the write-ahead log. */
struct wal_member {
    struct wal *wal; /* NULL: the log syncs only directly */
    const struct wal_calls *calls;
    struct str name; /* of its folder; borrowed */
    struct uuid topic_id;
    struct list queued;   /* private from here on; waits for the next sync */
    struct list syncing;  /* waits for the running sync */
    struct list current;  /* has records in the current file */
    struct list previous; /* has records in the file of the checkpoint */
    struct list unsynced; /* under the writer's lock */
    size_t queued_bytes;
    bool is_unsynced;      /* is in that list */
    bool has_appends;      /* since it last asked to forget them */
    bool is_checkpointing; /* owes a call of wal_checkpointed() */
};

/* The fields up to topic_id are set. */
void wal_member_init(struct wal_member *member);
/* For a simulator, after a crash. */
void wal_member_abandon(struct wal_member *member);
bool wal_holds(const struct wal_member *member);

/* Whether older programs refuse the data folder: see options.is_allowed. */
bool wal_is_allowed(const struct wal *wal);
/* Whether an append of so many bytes should be added. */
bool wal_takes(struct wal_member *member, size_t bytes);
/* Copies batches that end at the point. All earlier bytes of the log are on
 * disk, or were added. Without parts, only the point is stored, and
 * it waits a moment for the sync of other batches. */
void wal_add(struct wal_member *member, const struct wal_point *point,
             const struct iovec *parts, int count);
/* The segment has all that was added, on disk. */
void wal_segment_synced(struct wal_member *member);
/* The segments have all that was added before checkpoint(). */
void wal_checkpointed(struct wal_member *member);

/* The segments have all that was added, or the log is being removed. Makes its
 * records obsolete; released() follows, unless it adds more. */
void wal_forget(struct wal_member *member);
/* The same, but it blocks, and the log gets no further callback.
 * Errors: ERR_DISK, ERR_FULL, ERR_LIMIT; failed() was called. */
MUST_USE enum err wal_forget_now(struct wal_member *member, struct why *why);

#endif
