/* merge_core.h - picks the newest or the oldest records of several partitions.
 *
 * Each partition has a range of offsets, which is read in chunks from one end.
 * The records of a partition keep their order; among partitions the timestamp
 * decides. A partition is read on only while it could have the next record, so
 * the latest 50 of a large topic cost about 50 records. Chunks grow while a
 * filter finds little. Pure. */
#ifndef BROWSE_MERGE_CORE_H
#define BROWSE_MERGE_CORE_H

#include "base/list.h"

/* The offsets from `from` up to, but without, `to`. */
struct merge_range {
    int64_t from;
    int64_t to;
};

/* From mem_, with its text. */
struct merge_row {
    struct list node;
    int64_t offset;
    int64_t timestamp_ms;
    size_t bytes;
    char text[];
};

struct merge_part {
    struct merge_range chunk; /* to be read now; empty: nothing is */

    struct merge_range unread; /* private from here on */
    struct list rows;          /* read and not taken, by offset */
    int32_t rows_count;
    int64_t span;       /* of the next chunk */
    int64_t seen_count; /* in this chunk */
    int64_t rank;       /* of the farthest record that was read */
    bool has_dropped;   /* this chunk had more rows than it may keep */
};

struct merge {
    struct merge_part *parts;
    int32_t parts_count;
    bool is_backward;   /* it begins with the newest record */
    int32_t left_count; /* of the rows that are wanted */
    int32_t keep_count; /* private: the rows that one chunk may keep */
};

/* ranges: one for each partition; an empty one is not read. */
void merge_init(struct merge *merge, const struct merge_range *ranges,
                int32_t count, bool is_backward, int32_t wanted);
void merge_fini(struct merge *merge);

/* Gives the next row to the caller. NULL: there are enough, or none is left, or
 * merge_plan() must find out. is_last: nothing more will be read, so unread
 * records hold back no row. */
struct merge_row *merge_take(struct merge *merge, bool is_last);
/* After merge_take() has given NULL: sets the chunks to read. False: there is
 * none, and the page is complete. */
bool merge_plan(struct merge *merge);

/* Notes a record of the partition's chunk; they come by offset. Returns whether
 * merge_add() may still get it. */
bool merge_see(struct merge *merge, int32_t partition, int64_t offset,
               int64_t timestamp_ms);
/* Takes over the row of the record that was seen last. */
void merge_add(struct merge *merge, int32_t partition, struct merge_row *row);
/* Ends a chunk. One that is not complete counts as unread. */
void merge_end_chunk(struct merge *merge, int32_t partition, bool is_complete);

/* The offsets of the partition that no taken row has passed. */
struct merge_range merge_rest(const struct merge *merge, int32_t partition);

#endif
