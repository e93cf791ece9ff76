/* reader.h - the batches of a partition from an offset on, read from its files
 * while the broker writes, deletes and compacts them.
 *
 * Reads headers first, and records only on request. One file is open at a time.
 * Its errors are worded for the user of a query. Blocks; any thread.
 *
 * The names begin with batch_reader, because wire/reader.h has `reader`. */
#ifndef OFFLINE_READER_H
#define OFFLINE_READER_H

#include "storage/files/index.h"
#include "storage/files/scan.h"
#include "storage/offline/segment_list.h"

struct batch_reader {
    struct segment_list *segments; /* borrowed */
    int64_t from;                  /* of the next batch; moves on */
    int64_t to;    /* batches that begin here or later are not wanted */
    int64_t since; /* batches with only older records are skipped */
    /* Options; set them after batch_reader_init(). */
    size_t payload_bytes_max; /* of one batch, unpacked */
    uint64_t small_bytes;     /* such a file is read without its indexes */
    /* Checks the CRC of every batch. A batch that is damaged or cannot be read
     * ends its segment without an error, and the log may end below `to`. A
     * batch whose offset is out of order is skipped. */
    bool stops_at_damage;
    bool has_skipped; /* out: damage has hidden offsets that were wanted */

    uint32_t files; /* opened so far; the last one stays open until the next */
    struct scan scan;         /* of that file */
    struct file *file;        /* private from here on; NULL: none is open */
    struct segment_name name; /* of that file */
    bool is_behind_damage;    /* no good batch has followed it yet */
    int64_t opened_at;        /* from, when the file was opened */
    int64_t low;  /* the lowest offset that the file's next batch may have */
    bool has_gap; /* the last listing had no file with from */
    int64_t given_end; /* of the file of batch_reader_give(); -1: another one */
};

/* to: at most the high watermark, unless stops_at_damage. since: INT64_MIN if
 * the time does not matter. */
void batch_reader_init(struct batch_reader *reader,
                       struct segment_list *segments, int64_t from, int64_t to,
                       int64_t since);
/* Closes the open file. */
void batch_reader_fini(struct batch_reader *reader);

/* The next batch, also a marker, an empty or an aborted one. Its first records
 * may lie below from.
 * Errors: ERR_NOT_FOUND (the end), ERR_DAMAGED (why says what is damaged, and
 *         how to read on behind it), ERR_UNKNOWN_TOPIC_OR_PARTITION (the files
 *         are gone), ERR_DISK, ERR_LIMIT, ERR_OFFSET_OUT_OF_RANGE (no file has
 *         `from`, and the list reports gaps). */
MUST_USE enum err batch_reader_next(struct batch_reader *reader,
                                    struct scan_batch *out, struct why *why);
/* After ERR_OFFSET_OUT_OF_RANGE. Takes over a file with all wanted batches from
 * `from` up to `end`. */
void batch_reader_give(struct batch_reader *reader, struct file *file,
                       uint64_t bytes, int64_t end);
/* Whether the last batch came from such a file. */
static inline bool batch_reader_was_given(const struct batch_reader *reader)
{
    return reader->given_end >= 0;
}
/* Goes on at this offset, in files that are listed and opened afterwards. */
void batch_reader_restart(struct batch_reader *reader, int64_t offset);

/* The records of a batch of the open file, unpacked. They are in the arena, or
 * in memory that is valid until the next call. Errors: ERR_DAMAGED, ERR_DISK.
 */
MUST_USE enum err batch_reader_take(struct batch_reader *reader,
                                    const struct scan_batch *batch,
                                    struct arena *arena, struct str *payload,
                                    struct why *why);
/* Says what is wrong with the batch, where it is, and how to read on behind it.
 * Returns ERR_DAMAGED. */
MUST_USE enum err batch_reader_damaged(const struct batch_reader *reader,
                                       const struct scan_batch *batch,
                                       const char *what, struct why *why);

/* An offset a few batches before this one; or the base of its segment, if the
 * batches before it are all older than since. It is above `offset` if the files
 * begin there.
 * Errors: those of segment_list_find(). */
MUST_USE enum err batch_reader_before(struct segment_list *segments,
                                      int64_t offset, int64_t since,
                                      int64_t *start, struct why *why);
/* The last entry of a segment's time index that is not after time_ms. Without
 * one, the key and the value are -1. */
struct index_entry batch_reader_find_time(const struct segment_list *segments,
                                          int64_t base, int64_t time_ms);
/* Moves a new scan of the segment to the last indexed batch that begins at the
 * position or before it, if the file has that batch. */
void batch_reader_seek_position(const struct segment_list *segments,
                                int64_t base, uint64_t position,
                                struct scan *scan);

#endif
