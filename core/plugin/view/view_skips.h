/* view_skips.h - the stretches that this broker has skipped for the readers of
 * views. Fetch notes them, and lag leaves them out.
 *
 * It has the rules of skipped_core.h behind a lock, for any thread. */
#ifndef VIEW_VIEW_SKIPS_H
#define VIEW_VIEW_SKIPS_H

#include "metadata/model/topic_core.h"

struct view_skips;

/* One partition of a view, as one reader sees it. Borrows the topics. */
struct view_skips_place {
    const struct topic *view;
    const struct topic *source;
    int32_t partition; /* of the source; it must exist */
    uint64_t reader;   /* view_skips_reader(); 0: unknown */
};

/* Starts without stretches. Beyond 16 MiB, it forgets the oldest ones. */
struct view_skips *view_skips_open(void);
/* Frees it. No thread may use it any more. */
void view_skips_close(struct view_skips *skips);

/* The number that stands for a principal, such as "User:ann". Commands store
 * it, so it must never change. */
uint64_t view_skips_reader(struct str principal);
/* Whether two readers may get different records. Any plugin may look at
 * ctx.principal, also one that masks the source. */
bool view_skips_are_by_reader(const struct view_skips_place *place);

/* Notes that the reader got none of the offsets from `first` up to `end`,
 * without `end`. */
void view_skips_note(struct view_skips *skips,
                     const struct view_skips_place *place, int64_t first,
                     int64_t end);
/* The offset from which lag counts for a reader that would start at `next`. */
int64_t view_skips_position(struct view_skips *skips,
                            const struct view_skips_place *place, int64_t next);

#endif
