/* recover_core.h - what a log's recovery reads, believes, cuts and reports.
 *
 * Happy path: everything below the flushed point was on the disk before a crash
 * and is not read again. The segment that holds the point is read from its last
 * index entry on, later segments whole.
 *
 * 1. Below the point a bad batch is damage: it is reported and stepped over,
 *    nothing is cut.
 * 2. Above it the first bad batch ends the log: it and all that follows, later
 *    segments too, was never acknowledged and is moved to *.cut. A batch on
 *    the stored list of damage is stepped over instead.
 * 3. A log that ends below the point has lost what was acknowledged: damage.
 *    It goes on at the point, so that no offset is given twice.
 * 4. A closed segment ends where the next one begins. Offsets between the two
 *    are damage, unless the list of segments has them as a gap, or another
 *    program may have compacted the log.
 *
 * Pure. */
#ifndef LOG_RECOVER_CORE_H
#define LOG_RECOVER_CORE_H

#include "base/base.h"

struct recover_point {
    int64_t offset; /* -1: unknown: then nothing is known to be on disk */
    int64_t base;
    uint64_t position;
};

/* A segment as found. */
struct recover_segment {
    int64_t base;
    uint64_t bytes;
    bool is_missing; /* this start has created its empty file */
};

#define RECOVER_BYTES_DAMAGED UINT64_MAX

/* A closed segment, as the file "segments" has it. */
struct recover_listed {
    int64_t base;
    int64_t end;         /* the next segment's base */
    int64_t batches_end; /* from here to end is a gap, and no damage */
    uint64_t bytes;      /* or RECOVER_BYTES_DAMAGED */
    uint32_t indexes;    /* segment_indexes_crc() */
};

struct recover_list {
    struct recover_listed *entries; /* sorted; NULL: there is no list */
    uint32_t count;
    int64_t clean_end; /* the file "compacted" says at least this; -1: none */
};

/* The entry whose offsets include this one; NULL: none. */
const struct recover_listed *recover_list_find(const struct recover_list *list,
                                               int64_t offset);
/* Where the last entry ends; 0: there is none. */
int64_t recover_list_end(const struct recover_list *list);
/* The first base of an entry in [from, to); to if there is none. */
int64_t recover_list_next(const struct recover_list *list, int64_t from,
                          int64_t to);
/* The batches of a closed segment end at from, and the next one begins at to.
 * Returns where the lost offsets end: from if none is lost. */
int64_t recover_lost_end(const struct recover_list *list, int64_t from,
                         int64_t to);

enum recover_index {
    RECOVER_INDEX_TRUST,   /* sealed and synced: a look at its size is enough */
    RECOVER_INDEX_CHECK,   /* keep what is sorted and below sure */
    RECOVER_INDEX_REBUILD, /* nothing of it counts */
};

/* What to do with a segment. Its .log is read from the last index entry that
 * counts, or not at all. */
struct recover_plan {
    enum recover_index index;
    bool read;        /* look at the batches */
    bool holds_point; /* up to position sure it ends at the point's offset */
    uint64_t sure;    /* below this position a bad batch is damage */
    uint32_t indexes; /* what segment_indexes_crc() was; 0: unknown */
};

/* clean: the last stop was a clean one: the point's own segment is as it was
 * left if it ends there. */
void recover_plan(const struct recover_segment *segments, uint32_t count,
                  uint32_t at, const struct recover_point *point, bool clean,
                  struct recover_plan *out);

/* Whether an index that has these entries may belong to a sealed segment. */
bool recover_index_fits(uint64_t log_bytes, bool file_is_there,
                        uint32_t entries, uint64_t last_position);

/* What the indexes of the point's segment end with. */
struct recover_tail {
    uint32_t offsets; /* entries of each, and the last one */
    int64_t last_offset;
    uint64_t last_position;
    uint32_t times;
    int64_t last_time_offset;
};

/* Whether the indexes that were sealed at the point are still as they were. The
 * log may have gone on, and lost its batches with the power, but not the index
 * entries of these, or only the length that they gave a file: then the last
 * entry is of nothing below the point, or all zeros. (Zeros behind others are
 * not sorted: index_load() finds them.) */
bool recover_seal_holds(const struct recover_point *point,
                        const struct recover_tail *tail);

enum recover_verdict {
    RECOVER_GOOD,
    RECOVER_DAMAGE, /* report, step over it */
    RECOVER_CUT,    /* the log ends here */
};

/* A batch at position of the segment. good: header and CRC are right, and what
 * lies around it leaves room for its offsets; expected: the lowest that may
 * come. */
struct recover_batch {
    uint64_t position;
    bool good;
    int64_t base_offset;
    int64_t last_offset;
};

/* What the batch is. expected: the lowest offset that may come. */
enum recover_verdict recover_judge(const struct recover_segment *segment,
                                   const struct recover_plan *plan,
                                   int64_t expected,
                                   const struct recover_batch *batch);

/* Whether the log may go on in the segment at, when the last batch below it
 * ends at last_end. (A hole at the end of a log is its next segment's.) */
bool recover_follows(const struct recover_segment *segments, uint32_t at,
                     const struct recover_point *point, int64_t last_end);

#endif
