/* stored_queue_core.c - see stored_queue_core.h.
 *
 * The key of a range's row is its last offset. Members mostly finish the front
 * of a range, so their changes replace one row, and db.c writes it once. */
#include "metadata/model/stored_queue_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"

static uint64_t stored_queue_fingerprint(const struct stored_queue_edit *edit)
{
    const struct stored_queue *queue = edit->queue;
    uint64_t h = queue->ranges.digest;

    fingerprint_text(&h, edit->place.group_id);
    fingerprint_uuid(&h, edit->place.topic_id);
    fingerprint_int(&h, edit->place.partition);
    fingerprint_int(&h, queue->next);
    fingerprint_int(&h, queue->next_epoch);
    fingerprint_int(&h, queue->partitions);
    fingerprint_int(&h, queue->generation);
    fingerprint_int(&h, queue->number);
    return h;
}

/* cells: those after the group, topic and partition. */
static void stored_queue_row(const struct stored_queue_edit *edit,
                             enum row_kind kind, const int64_t *cells,
                             size_t count)
{
    if (edit->rows == NULL) {
        return;
    }
    rows_add(edit->rows, kind);
    rows_text(edit->rows, edit->place.group_id);
    rows_text(edit->rows, edit->place.topic_name);
    rows_i64(edit->rows, edit->place.partition);
    for (size_t i = 0; i < count; i++) {
        rows_i64(edit->rows, cells[i]);
    }
}

struct stored_queue_edit stored_queue_begin(struct offsets *offsets,
                                            const struct offset_place *place,
                                            struct offset *offset,
                                            struct rows *rows)
{
    struct stored_queue_edit edit = {offsets, *place, offset->queue, rows};

    if (edit.queue == NULL) {
        edit.queue = offset->queue = MEM_NEW(struct stored_queue);
        edit.queue->next = offset->offset;
    } else {
        offsets->digest -= stored_queue_fingerprint(&edit);
        offsets->queue_ranges -= edit.queue->ranges.count;
    }
    return edit;
}

void stored_queue_end(const struct stored_queue_edit *edit)
{
    const struct stored_queue *queue = edit->queue;
    const int64_t cells[] = {queue->next,       queue->next_epoch,
                             queue->open,       queue->partitions,
                             queue->generation, queue->number};

    edit->offsets->digest += stored_queue_fingerprint(edit);
    edit->offsets->queue_ranges += queue->ranges.count;
    stored_queue_row(edit, ROW_QUEUE_PUT, cells, ARRAY_COUNT(cells));
}

void stored_queue_clear(const struct stored_queue_edit *edit)
{
    stored_queue_row(edit, ROW_QUEUE_RANGES_DELETE, NULL, 0);
    sorted_list_fini(&edit->queue->ranges);
    edit->queue->open = 0;
}

void stored_queue_delete(const struct stored_queue_edit *edit)
{
    stored_queue_clear(edit);
    stored_queue_row(edit, ROW_QUEUE_DELETE, NULL, 0);
    mem_free(edit->queue);
}

void stored_queue_free(struct stored_queue *queue)
{
    if (queue != NULL) {
        sorted_list_fini(&queue->ranges);
        mem_free(queue);
    }
}

static int stored_queue_compare(const void *item, const void *offset)
{
    const struct queue_range *range = item;

    return range->last < *(const int64_t *)offset ? -1 : 0;
}

/* Whether b continues a with the same history. Either may be NULL. */
static bool stored_queue_continues(const struct queue_range *a,
                                   const struct queue_range *b)
{
    return a != NULL && b != NULL && a->last + 1 == b->first &&
           a->failed_at_ms == b->failed_at_ms &&
           a->deliveries == b->deliveries &&
           a->skips_backoff == b->skips_backoff && a->death == b->death;
}

