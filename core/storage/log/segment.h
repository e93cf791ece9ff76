/* segment.h - one .log file and its indexes.
 *
 * Counted: the published list of segments holds one reference, so does whoever
 * works on it from a disk thread; the last one frees it and closes its files.
 * The owner of the log alone appends; readers see what segment->bytes says,
 * which is published after the write.
 *
 * Source: Apache Kafka's LogSegment. */
#ifndef LOG_SEGMENT_H
#define LOG_SEGMENT_H

#include "storage/files/checked.h"
#include "storage/files/damage_core.h"
#include "storage/files/index.h"
#include "wire/batch.h"

/* Bytes that are known to be bad, and the offsets that are lost with them. */
struct segment_damage {
    uint64_t position;
    uint64_t end_position;
    int64_t offset;
    int64_t end_offset;
};

struct segment_aborts;
struct segment_damages;

struct segment {
    struct disk *disk;
    const char *folder; /* borrowed from the log */
    int64_t base;
    struct lazy_file log;
    struct index offsets;
    struct index times;
    _Atomic(struct segment_aborts *) aborts; /* segment_aborts.h; may be NULL */
    const char *aborts_suffix;               /* of their file */
    _Atomic uint64_t bytes;
    _Atomic int64_t max_timestamp;             /* -1: no batch has one */
    _Atomic int64_t max_timestamp_offset;      /* last offset of its batch */
    _Atomic(struct segment_damages *) damages; /* NULL: none known */
    struct checked checked;
    /* The bytes from fresh_from on were written a moment before written_ms. */
    _Atomic uint64_t fresh_from;
    _Atomic int64_t written_ms;  /* wall clock; 0: no bytes are fresh */
    struct lazy_handle *held[4]; /* segment_hold(); NULL: not held */
    _Atomic int refs;
    /* Set before the log renames or cuts its files: readers that still have it
     * report no damage. */
    _Atomic bool is_retired;
    _Atomic int64_t end_offset; /* of the last batch; base if there is none */
    _Atomic int64_t end_checked_ns; /* the file's time when that was checked */
    _Atomic int64_t next_fresh_ms;
    /* The owner's: */
    uint64_t next_fresh_from; /* written at next_fresh_ms */
    int64_t first_timestamp;  /* of the first batch; -1: none */
    int64_t created_ms;       /* wall clock: for batches without timestamps */
    uint64_t unindexed_bytes; /* appended since the last index entry */
    uint64_t room_end; /* of the zeros behind the last batch; 0: never any */
    bool dirty;        /* waits for the next sync: flush.c */
    bool has_unchecked_aborts; /* until log_replay(): see log_aborts.c */
    bool is_rebuilt; /* by verify/, which has not checked it again yet */
};

/* Where a batch lies. */
struct segment_spot {
    uint64_t position;
    uint32_t bytes;
    int64_t base_offset;
    int64_t last_offset;
    int32_t leader_epoch;
    bool is_empty; /* compaction has left its header only */
};

/* An empty segment in memory only, one reference. */
struct segment *segment_new(struct disk *disk, const char *folder,
                            int64_t base);
/* Makes an empty segment, one reference.
 * Errors: ERR_EXISTS (a file of that name has bytes), ERR_DISK, ERR_FULL. */
MUST_USE enum err segment_create(struct disk *disk, const char *folder,
                                 int64_t base, struct segment **out,
                                 struct why *why);
/* The same under names that end in NAMES_CLEANED, until segment_settle(). */
MUST_USE enum err segment_create_beside(struct disk *disk, const char *folder,
                                        int64_t base, struct segment **out,
                                        struct why *why);
/* It is sealed and synced, and its files have been given a segment's names.
 * Before readers know it. */
void segment_settle(struct segment *segment);
/* Any thread. Opens the files and keeps them open: their names will be those of
 * another segment's, or go. */
MUST_USE enum err segment_hold(struct segment *segment, struct why *why);
/* The one that is there, one reference; its indexes are not loaded yet. */
MUST_USE enum err segment_open(struct disk *disk, const char *folder,
                               int64_t base, struct segment **out,
                               struct why *why);
void segment_ref(struct segment *segment);
/* Any thread. segment: NULL is accepted. */
void segment_unref(struct segment *segment);

/* Any thread: the size of what was written. */
static inline uint64_t segment_bytes(const struct segment *segment)
{
    return atomic_load_explicit(&segment->bytes, memory_order_acquire);
}

/* Writes at the end; segment_note() publishes it batch by batch. */
MUST_USE enum err segment_write(struct segment *segment,
                                const struct iovec *parts, int count,
                                struct why *why);
/* One batch that was written at the end: indexes it when more than
 * interval_bytes have gone by, then lets readers see it. */
MUST_USE enum err segment_note(struct segment *segment,
                               const struct batch_header *batch,
                               int64_t interval_bytes, struct why *why);
/* No batch comes any more: the last time entry, the indexes' files. */
MUST_USE enum err segment_seal(struct segment *segment, struct why *why);
/* Before readers know the segment: it has no indexes, nor their files. */
MUST_USE enum err segment_forget_indexes(struct segment *segment,
                                         struct why *why);
