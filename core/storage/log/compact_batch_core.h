/* compact_batch_core.h - which records of a batch stay, and the batch that is
 * left.
 *
 * The latest record of each key stays. If that record has no value, it is a
 * tombstone, and is removed after the delete horizon of its batch: until then
 * consumers can still learn of the deletion. The first run that sees a
 * tombstone sets the horizon (KIP-534). Records without a key are removed.
 * Offsets, sequences and leader epochs do not change.
 *
 * A batch that loses all records leaves its header where that is needed: it
 * holds the last sequence of a producer, or the end of a segment. Clients stall
 * at a batch without records that comes alone: readers step over it (log_read
 * .c), and the last batch of a run keeps a record, so that one always follows.
 *
 * Committed records of a transaction count like any others. Aborted records
 * replace none, and are removed. A marker stays as long as a batch of its
 * transaction does, and is then treated like a tombstone.
 *
 * Pure. Source: Kafka's documentation, "Log Compaction". */
#ifndef LOG_COMPACT_BATCH_CORE_H
#define LOG_COMPACT_BATCH_CORE_H

#include "storage/log/compact_map_core.h"
#include "wire/marker.h"

/* The state of a run. */
struct compact_rules {
    struct compact_map map;
    int64_t mapped_from; /* the map has the records from here ... */
    int64_t mapped_end;  /* ... to here; all above stay */
    int64_t last_offset; /* the batch that ends here keeps a record */
    int64_t wall_ms;
    int64_t stamp_ms; /* a new horizon counts from it, if it is later */
    int64_t delete_retention_ms;
    bool keeps_expired; /* another copy may lack tombstones and markers */
    /* The caller sets these for each batch: */
    bool is_aborted;
    bool ends_batches; /* a marker whose transaction still has batches */
};

enum compact_fate {
    COMPACT_AS_IS,
    COMPACT_LESS, /* another batch takes its place */
    COMPACT_NONE, /* no record is left */
};

/* Notes the keys of the batch; mapped_end moves behind it, or, where the map is
 * full, to the first record that has no place in it. Gives in *full which of
 * the two. arena: for the records while they are unpacked.
 * Errors: ERR_CORRUPT, ERR_TOO_LARGE, ERR_UNSUPPORTED (the records cannot be
 *         read: nothing was noted that is not there). */
MUST_USE enum err compact_note(struct compact_rules *rules,
                               const uint8_t *batch,
                               const struct batch_header *h,
                               struct arena *arena, bool *full);

/* Whether the run drops the batch's tombstones, or the marker that it is. */
bool compact_is_past_horizon(const struct compact_rules *rules,
                             const struct batch_header *h);

/* Decides about the batch. out: the one that takes its place, in the arena.
 * Errors: as above. */
MUST_USE enum err compact_batch(const struct compact_rules *rules,
                                const uint8_t *batch,
                                const struct batch_header *h,
                                struct arena *arena, enum compact_fate *fate,
                                struct str *out);

/* Writes the header of the batch without its records: BATCH_HEADER_BYTES. */
void compact_header(const struct batch_header *h, uint8_t *out);

#endif
