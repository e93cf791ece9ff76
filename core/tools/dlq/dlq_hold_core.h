/* dlq_hold_core.h - decides whether a dead letter may return to a compacted
 * topic, where it would replace the current value of its key.
 *
 * In the letter's own partition, offsets tell which records are later. Clients
 * choose timestamps, so these count only where the letter has no offset to
 * compare. In doubt a record is later. Pure. */
#ifndef CLI_PLUGIN_DLQ_HOLD_CORE_H
#define CLI_PLUGIN_DLQ_HOLD_CORE_H

#include "tools/dlq/dlq_letter_core.h"

/* The highest offset and timestamp of some records. */
struct dlq_latest {
    bool exists;
    int64_t offset;
    int64_t timestamp;
};

/* The records of one key in the topic. */
struct dlq_key {
    int32_t partition;           /* of its first dead letter */
    struct dlq_latest here;      /* in that partition */
    struct dlq_latest elsewhere; /* its offset has no meaning */
    /* The last dead letter with this key that this replay has sent. */
    struct dlq_sent {
        bool exists;
        bool is_returned;
        int32_t partition; /* -1: unknown */
        int64_t timestamp;
    } sent;
};

/* A partition of the topic, as far as it was read. Zero is unread. A missing
 * offset counts with the timestamp of the next record. */
struct dlq_log {
    int64_t start; /* set by the caller */
    int64_t next;
    struct dlq_latest stored;
    struct dlq_latest compacted; /* offsets that are missing inside the log */
    struct dlq_latest expired;   /* offsets below its start */
};

struct dlq_hold_topic {
    struct dlq_log *logs;
    int32_t partitions;
    int64_t delete_retention_ms;
    int64_t now_ms;
};

/* Notes a record; offsets must grow. is_replayed: this replay has sent it. */
void dlq_log_note(struct dlq_log *log, int64_t offset, int64_t timestamp,
                  bool is_replayed);
/* Notes a marker or an aborted batch, with the offsets [from, end). These were
 * not compacted away. */
void dlq_log_note_hidden(struct dlq_log *log, int64_t from, int64_t end,
                         int64_t timestamp);
/* Notes that the log has no more records below `end`. */
void dlq_log_end(struct dlq_log *log, int64_t end);
void dlq_key_note(struct dlq_key *key, int32_t partition, int64_t offset,
                  int64_t timestamp);

/* Returns why the letter is held back. Null: it may be sent, which is noted in
 * `key`. */
struct str dlq_hold_judge(const struct dlq_hold_topic *topic,
                          const struct dlq_origin *letter, bool is_tombstone,
                          struct dlq_key *key);

#endif
