/* log_tier.h - the records of a tiered log that lie below its local start.
 *
 * cluster/tier keeps them in objects, and implements struct log_tier. With it,
 * log_read(), the searches by time and the questions about epochs cover both
 * tiers. A read never waits for the store: it starts a load, and fails with
 * ERR_LOADING. A log_job can then wait with log_job_retry(). */
#ifndef LOG_LOG_TIER_H
#define LOG_LOG_TIER_H

#include "storage/log/log.h"
#include "storage/producer/aborted_core.h"
#include "wire/batch.h"

/* An object in the store; metadata/model/tier_core.h explains the fields. */
struct log_object {
    int64_t first_offset;
    int64_t end_offset;
    int64_t records_end;
    int64_t bytes;
    int64_t oldest_at_ms;
    int64_t newest_at_ms;
    int32_t leader_epoch;
};

/* Some objects of a log at one moment. */
struct log_objects {
    int64_t from; /* the first one ends above this offset */
    struct log_object *items;
    uint32_t capacity;
    uint32_t count;    /* out */
    int64_t all_bytes; /* out: of all objects of the log */
};

struct log_tier_read {
    /* Advances over blocks that have no record for the reader, or are lost. */
    int64_t offset;
    int64_t until;   /* the read begins below this offset */
    int64_t limit;   /* it gives no batch that begins here or above */
    int64_t time_ms; /* it skips blocks with only older records; -1: none */
    uint32_t max_bytes;
    bool whole_first;
    struct log_range *range;      /* NULL: it only starts the load */
    struct aborted_list *aborted; /* gets those of the range; may be NULL */
};

/* Caller's memory, in use until its mail is delivered. */
struct log_tier_wait {
    struct mail mail;
    struct loop *loop;
    uint64_t arrivals; /* as of before the read */
    struct list node;  /* private from here on */
    const struct log_tier *tier;
};

/* Any thread may call the functions. */
struct log_tier {
    _Atomic int64_t log_start;  /* -1: the log has no objects */
    _Atomic int64_t tiered_end; /* -1: it is not tiered */
    void (*list)(struct log_tier *tier, struct log_objects *objects);
    /* Gives batches of one block, as log_read() does.
     * Errors: ERR_LOADING, ERR_NOT_FOUND (offset has reached `until`),
     *         ERR_OFFSET_OUT_OF_RANGE (it is deleted), ERR_DAMAGED, ERR_DISK.
     */
    enum err (*read)(struct log_tier *tier, struct log_tier_read *read);
    /* Counts the loads that have ended. */
    uint64_t (*arrivals)(struct log_tier *tier);
    /* Sends the mail when a load of this log may have ended, and within a
     * second in any case. False: the log closes, or the broker stops. */
    bool (*wait)(struct log_tier *tier, struct log_tier_wait *wait);
};

/* Owner loop, once. tier: borrowed until the log has closed. */
void log_set_tier(struct log *log, struct log_tier *tier);

/* Any thread. The end of its objects; -1: it is not tiered. */
int64_t log_tiered_end(const struct log *log);
/* Any thread. The bytes of its objects. */
int64_t log_tiered_bytes(const struct log *log);
/* Any thread. False: no object holds the offset. */
bool log_find_object(const struct log *log, int64_t offset,
                     struct log_object *out);
/* Any thread. Whether a read at this offset goes to the store: it lies below
 * the local start, or in local damage that an object covers. */
bool log_reads_store(struct log *log, int64_t offset);
/* Any thread. Whether such a read would fail with ERR_LOADING. Starts its load.
 */
bool log_is_loading(struct log *log, int64_t offset);

/* Owner loop. The end of the closed segments that are synced and stable, or of
 * the stable part of one that must make room, if its rest stays unstable. */
int64_t log_upload_end(const struct log *log);
/* Owner loop, after log_retain(), which leaves a tiered log's expired records
 * alone. Sets log_expired_end(), and returns as log_retain() does.
 * needs_room: the oldest segment expires locally, whatever the config says. */
int64_t log_retain_tiers(struct log *log, int64_t wall_ms, bool needs_room);
/* Owner loop. The local start that log_retain_tiers() last chose; 0: none. It
 * may lie above log_tiered_end(). */
int64_t log_local_expired_end(const struct log *log);
/* Any loop, within one turn. About the bytes of closed segments above
 * log_tiered_end(). */
int64_t log_waiting_bytes(struct log *log);

/* Owner loop. log_copy(), which may also use half of the reserve. */
MUST_USE enum err log_copy_urgently(struct log *log, struct str batches,
                                    int32_t epoch_max);

/* A walk over the batches on this disk, for an upload. */
struct log_batches {
    int64_t from; /* it begins with the batch that holds this offset */
    int64_t to;   /* the end of a segment, or of a batch */
    /* Gets each verified batch and its place, both borrowed. False ends the
     * walk. */
    bool (*each)(struct log_batches *batches, const struct batch_header *header,
                 const uint8_t *batch, const struct log_range *place);
    /* Out, before each call: log_segment_time() of the batch's segment. */
    int64_t segment_ms;
};

/* Any thread with a pin; blocks.
 * Errors: ERR_NOT_FOUND (the disk lacks `from`), ERR_DAMAGED (it has reached
 *         damage, which is reported), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err log_walk_batches(struct log *log, struct log_batches *batches,
                                   struct why *why);
/* Takes another pin of the range's file, for a copy of the struct. */
void log_range_pin(const struct log_range *range);

/* Owner loop. log_restart_at(), but the segments that end above keep_from stay
 * as *.cut files. */
MUST_USE enum err log_restart_keeping(struct log *log, int64_t offset,
                                      int64_t keep_from, struct why *why);

#endif
