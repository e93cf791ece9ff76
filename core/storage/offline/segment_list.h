/* segment_list.h - the segments in a partition's folder, also while a broker
 * deletes, compacts and rolls them.
 *
 * A file that has gone before it could be opened was deleted, or its records
 * are in a compacted segment now: so the folder is listed again. A compacted
 * segment is a .log.swap for a moment. It counts from then on, because the
 * segments that it replaces are removed one by one. Blocks; any thread. */
#ifndef OFFLINE_SEGMENT_LIST_H
#define OFFLINE_SEGMENT_LIST_H

#include "io/loop/file.h"

struct segment_name {
    int64_t base;
    bool is_swap; /* compacted; not called .log yet */
};

/* Set the fields up to files_from, and leave the rest zero. Ends with
 * segment_list_fini(). */
struct segment_list {
    struct disk *disk;
    const char *folder; /* borrowed */
    bool skips_swaps;   /* lists only .log files */
    /* For a tiered log: a batch_reader steps over no offsets that the files
     * lack, and opens no file for an offset below files_from. */
    bool reports_gaps;
    int64_t files_from;
    /* Sorted by base. A .log.swap hides the .log with the same base. */
    struct segment_name *items;
    size_t count;
    size_t capacity;
    bool has_swap;   /* the name of some file ends with .swap */
    bool is_current; /* false: the next search lists the folder first */
};

void segment_list_fini(struct segment_list *list);

/* Lists the folder again. Errors: ERR_NOT_FOUND (no such folder), ERR_DISK. */
MUST_USE enum err segment_list_read(struct segment_list *list, struct why *why);
/* The segment that has the offset, or had it, or else the first one.
 * Errors: ERR_NOT_FOUND (there is none), ERR_DISK. */
MUST_USE enum err segment_list_find(struct segment_list *list, int64_t offset,
                                    struct segment_name *out, struct why *why);
/* Finds that segment and opens it. file: ends with file_close().
 * Errors: as there, and ERR_LIMIT. */
MUST_USE enum err segment_list_open(struct segment_list *list, int64_t offset,
                                    struct segment_name *out,
                                    struct file **file, struct why *why);

/* The lowest base above the offset in the last listing; INT64_MAX: none. */
int64_t segment_list_next(const struct segment_list *list, int64_t offset);

/* The highest base in the last listing; -1: none. */
static inline int64_t segment_list_last(const struct segment_list *list)
{
    return list->count == 0 ? -1 : list->items[list->count - 1].base;
}

#endif
