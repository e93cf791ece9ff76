/* wal_policy_core.h - which appends go to the write-ahead log, and when a
 * checkpoint is due.
 *
 * The log is off until small appends have repeatedly met the sync of another
 * partition, one has met a queue of syncs, or tiny appends are frequent: their
 * sync is quicker here than in a growing segment. It is off again when a
 * checkpoint finds it idle, or used by only one partition without frequent tiny
 * appends. So a quiet broker has no write-ahead file.
 *
 * Pure. */
#ifndef WAL_WAL_POLICY_CORE_H
#define WAL_WAL_POLICY_CORE_H

#include "base/base.h"

/* A replay refuses a larger file. */
enum { WAL_FILE_BYTES_MAX = 256 << 20 };

/* The appends of one second. */
struct wal_window {
    uint32_t count;
    int64_t since_ms;
};

struct wal_limits {
    /* So many small appends must meet another sync within a second. */
    uint32_t overlaps_min;
    /* Or so many tiny appends must come within a second; 0: never. */
    uint32_t tiny_min;
    uint32_t log_bytes_max;    /* of one log in one sync; more is not small */
    uint32_t queue_bytes_max;  /* of all logs in one sync */
    uint32_t checkpoint_bytes; /* a file takes twice as much, and no more */
    uint32_t grow_bytes;       /* a file grows by so many zeros at a time */
    uint32_t block_bytes; /* a write has whole blocks; a power of two, or 0 */
    uint32_t barrier_jobs_min; /* of a client, to share barriers; 0: never */
    int64_t barrier_slow_ms;   /* after so long, jobs sync their own files */
    int64_t idle_ms;           /* a checkpoint follows so long a silence, ... */
    int64_t age_ms;            /* ... and so long after a file's first record */
};

/* The limits of a broker. */
struct wal_limits wal_limits_default(void);

/* Zero with limits set is valid. */
struct wal_policy {
    struct wal_limits limits;
    bool is_on;
    struct wal_window overlaps; /* private from here on */
    struct wal_window tiny;
    int64_t tiny_until_ms; /* until then, tiny appends count as frequent */
    int64_t paused_until_ms;
    uint64_t file_bytes; /* written or queued */
    int64_t file_since_ms;
    int64_t last_record_ms;
};

/* An append that could go to the write-ahead log. */
struct wal_offer {
    size_t log_bytes;   /* queued for its log, with this append */
    size_t queue_bytes; /* queued for all logs, with this append */
    int overlaps;       /* other logs that are being synced directly */
    int64_t now_ms;
};

/* Whether the append goes to the write-ahead log. May turn the log on. */
bool wal_policy_takes(struct wal_policy *policy, const struct wal_offer *offer);
/* A record was queued. */
void wal_policy_note(struct wal_policy *policy, size_t bytes, int64_t now_ms);
bool wal_policy_wants_checkpoint(const struct wal_policy *policy,
                                 int64_t now_ms);
/* A checkpoint begins for a file with records of so many logs. The next file
 * begins with queue_bytes. */
void wal_policy_checkpoint(struct wal_policy *policy, uint32_t logs,
                           size_t queue_bytes, int64_t now_ms);
/* A write lacked space or descriptors: turns the log off for a while. */
void wal_policy_pause(struct wal_policy *policy, int64_t now_ms);
/* How long a write waits for the records of other busy loops, if the last one
 * took write_us. */
int64_t wal_policy_gather_us(int64_t write_us);

#endif
