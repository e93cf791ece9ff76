/* stored_queue_core.c - see stored_queue_core.h.
 *
 * The key of a range's row is its last offset. Members mostly finish the front
 * of a range, so their changes replace one row, and db.c writes it once. */
#include "metadata/model/stored_queue_core.h"

#include "base/array.h"
#include "base/fingerprint.h"
#include "base/mem.h"

struct stored_range {
    struct treap_node node;
    struct queue_range range;
    uint64_t fingerprint;
};

static struct stored_range *stored_range_of(struct treap_node *node)
{
    return node == NULL ? NULL : container_of(node, struct stored_range, node);
}

/* The caller replaces or deletes the range's row. */
static struct queue_range stored_queue_remove(struct stored_queue *queue,
                                              struct stored_range *item)
{
    struct queue_range range = item->range;

    treap_remove(&queue->ranges, &item->node);
    queue->ranges_count--;
    queue->ranges_digest -= item->fingerprint;
    queue->open -= range.last - range.first + 1;
    mem_free(item);
    return range;
}

static uint64_t stored_queue_fingerprint(const struct stored_queue_edit *edit)
{
    const struct stored_queue *queue = edit->queue;
    uint64_t h = queue->ranges_digest;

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
        offsets->queue_ranges -= edit.queue->ranges_count;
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
    edit->offsets->queue_ranges += queue->ranges_count;
    stored_queue_row(edit, ROW_QUEUE_PUT, cells, ARRAY_COUNT(cells));
}

void stored_queue_clear(const struct stored_queue_edit *edit)
{
    stored_queue_row(edit, ROW_QUEUE_RANGES_DELETE, NULL, 0);
    while (edit->queue->ranges.first != NULL) {
        (void)stored_queue_remove(edit->queue,
                                  stored_range_of(edit->queue->ranges.first));
    }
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
        stored_queue_delete(&(struct stored_queue_edit){.queue = queue});
    }
}

void stored_queue_copy(const struct stored_queue *queue,
                       struct queue_range *out)
{
    for (struct treap_node *node = queue->ranges.first; node != NULL;
         node = treap_next(node)) {
        *out++ = stored_range_of(node)->range;
    }
}

int64_t stored_queue_count_dead(const struct stored_queue *queue,
                                int32_t deliveries)
{
    int64_t count = 0;

    for (struct treap_node *node = queue == NULL ? NULL : queue->ranges.first;
         node != NULL; node = treap_next(node)) {
        const struct queue_range *range = &stored_range_of(node)->range;

        if (range->death != QUEUE_ALIVE ||
            queue_range_is_spent(range, deliveries)) {
            count += range->last - range->first + 1;
        }
    }
    return count;
}

/* The range that has this offset, or else the next range; NULL: none. */
static struct stored_range *stored_queue_seek(const struct stored_queue *queue,
                                              int64_t offset)
{
    struct stored_range *item =
        stored_range_of(treap_floor(&queue->ranges, offset));

    if (item == NULL) {
        return stored_range_of(queue->ranges.first);
    }
    return item->range.last >= offset
               ? item
               : stored_range_of(treap_next(&item->node));
}

struct queue_range stored_queue_unfinished(const struct offset *offset,
                                           int64_t from)
{
    const struct stored_queue *queue = offset == NULL ? NULL : offset->queue;
    const struct stored_range *item =
        queue == NULL ? NULL : stored_queue_seek(queue, from);
    struct queue_range range = {.last = INT64_MAX};

    if (item != NULL) {
        range = item->range;
    } else if (offset != NULL) {
        range.first = queue != NULL ? queue->next : offset->offset;
    }
    range.first = MAX(range.first, from);
    return range;
}

/* Whether b continues a with the same history. */
static bool stored_queue_continues(struct queue_range a, struct queue_range b)
{
    return a.last + 1 == b.first && a.failed_at_ms == b.failed_at_ms &&
           a.deliveries == b.deliveries && a.skips_backoff == b.skips_backoff &&
           a.death == b.death && a.excused == b.excused;
}

static void stored_queue_insert(const struct stored_queue_edit *edit,
                                struct queue_range range)
{
    const int64_t cells[] = {range.last,          range.first,
                             range.deliveries,    range.failed_at_ms,
                             range.skips_backoff, range.death};
    struct stored_range *item = MEM_NEW(struct stored_range);

    item->range = range;
    for (size_t i = 0; i < ARRAY_COUNT(cells); i++) {
        fingerprint_int(&item->fingerprint, cells[i]);
    }
    stored_queue_row(edit, ROW_QUEUE_RANGE_PUT, cells, ARRAY_COUNT(cells));
    if (range.excused != 0) {
        fingerprint_int(&item->fingerprint, range.excused);
        stored_queue_row(edit, ROW_QUEUE_RANGE_EXCUSE,
                         (int64_t[]){range.last, range.excused}, 2);
    }
    treap_insert(&edit->queue->ranges, &item->node, range.first);
    edit->queue->ranges_count++;
    edit->queue->ranges_digest += item->fingerprint;
    edit->queue->open += range.last - range.first + 1;
}

void stored_queue_add(const struct stored_queue_edit *edit,
                      struct queue_range range)
{
    struct stored_range *item = stored_queue_seek(edit->queue, range.first - 1);

    if (item != NULL && stored_queue_continues(item->range, range)) {
        stored_queue_row(edit, ROW_QUEUE_RANGE_DELETE, &item->range.last, 1);
        range.first = stored_queue_remove(edit->queue, item).first;
    }
    item = stored_queue_seek(edit->queue, range.last);
    if (item != NULL && stored_queue_continues(range, item->range)) {
        stored_queue_row(edit, ROW_QUEUE_RANGE_DELETE, &range.last, 1);
        range.last = stored_queue_remove(edit->queue, item).last;
    }
    stored_queue_insert(edit, range);
}

/* part: lies within the item. */
static void stored_queue_replace(const struct stored_queue_edit *edit,
                                 struct stored_range *item,
                                 struct queue_range part)
{
    struct queue_range before = stored_queue_remove(edit->queue, item);
    struct queue_range after = before;

    if (before.first < part.first) {
        before.last = part.first - 1;
        stored_queue_insert(edit, before);
    }
    if (after.last > part.last) {
        after.first = part.last + 1;
        stored_queue_insert(edit, after);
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
    while (range.first <= range.last) {
        struct stored_range *item = stored_queue_seek(edit->queue, range.first);
        struct queue_range part = range;

        if (item == NULL || item->range.first > range.last) {
            return;
        }
        part.first = MAX(range.first, item->range.first);
        part.last = MIN(range.last, item->range.last);
        stored_queue_replace(edit, item, part);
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

int32_t stored_queue_finished(const struct stored_queue *queue,
                              struct arena *arena, int64_t **out)
{
    enum { NUMBERS_MAX = 1000, LOOKS_MAX = 10000 };
    const struct offset offset = {.queue =
                                      (struct stored_queue *)(uintptr_t)queue};
    struct queue_range open = stored_queue_unfinished(&offset, 0);
    int32_t count = 0;

    *out = NULL;
    for (int i = 0;
         open.last < INT64_MAX && count < NUMBERS_MAX && i < LOOKS_MAX; i++) {
        int64_t first = open.last + 1;

        open = stored_queue_unfinished(&offset, first);
        if (open.first > first) {
            *ARRAY_PUSH_LEAN(arena, *out, count) = first;
            *ARRAY_PUSH_LEAN(arena, *out, count) = open.first - 1;
        }
    }
    return count;
}
