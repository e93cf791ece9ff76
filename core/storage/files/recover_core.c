/* recover_core.c - the rules, without a disk. */
#include "storage/files/recover_core.h"

enum {
    /* A sealed segment without index entries up to here is unremarkable; no
     * batch is larger. */
    RECOVER_UNINDEXED_BYTES = 128 << 20,
};

/* The segment that the point is in: the one with its base, else, where a crash
 * came between two files, the last one not above its offset. */
static uint32_t recover_point_segment(const struct recover_segment *segments,
                                      uint32_t count,
                                      const struct recover_point *point)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (segments[i].base <= point->base) {
            at = i;
        }
    }
    return at;
}

void recover_plan(const struct recover_segment *segments, uint32_t count,
                  uint32_t at, const struct recover_point *point, bool clean,
                  struct recover_plan *out)
{
    uint32_t holds = recover_point_segment(segments, count, point);
    const struct recover_segment *segment = &segments[at];

    *out = (struct recover_plan){.index = RECOVER_INDEX_REBUILD, .read = true};
    if (point->offset < 0 || at > holds || segment->base > point->base) {
        return;
    }
    if (at < holds || segment->base != point->base) {
        /* The last of all is read for where it ends: the point's is missing. */
        out->index = RECOVER_INDEX_TRUST;
        out->read = at + 1 == count;
        out->sure = segment->bytes;
        return;
    }
    out->sure = point->position;
    out->holds_point = true;
    out->index = clean && segment->bytes == point->position
                     ? RECOVER_INDEX_TRUST
                     : RECOVER_INDEX_CHECK;
    out->read = out->index == RECOVER_INDEX_CHECK;
}

bool recover_index_fits(uint64_t log_bytes, bool file_is_there,
                        uint32_t entries, uint64_t last_position)
{
    if (!file_is_there) {
        return log_bytes == 0;
    }
    if (entries == 0) {
        return log_bytes <= RECOVER_UNINDEXED_BYTES;
    }
    return last_position < log_bytes &&
           log_bytes - last_position <= RECOVER_UNINDEXED_BYTES;
}

bool recover_seal_holds(const struct recover_point *point,
                        const struct recover_tail *tail)
{
    if (point->position == 0) {
        return tail->offsets == 0 && tail->times == 0;
    }
    return (tail->offsets == 0 ||
            (tail->last_offset < point->offset && tail->last_position > 0 &&
             tail->last_position < point->position)) &&
           (tail->times == 0 || tail->last_time_offset < point->offset);
}

enum recover_verdict recover_judge(const struct recover_segment *segment,
                                   const struct recover_plan *plan,
                                   int64_t expected,
                                   const struct recover_batch *batch)
{
    if (batch->good && batch->base_offset >= expected &&
        batch->last_offset >= batch->base_offset &&
        batch->last_offset - segment->base <= INT32_MAX) {
        return RECOVER_GOOD;
    }
    return batch->position < plan->sure ? RECOVER_DAMAGE : RECOVER_CUT;
}

bool recover_follows(const struct recover_segment *segments, uint32_t at,
                     const struct recover_point *point, int64_t last_end)
{
    return (point->offset >= 0 && segments[at].base <= point->base) ||
           segments[at].base == last_end;
}

/* The number of entries whose base is not above offset. */
static uint32_t recover_list_rank(const struct recover_list *list,
                                  int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = list->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (list->entries[middle].base <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct recover_listed *recover_list_find(const struct recover_list *list,
                                               int64_t offset)
{
    uint32_t rank = recover_list_rank(list, offset);

    return rank > 0 && offset < list->entries[rank - 1].end
               ? &list->entries[rank - 1]
               : NULL;
}

int64_t recover_list_end(const struct recover_list *list)
{
    return list->count == 0 ? 0 : list->entries[list->count - 1].end;
}

int64_t recover_list_next(const struct recover_list *list, int64_t from,
                          int64_t to)
{
    uint32_t rank = recover_list_rank(list, from - 1);

    return rank < list->count ? MIN(list->entries[rank].base, to) : to;
}

int64_t recover_lost_end(const struct recover_list *list, int64_t from,
                         int64_t to)
{
    while (to > from) {
        const struct recover_listed *entry = recover_list_find(list, to - 1);

        if (entry == NULL || entry->batches_end >= to) {
            return to;
        }
        to = entry->batches_end;
    }
    return from;
}
