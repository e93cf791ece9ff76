/* merge_core.c - see merge_core.h. */
#include "tools/job/merge_core.h"

#include "base/mem.h"

enum {
    MERGE_ROWS_MAX = 1024, /* in memory, beside one for each partition */
    MERGE_GROWTH = 4,
    /* Chunks stop growing at so many records together. They have more offsets
     * in a view or a compacted topic. */
    MERGE_CHUNK_RECORDS = 64 << 10,
};

static bool merge_is_empty(struct merge_range range)
{
    return range.from >= range.to;
}

void merge_init(struct merge *merge, const struct merge_range *ranges,
                int32_t count, bool is_backward, int32_t wanted)
{
    int32_t filled = 0;

    *merge = (struct merge){
        .parts = mem_zalloc((size_t)count * sizeof(*merge->parts)),
        .parts_count = count,
        .is_backward = is_backward,
        .left_count = wanted};
    for (int32_t i = 0; i < count; i++) {
        filled += !merge_is_empty(ranges[i]);
    }
    for (int32_t i = 0; i < count; i++) {
        struct merge_part *part = &merge->parts[i];

        part->unread = ranges[i];
        part->span = MIN(wanted, 2 * wanted / MAX(filled, 1)) + 1;
        part->rank = INT64_MAX;
        list_init(&part->rows);
    }
}

static void merge_drop_rows(struct merge_part *part)
{
    list_each_safe(node, &part->rows)
    {
        mem_free(container_of(node, struct merge_row, node));
    }
    list_init(&part->rows);
    part->rows_count = 0;
}

void merge_fini(struct merge *merge)
{
    for (int32_t i = 0; i < merge->parts_count; i++) {
        merge_drop_rows(&merge->parts[i]);
    }
    mem_free(merge->parts);
}

/* The higher rank comes first. */
static int64_t merge_rank(const struct merge *merge, int64_t timestamp_ms)
{
    return merge->is_backward ? timestamp_ms : -1 - timestamp_ms;
}

/* part: has rows. */
static struct merge_row *merge_head(const struct merge *merge,
                                    const struct merge_part *part)
{
    return container_of(merge->is_backward ? part->rows.prev : part->rows.next,
                        struct merge_row, node);
}

/* The partition whose row comes first. NULL: none has a row. */
static struct merge_part *merge_best(const struct merge *merge, int64_t *rank)
{
    struct merge_part *best = NULL;

    *rank = INT64_MIN;
    for (int32_t i = 0; i < merge->parts_count; i++) {
        struct merge_part *part = &merge->parts[i];

        if (part->rows_count > 0) {
            int64_t own =
                merge_rank(merge, merge_head(merge, part)->timestamp_ms);

            if (best == NULL || own > *rank) {
                best = part;
                *rank = own;
            }
        }
    }
    return best;
}

/* Whether its unread records could come before the row of the best partition.
 */
static bool merge_must_read(const struct merge_part *part,
                            const struct merge_part *best, int64_t best_rank)
{
    return part->rows_count == 0 && !merge_is_empty(part->unread) &&
           (best == NULL || part->rank > best_rank);
}

struct merge_row *merge_take(struct merge *merge, bool is_last)
{
    int64_t rank;
    struct merge_part *best = merge_best(merge, &rank);
    struct merge_row *row;

    if (best == NULL || merge->left_count == 0) {
        return NULL;
    }
    for (int32_t i = 0; !is_last && i < merge->parts_count; i++) {
        if (merge_must_read(&merge->parts[i], best, rank)) {
            return NULL;
        }
    }
    row = merge_head(merge, best);
    list_remove(&row->node);
    best->rows_count--;
    merge->left_count--;
    return row;
}

static void merge_plan_chunk(const struct merge *merge, struct merge_part *part,
                             int32_t chunks_count)
{
    int64_t span;

    if (part->seen_count > 0 && !part->has_dropped &&
        part->seen_count > MERGE_CHUNK_RECORDS / MERGE_GROWTH / chunks_count) {
        part->span = MAX(part->span / MERGE_GROWTH, (int64_t)1);
    }
    span = MIN(part->span, part->unread.to - part->unread.from);
    part->chunk = part->unread;
    if (merge->is_backward) {
        part->chunk.from = part->unread.to - span;
    } else {
        part->chunk.to = part->unread.from + span;
    }
    part->seen_count = 0;
    part->has_dropped = false;
}

bool merge_plan(struct merge *merge)
{
    int64_t rank;
    const struct merge_part *best = merge_best(merge, &rank);
    int32_t room = MERGE_ROWS_MAX;
    int32_t count = 0;

    for (int32_t i = 0; i < merge->parts_count; i++) {
        count += merge_must_read(&merge->parts[i], best, rank);
        room -= merge->parts[i].rows_count;
    }
    if (count == 0 || merge->left_count == 0) {
        return false;
    }
    merge->keep_count = MAX(MIN(room / count, merge->left_count), 1);
    for (int32_t i = 0; i < merge->parts_count; i++) {
        if (merge_must_read(&merge->parts[i], best, rank)) {
            merge_plan_chunk(merge, &merge->parts[i], count);
        }
    }
    return true;
}

bool merge_see(struct merge *merge, int32_t partition, int64_t offset,
               int64_t timestamp_ms)
{
    struct merge_part *part = &merge->parts[partition];

    if (!merge->is_backward && part->rows_count == merge->keep_count) {
        part->chunk.to = MIN(part->chunk.to, offset);
        part->has_dropped = true;
        return false;
    }
    if (!merge->is_backward || part->seen_count == 0) {
        part->rank = merge_rank(merge, timestamp_ms);
    }
    part->seen_count++;
    return true;
}

void merge_add(struct merge *merge, int32_t partition, struct merge_row *row)
{
    struct merge_part *part = &merge->parts[partition];

    if (part->rows_count == merge->keep_count) {
        struct merge_row *oldest =
            container_of(list_pop(&part->rows), struct merge_row, node);

        part->chunk.from = oldest->offset + 1;
        part->rank = merge_rank(merge, oldest->timestamp_ms);
        part->has_dropped = true;
        part->rows_count--;
        mem_free(oldest);
    }
    list_push(&part->rows, &row->node);
    part->rows_count++;
}

void merge_end_chunk(struct merge *merge, int32_t partition, bool is_complete)
{
    struct merge_part *part = &merge->parts[partition];
    int64_t span = part->chunk.to - part->chunk.from;

    if (!is_complete) {
        merge_drop_rows(part);
        part->rank = INT64_MAX;
    } else if (merge->is_backward) {
        part->unread.to = part->chunk.from;
    } else {
        part->unread.from = part->chunk.to;
    }
    part->span = part->has_dropped || span > INT64_MAX / MERGE_GROWTH
                     ? span
                     : span * MERGE_GROWTH;
    part->chunk = (struct merge_range){0};
}

struct merge_range merge_rest(const struct merge *merge, int32_t partition)
{
    const struct merge_part *part = &merge->parts[partition];
    struct merge_range rest = part->unread;

    if (part->rows_count > 0 && merge->is_backward) {
        rest.to = merge_head(merge, part)->offset + 1;
    } else if (part->rows_count > 0) {
        rest.from = merge_head(merge, part)->offset;
    }
    return rest;
}
