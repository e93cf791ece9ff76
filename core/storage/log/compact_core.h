/* compact_core.h - which segments of a log are compacted, when, and which of
 * them become one.
 *
 * A log has a clean part, which was compacted before, a dirty part behind it,
 * and an end that is left alone: the active segment, and segments with records
 * that are too young. A run compacts the clean and the dirty part together.
 * Pure. Source: Kafka's documentation, "Log Compaction". */
#ifndef COMPACT_COMPACT_CORE_H
#define COMPACT_COMPACT_CORE_H

#include "base/base.h"

struct compact_segment {
    int64_t base;
    int64_t end_offset;
    uint64_t bytes;
    uint64_t index_bytes;    /* of its larger index */
    int64_t first_timestamp; /* of its first batch, or an earlier time */
    int64_t max_timestamp;   /* of its batches, else of the file */
};

struct compact_limits {
    int64_t clean_end; /* the log was compacted up to here */
    int64_t safe_end;  /* segments that end above it are left alone */
    int64_t lag_ms_min;
    int64_t lag_ms_max;
    int64_t dirty_millionths_min; /* of the bytes of both parts */
};

struct compact_choice {
    int64_t from;   /* where the dirty part begins ... */
    int64_t end;    /* ... and ends */
    int64_t due_ms; /* when to look again, if nothing is appended; INT64_MAX:
                       never */
};

/* Whether the log is to be compacted now. segments: sorted; the active one may
 * be among them, above safe_end. */
bool compact_is_due(const struct compact_segment *segments, uint32_t count,
                    const struct compact_limits *limits, int64_t wall_ms,
                    struct compact_choice *out);

/* A new segment, made of some old ones so far. */
struct compact_group {
    int64_t base;
    uint32_t count; /* of the old ones */
    uint64_t bytes; /* of the new one */
    uint64_t index_bytes;
    uint64_t bytes_max; /* the limits of the log's config */
    uint64_t index_bytes_max;
};

/* Whether the next old segment goes into the new one as well: it has room even
 * if all of that stays. */
bool compact_fits(const struct compact_group *group,
                  const struct compact_segment *next);

/* How far one copy of a log is compacted. */
struct compact_level {
    int64_t clean_end;  /* records below it have displaced their older ones */
    int64_t purged_end; /* tombstones below it may be gone */
};

/* Widens the range [*from, *to) that a log takes from another copy, so that no
 * deleted key comes back. start: of the log. */
void compact_widen(struct compact_level own, struct compact_level source,
                   int64_t start, int64_t *from, int64_t *to);

#endif
