/* compare_core.h - decides whether the copies of a partition agree.
 *
 * Copies store the same batches, wherever their segments end. So equal copies
 * have equal sums of their batches' hashes, over any range of offsets.
 *
 * Copies compact at different times. There a batch may be absent or have fewer
 * records, but it keeps its identity, and equal offsets keep equal records.
 *
 * Brokers of different versions compare these hashes: they must never change.
 * Pure. */
#ifndef SCRUB_COMPARE_CORE_H
#define SCRUB_COMPARE_CORE_H

#include "wire/batch.h"

enum { COMPARE_COPIES_MAX = 64 };

/* Hashes are not negative, so that JSON can carry them. */
struct compare_batch {
    int64_t from; /* its offsets: [from, to) */
    int64_t to;
    int64_t hash;     /* of all its bytes */
    int64_t identity; /* of the header fields that compaction keeps */
    int64_t offsets;  /* of the offsets that still have a record */
    int64_t records;  /* of those records, unpacked */
    bool is_empty;    /* it has no records, like an accepted loss */
};

/* batch: its bytes; NULL leaves out the last two hashes. */
struct compare_batch compare_describe(const struct batch_header *header,
                                      const uint8_t *batch);
/* Adds two hashes, or sums of hashes. */
int64_t compare_add(int64_t a, int64_t b);

/* One copy's state at an offset. */
struct compare_view {
    bool is_known;    /* false: it is down, behind, damaged or starts later */
    bool is_repaired; /* just now, so it repeats another copy: it has no vote */
    bool follows_damage; /* the copy still has damage below this offset */
    const struct compare_batch *batch; /* NULL: none */
};

enum compare_kind {
    COMPARE_EQUAL,
    COMPARE_COMPACTED, /* a majority has removed the batch: no evidence */
    COMPARE_OUTVOTED,  /* a majority has the same batch, and others differ */
    COMPARE_CONFLICT,  /* copies differ, and no majority has the same batch */
};

struct compare_verdict {
    enum compare_kind kind;
    uint64_t copies; /* a bit for each: the outvoted, or all in conflict */
};

/* views: one for each replica, at most COMPARE_COPIES_MAX. A majority without a
 * batch never outvotes a copy that has one. An accepted loss has no vote, and
 * gives way to the records. */
struct compare_verdict compare_judge(const struct compare_view *views,
                                     int32_t count, bool is_compacted);

#endif
