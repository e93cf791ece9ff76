/* wal_record_core.h - the bytes of a write-ahead file.
 *
 * Records lie back to back from position 0. Each begins with the file's salt,
 * which clients cannot know. So neither their data nor the old contents of a
 * reused file look like a record. Numbers are big endian.
 *
 *    0  8 salt                          24 16 topic id
 *    8  4 CRC-32C, from 12 on           40  8 end offset
 *   12  4 length of the record          48  8 base of the segment
 *   16  4 where its write began         56  8 end position there
 *   20  2 kind                          64  8 first timestamp of the segment
 *   22  2 length of the name            72  8 creation of the segment
 *                                       80  8 high watermark
 *   92    the name, then the batches    88  4 CRC-32C of the leader epochs
 *
 * A write begins only after the sync of the one before. So bad bytes are damage
 * if a later write follows them, and otherwise a torn tail.
 *
 * A replay on a full volume overwrites the first record with WAL_REPLAYED, and
 * frees the bytes up to its position. Older programs take those for damage.
 *
 * Pure. */
#ifndef WAL_WAL_RECORD_CORE_H
#define WAL_WAL_RECORD_CORE_H

#include "base/str.h"
#include "base/uuid.h"

enum {
    WAL_HEADER_BYTES = 92,
    WAL_NAME_BYTES_MAX = 255,
};

enum wal_kind {
    WAL_APPEND = 1,   /* batches, if any, and the flushed point behind them */
    WAL_FORGET = 2,   /* all earlier records of this log are obsolete */
    WAL_REPLAYED = 3, /* only at 0: the next record is at point.position */
};

/* Where a log ends: the fields of its flushed point. */
struct wal_point {
    int64_t offset;
    int64_t base;
    uint64_t position;
    int64_t first_timestamp;
    int64_t created_ms;
    int64_t visible;
    uint32_t epochs_crc;
};

struct wal_record {
    enum wal_kind kind;
    struct str name; /* of the log's folder */
    struct uuid topic_id;
    struct wal_point point;
    struct str batches; /* they end at point.position */
};

/* The length of the header and the name. */
size_t wal_record_head_bytes(const struct wal_record *record);
/* Writes the header and the name. The caller puts record->batches.len bytes
 * behind them, and seals the record. */
void wal_record_encode(const struct wal_record *record, uint8_t *into);
/* Completes the records of one write, which begins at position. */
void wal_records_seal(uint8_t *records, size_t bytes, uint64_t salt,
                      uint32_t position);

struct wal_reader {
    size_t damaged_bytes; /* skipped so far */
    size_t record_at;     /* of the last record that was read */
    size_t records_end;   /* of the last good record */
    struct str file;      /* private from here on */
    uint8_t salt[8];
    size_t position;
    size_t synced_end; /* everything below it was on disk once */
    bool is_torn;
};

/* file: borrowed; records point into it. */
void wal_reader_init(struct wal_reader *reader, struct str file, uint64_t salt);
/* Skips damage. Behind the first bad record of the last write it skips appends
 * too, but not WAL_FORGET. False: there are no more records. */
MUST_USE bool wal_reader_next(struct wal_reader *reader,
                              struct wal_record *out);

#endif
