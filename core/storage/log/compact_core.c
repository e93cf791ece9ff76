/* compact_core.c - the choice, without a disk. */
#include "storage/log/compact_core.h"

enum {
    MILLION = 1000000,
    /* Each segment of a group keeps its files open until the group is done. */
    COMPACT_GROUP_MAX = 32,
};

/* time + lag_ms, or INT64_MAX if that overflows. */
static int64_t compact_due(int64_t time, int64_t lag_ms)
{
    return time > INT64_MAX - lag_ms ? INT64_MAX : time + lag_ms;
}

bool compact_is_due(const struct compact_segment *segments, uint32_t count,
                    const struct compact_limits *limits, int64_t wall_ms,
                    struct compact_choice *out)
{
    uint64_t clean_bytes = 0;
    uint64_t dirty_bytes = 0;
    int64_t late_ms = INT64_MAX;

    *out = (struct compact_choice){.from = limits->clean_end,
                                   .end = limits->clean_end,
                                   .due_ms = INT64_MAX};
    for (uint32_t i = 0; i < count; i++) {
        const struct compact_segment *it = &segments[i];
        int64_t old_ms = compact_due(it->max_timestamp, limits->lag_ms_min);

        if (it->end_offset > limits->safe_end) {
            break;
        }
        if (it->end_offset <= limits->clean_end) {
            clean_bytes += it->bytes;
            continue;
        }
        if (limits->lag_ms_min > 0 && old_ms > wall_ms) {
            out->due_ms = old_ms == INT64_MAX ? INT64_MAX : old_ms - wall_ms;
            break;
        }
        if (dirty_bytes == 0) {
            late_ms = compact_due(it->first_timestamp, limits->lag_ms_max);
        }
        dirty_bytes += it->bytes;
        out->from = MAX(out->from, segments[0].base);
        out->end = it->end_offset;
    }
    if (dirty_bytes == 0) {
        return false;
    }
    if (late_ms > wall_ms && late_ms < INT64_MAX) {
        out->due_ms = MIN(out->due_ms, late_ms - wall_ms);
    }
    return late_ms <= wall_ms || (double)dirty_bytes * MILLION >
                                     (double)(clean_bytes + dirty_bytes) *
                                         (double)limits->dirty_millionths_min;
}

bool compact_fits(const struct compact_group *group,
                  const struct compact_segment *next)
{
    return group->count < COMPACT_GROUP_MAX &&
           group->bytes + next->bytes <= group->bytes_max &&
           group->index_bytes + next->index_bytes <= group->index_bytes_max &&
           next->end_offset - group->base <= INT32_MAX;
}

void compact_widen(struct compact_level own, struct compact_level source,
                   int64_t start, int64_t *from, int64_t *to)
{
    /* The source may hold a value whose tombstone this copy has dropped: take
     * the tombstones as well. */
    if (own.purged_end > MAX(*to, source.clean_end)) {
        *to = own.purged_end;
    }
    /* The source may have dropped a tombstone whose older value this copy still
     * holds: take all that lies before it as well. */
    if (MIN(source.purged_end, *to) > MAX(*from, own.clean_end)) {
        *from = start;
    }
}
