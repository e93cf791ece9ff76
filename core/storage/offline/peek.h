/* peek.h - reads records of a partition from its files, without a log.
 *
 * Works on a folder that a broker is writing to as well. Blocks; any thread. */
#ifndef INSPECT_PEEK_H
#define INSPECT_PEEK_H

#include "storage/log/retain_core.h"
#include "io/loop/file.h"
#include "wire/batch.h"
#include "wire/record.h"

struct peek {
    const char *folder; /* of the partition */
    int64_t from;       /* the first offset ... */
    int64_t to;         /* ... and the one behind the last */
    uint64_t bytes_max; /* of batches; what lies behind is left out */
    bool skips_aborted; /* `to` must be at most the last stable offset */
    /* Each record, in their order; false: that is enough. */
    bool (*each)(void *arg, const struct batch_header *batch,
                 const struct record *record);
    /* In place of each: whole batches, not compressed. The first and the last
     * may have records that peek_wants() does not. */
    bool (*each_batch)(void *arg, const struct batch_header *batch,
                       struct str payload);
    /* In place of both: the header of each batch, also of markers. marker: NULL
     * if the batch is not one. */
    void (*each_header)(void *arg, const struct batch_header *batch,
                        const struct control_marker *marker);
    void *arg;
    bool is_cut;      /* out: the search ended before `to` */
    bool has_skipped; /* out: damage has hidden some of the records */
};

static inline bool peek_wants(const struct peek *peek,
                              const struct batch_header *batch,
                              const struct record *record)
{
    int64_t offset = batch->base_offset + record->offset_delta;

    return offset >= peek->from && offset < peek->to;
}

/* A batch that is damaged, or being written, ends the search in its segment.
 * That sets has_skipped, not is_cut.
 * Errors: ERR_NOT_FOUND (no such folder), ERR_CORRUPT (a .txnindex), ERR_DISK.
 */
MUST_USE enum err peek_records(struct disk *disk, struct peek *peek,
                               struct why *why);

/* The segments of a log as retention sees them, the oldest first. */
struct peek_segments {
    struct retain_segment *items; /* max_timestamp -1: it has no times */
    int64_t *bases;
    uint32_t count;
};

/* Reads the indexes and the last batches of each segment. end: of the log. out:
 * in the arena. Errors: as above. */
MUST_USE enum err peek_list_segments(struct disk *disk, const char *folder,
                                     int64_t end, struct arena *arena,
                                     struct peek_segments *out,
                                     struct why *why);
/* The offset of the first record at or after this time, else the log's end. If
 * records cannot be read, it may be lower. */
int64_t peek_find_time(struct disk *disk, const char *folder,
                       const struct peek_segments *segments, int64_t time_ms);
/* The first offset of the batches that hold the last `bytes` of the log. If the
 * log is not larger, or cannot be read, it is lower. */
int64_t peek_find_size(struct disk *disk, const char *folder,
                       const struct peek_segments *segments, uint64_t bytes);

/* Whether the folder of a closed log has no segment, or its last segment is
 * shorter than it was at the flushed point. False if that cannot be read. */
bool peek_is_lost(struct disk *disk, const char *folder);

#endif
