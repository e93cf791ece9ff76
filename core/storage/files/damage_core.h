/* damage_core.h - a bounded set of damaged offset ranges. Pure. */
#ifndef LOG_DAMAGE_CORE_H
#define LOG_DAMAGE_CORE_H

#include "base/arena.h"
#include "base/base.h"

enum { LOG_DAMAGE_MAX = 1 << 16 };

/* The numbers are stored. */
enum log_damage_cause {
    LOG_DAMAGE_BATCH,   /* a wrong checksum, length, offset or leader epoch */
    LOG_DAMAGE_SHORT,   /* the segment file has lost its end */
    LOG_DAMAGE_MISSING, /* the segment file is gone */
    LOG_DAMAGE_OLDEST,  /* the oldest segment files are gone, but not all */
    LOG_DAMAGE_UNREADABLE, /* the disk cannot read the bytes */
    /* A compacted segment is an older version: its good batches may hold
     * deleted keys. position: the file's size, or 0 if a start can tell. */
    LOG_DAMAGE_STALE,
    LOG_DAMAGE_OUTVOTED, /* other copies have other batches */
    LOG_DAMAGE_SKIPPED,  /* was OLDEST; newer replicas begin behind it */
    /* Like STALE, but no file disproves it: see log_miss_tombstones(). */
    LOG_DAMAGE_OUTDATED,
    LOG_DAMAGE_CAUSES,
};

/* Whether the good batches of such a range may hold deleted keys. */
static inline bool damage_cause_is_stale(enum log_damage_cause cause)
{
    return cause == LOG_DAMAGE_STALE || cause == LOG_DAMAGE_OUTDATED;
}

/* This copy lacks good batches for the offsets [from, to). The range may span
 * segments; base, position and cause describe its beginning. */
struct log_damage {
    int64_t from;
    int64_t to;
    int64_t base;      /* the file is "%020lld.log" of this */
    uint64_t position; /* in that file */
    enum log_damage_cause cause;
};

/* Sorted; no two ranges touch. Zero is an empty list. */
struct damage_list {
    uint32_t count;
    uint32_t capacity;
    struct log_damage *ranges;
    struct arena *arena; /* owns the ranges; NULL: damage_fini() frees them */
};

/* Leaves an empty list. */
void damage_fini(struct damage_list *list);
/* Replaces the ranges of `to`. */
void damage_copy(struct damage_list *to, const struct damage_list *from);
/* Returns whether an offset was new. A full list merges its two closest ranges,
 * with the good batches between them. */
bool damage_add(struct damage_list *list, const struct log_damage *damage);
/* Removes [from, to). Returns whether the list has changed. */
bool damage_remove(struct damage_list *list, int64_t from, int64_t to);
/* Finds the first range that overlaps [from, to). out: may be NULL. */
bool damage_find(const struct damage_list *list, int64_t from, int64_t to,
                 struct log_damage *out);
/* The cause of a range that now begins in a later segment.
 * is_at_start: of the log. is_empty: that segment's file. */
enum log_damage_cause damage_cause_of_rest(enum log_damage_cause cause,
                                           bool is_at_start, bool is_empty);
/* "a segment file is missing" */
const char *damage_cause_text(enum log_damage_cause cause);

#endif