/* Index entries that are in memory only go to their files. */
MUST_USE enum err segment_spill(struct segment *segment, struct why *why);
/* file_rewrite() for the .log. */
MUST_USE enum err segment_rewrite(struct segment *segment, uint64_t position,
                                  struct why *why);
/* Any thread: what was written is on the disk. */
MUST_USE enum err segment_sync(struct segment *segment, bool indexes,
                               struct why *why);
MUST_USE enum err segment_sync_indexes(struct segment *segment,
                                       struct why *why);
/* Before readers know the segment, and before segment_activate(): cuts the
 * .log; the indexes are index_truncate()'s. */
MUST_USE enum err segment_truncate(struct segment *segment, uint64_t bytes,
                                   struct why *why);
/* After segment_write() found no room: what it left behind the end goes. The
 * file stays open, for readers and a sync may have it. */
MUST_USE enum err segment_take_back(struct segment *segment, struct why *why);
/* It will be written to; before readers know it. */
void segment_activate(struct segment *segment);
/* It leaves its log. Late readers then report no damage and create no file. */
void segment_retire(struct segment *segment);
/* Writes so many zeros behind the last batch, where the batches have used up
 * the last ones. Later writes cost less for it; errors are not told, as all
 * goes on without. segment_seal() takes them away. */
void segment_make_room(struct segment *segment, uint64_t bytes);

/* Recovery, before readers know the segment: max_timestamp as the time index
 * has it; the place of the next segment_note() or segment_skip(), which counts
 * a batch that is in the index; files that are not needed now are closed. */
void segment_load_times(struct segment *segment);
void segment_rewind(struct segment *segment, uint64_t position);
void segment_skip(struct segment *segment, const struct batch_header *batch);
void segment_rest(struct segment *segment);
/* Any thread. Closes what nobody used since the last call; gives whether a file
 * is open still. */
bool segment_close_idle(struct segment *segment);

/* The owner has written the bytes from position on just now. */
void segment_note_fresh(struct segment *segment, uint64_t position,
                        int64_t wall_ms);
/* Any thread. Returns the position from which bytes may be sent unverified:
 * this process wrote them within a second, and the file has not changed
 * since. UINT64_MAX: none. info: of the file, just now. */
uint64_t segment_fresh_from(const struct segment *segment,
                            const struct file_info *info, int64_t wall_ms);
/* A checksum of the length and the last entry of both indexes, and of all
 * aborts; never 0. */
uint32_t segment_indexes_crc(const struct segment *segment);

/* The same damage, as the log lists it. */
static inline struct log_damage
segment_damage_range(const struct segment *segment,
                     const struct segment_damage *damage)
{
    return (struct log_damage){damage->offset, damage->end_offset,
                               segment->base, damage->position,
                               LOG_DAMAGE_BATCH};
}

/* The offsets of an older version of the segment, which ends at `to`. */
static inline struct log_damage
segment_stale_range(const struct segment *segment, int64_t to, uint64_t bytes)
{
    return (struct log_damage){segment->base, to, segment->base, bytes,
                               LOG_DAMAGE_STALE};
}

/* Any thread. Readers step over these bytes from now on; false: known. */
bool segment_add_damage(struct segment *segment,
                        const struct segment_damage *damage);
/* Any thread. Whether some damage may not be known, for want of a place: what
 * is looked at has to be looked at each time. */
bool segment_forgets_damage(const struct segment *segment);
/* Any thread. The first known damage at position or behind it, or that holds
 * offset; false: none. */
bool segment_damage_at(const struct segment *segment, uint64_t position,
                       struct segment_damage *out);
bool segment_damage_of(const struct segment *segment, int64_t offset);

/* Any thread. The first batch that ends at offset or above it, below position
 * limit.
 * Errors: ERR_NOT_FOUND (none), ERR_DAMAGED (no file, or its headers break off;
 *         spot->position is where), ERR_DISK. */
MUST_USE enum err segment_find(struct segment *segment, int64_t offset,
                               uint64_t limit, struct segment_spot *spot,
                               struct why *why);

/* The same for the first such batch that has records. */
MUST_USE enum err segment_find_records(struct segment *segment, int64_t offset,
                                       uint64_t limit,
                                       struct segment_spot *spot,
                                       struct why *why);

/* Any thread. Where the batch ends that ends at position: the next offset; the
 * segment's base at position 0.
 * Errors: ERR_DAMAGED (position cuts a batch off: *end_offset is the end of the
 *         one before), ERR_DISK. */
MUST_USE enum err segment_end_before(struct segment *segment, uint64_t position,
                                     int64_t *end_offset, struct why *why);

/* Any thread. How many of the bytes from position on, where a batch begins, are
 * worth reading: a batch that the end cuts off is left out when the index knows
 * it, as it does each that is larger than the index interval. */
uint64_t segment_trim(struct segment *segment, uint64_t position,
                      uint64_t bytes);

/* Any thread. Where a search for offset may begin: the last index entry not
 * above it that agrees with its batch, below limit. Position 0 if there is
 * none. Errors: ERR_NOT_FOUND (no .log), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err segment_floor(struct segment *segment, int64_t offset,
                                uint64_t limit, struct index_entry *out);

/* Gives back the open .log: lazy_handle_unref(). */
MUST_USE enum err segment_take(struct segment *segment,
                               struct lazy_handle **out, struct why *why);

#endif