/* The caller replaces or deletes the range's row. */
static struct queue_range stored_queue_remove(struct stored_queue *queue,
                                              int32_t at)
{
    struct queue_range range =
        *(const struct queue_range *)sorted_list_at(&queue->ranges, at);

    sorted_list_remove(&queue->ranges, at);
    queue->open -= range.last - range.first + 1;
    return range;
}

static void stored_queue_insert(const struct stored_queue_edit *edit,
                                int32_t at, struct queue_range range)
{
    const int64_t cells[] = {range.last,          range.first,
                             range.deliveries,    range.failed_at_ms,
                             range.skips_backoff, range.death};
    struct queue_range *item = sorted_list_item_new(sizeof(*item));
    uint64_t h = 0;

    *item = range;
    for (size_t i = 0; i < ARRAY_COUNT(cells); i++) {
        fingerprint_int(&h, cells[i]);
    }
    sorted_list_insert(&edit->queue->ranges, at, item, h);
    edit->queue->open += range.last - range.first + 1;
    stored_queue_row(edit, ROW_QUEUE_RANGE_PUT, cells, ARRAY_COUNT(cells));
}

void stored_queue_add(const struct stored_queue_edit *edit,
                      struct queue_range range)
{
    const struct sorted_list *ranges = &edit->queue->ranges;
    int32_t at = sorted_list_seek(ranges, stored_queue_compare, &range.first);

    if (stored_queue_continues(sorted_list_at(ranges, at - 1), &range)) {
        struct queue_range before = stored_queue_remove(edit->queue, --at);

        stored_queue_row(edit, ROW_QUEUE_RANGE_DELETE, &before.last, 1);
        range.first = before.first;
    }
    if (stored_queue_continues(&range, sorted_list_at(ranges, at))) {
        stored_queue_row(edit, ROW_QUEUE_RANGE_DELETE, &range.last, 1);
        range.last = stored_queue_remove(edit->queue, at).last;
    }
    stored_queue_insert(edit, at, range);
}

/* part: lies within the range at this place. */
static void stored_queue_replace(const struct stored_queue_edit *edit,
                                 int32_t at, struct queue_range part)
{
    struct queue_range before = stored_queue_remove(edit->queue, at);
    struct queue_range after = before;

    if (before.first < part.first) {
        before.last = part.first - 1;
        stored_queue_insert(edit, at++, before);
    }
    if (after.last > part.last) {
        after.first = part.last + 1;
        stored_queue_insert(edit, at, after);
    } else if (part.is_finished) {
        stored_queue_row(edit, ROW_QUEUE_RANGE_DELETE, &part.last, 1);
    }
    if (!part.is_finished) {
        stored_queue_add(edit, part);
    }
}

void stored_queue_update(const struct stored_queue_edit *edit,
                         struct queue_range range)
{
    const struct sorted_list *ranges = &edit->queue->ranges;

    while (range.first <= range.last) {
        int32_t at =
            sorted_list_seek(ranges, stored_queue_compare, &range.first);
        const struct queue_range *open = sorted_list_at(ranges, at);
        struct queue_range part = range;

        if (open == NULL || open->first > range.last) {
            return;
        }
        part.first = MAX(range.first, open->first);
        part.last = MIN(range.last, open->last);
        stored_queue_replace(edit, at, part);
        range.first = part.last + 1;
    }
}

void stored_queue_set_next(const struct stored_queue_edit *edit, int64_t next)
{
    int64_t old = edit->queue->next;

    if (next < old) {
        stored_queue_update(edit, (struct queue_range){.first = next,
                                                       .last = old - 1,
                                                       .is_finished = true});
    } else if (next > old && old >= 0) {
        stored_queue_add(edit,
                         (struct queue_range){.first = old, .last = next - 1});
    }
    edit->queue->next = next;
}

int64_t stored_queue_finished(const struct offset *offset)
{
    return offset == NULL || offset->queue == NULL
               ? 0
               : offset->queue->next - offset->queue->open - offset->offset;
}
