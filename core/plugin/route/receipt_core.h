/* receipt_core.h - what the journal of a lane holds, as bytes and as structs.
 *
 * A lane is the partition that a client addressed; a home is the partition
 * where a record belongs as a plugin decided. Each record of the journal has
 * one entry as its value, and no key:
 *
 *   receipt  where the records of one client batch went. A retry is answered
 *            from it, so that the plugin decides once for each batch.
 *   restart  a home had forgotten a client; from one part on the parts for
 *            this home are numbered from 0 in a new epoch.
 *   note     the state of some clients. When the last entry of a note is on
 *            disk, the journal is not needed below the first one.
 *
 * schema/commands/receipts.wire has the bytes. In front stand an int8 kind and
 * an int8 version: an entry that a newer broker wrote is refused, not guessed.
 *
 * Pure; any thread. */
#ifndef ROUTE_RECEIPT_CORE_H
#define ROUTE_RECEIPT_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/uuid.h"
#include "base/why.h"
#include "storage/producer/sequence_run.h"

/* A partition that gets records. */
struct receipt_home {
    struct uuid topic; /* zero: the lane's own topic */
    int32_t partition;
};

/* Records of a client batch that follow each other, counted from 0. */
struct receipt_run {
    int32_t first;
    int32_t count;
};

/* What one home gets of a batch. As a producer, the lane numbers the records
 * that it sends to a home: sequence is that of the part's first record. */
struct receipt_part {
    struct receipt_home home;
    int16_t epoch;
    int32_t sequence;
    int32_t count;            /* records: the sum of the runs */
    struct receipt_run *runs; /* ascending; none when is_stored */
    int32_t runs_count;
    bool is_stored; /* in notes: the home has it, on disk */
};

/* Where the records of a client batch went. Records that are in no part were
 * dropped. */
struct receipt {
    int64_t producer_id; /* the client's */
    int16_t producer_epoch;
    int64_t serial;       /* of its transaction; 0: none */
    uint32_t records_crc; /* as in struct lane_request */
    int32_t base_sequence;
    int32_t count;          /* of records */
    int64_t generation;     /* log index of the plugin's attachment */
    int64_t append_time_ms; /* what clients are told as LogAppendTime */
    struct receipt_part *parts;
    int32_t parts_count;
    struct str memo; /* memo_core.h; may be empty */
    struct sequence_run
        stored; /* earlier batches of this epoch; may be empty */
};

/* Parts of this client for this home that have old_epoch and at least
 * old_sequence are numbered from 0 in new_epoch. */
struct receipt_restart {
    int64_t producer_id;
    struct receipt_home home;
    int16_t old_epoch;
    int32_t old_sequence;
    int16_t new_epoch;
};

/* How the lane numbers the parts of a client for a home. */
struct receipt_stream {
    struct receipt_home home;
    int16_t epoch;
    int32_t next_sequence;
};

/* What a lane knows of a client. */
struct receipt_client {
    int64_t producer_id;
    int16_t producer_epoch;
    int64_t serial;        /* of its streams and receipts; 0: no transaction */
    int32_t next_sequence; /* of its next batch */
    int16_t part_epoch;    /* the highest that its parts have had */
    int64_t seen_ms;       /* wall clock */
    struct receipt_stream *streams;
    int32_t streams_count;
    struct receipt *receipts; /* the latest, oldest first */
    int32_t receipts_count;
    struct sequence_run stored; /* as in a receipt */
};

/* One of the entries that a note consists of. */
struct receipt_note {
    int32_t index; /* from 0 */
    bool is_last;
    int16_t first_epoch; /* for parts of clients that the lane does not know */
    struct receipt_client *clients;
    int32_t clients_count;
};

/* Numbers are stored: never changed, never used again. */
enum receipt_kind {
    RECEIPT_BATCH = 1,
    RECEIPT_RESTART = 2,
    RECEIPT_NOTE = 3,
};

/* The value of one record of the journal. */
struct receipt_entry {
    enum receipt_kind kind;
    union {
        struct receipt batch;
        struct receipt_restart restart;
        struct receipt_note note;
    };
};

/* Whether both are the same partition. */
bool receipt_home_eq(struct receipt_home a, struct receipt_home b);

/* The bytes for the journal, in the arena.
 * Errors: ERR_TOO_LARGE (over INT32_MAX bytes). */
MUST_USE enum err receipt_encode(const struct receipt_entry *entry,
                                 struct arena *arena, struct str *out);

/* Reads and checks one record's value. Arrays of *out lie in the arena.
 * Errors: ERR_UNSUPPORTED (an unknown kind or version), ERR_MALFORMED (cut
 * short, or contradicts itself; why says how). */
MUST_USE enum err receipt_decode(struct str value, struct arena *arena,
                                 struct receipt_entry *out, struct why *why);

/* The entry as one line for people, in the arena, for `log dump`:
 *
 *   receipt: producer 7 epoch 0 sequence 10, 4 records, plugin attached at log
 *   index 12; partition 1 gets 0-2 as epoch 0 sequence 40
 *
 * The table plugin_attachments has the log index.
 */
struct str receipt_explain(const struct receipt_entry *entry,
                           struct arena *arena);

#endif
