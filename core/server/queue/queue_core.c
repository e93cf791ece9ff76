/* queue_core.c - a queue's settings, timers, scans and changes. */
#include "base/array.h"
#include "base/mem.h"
#include "server/queue/span_core.h"
#include <stdlib.h>

enum {
    QUEUE_JOURNAL_MAX = 100000,   /* with more spans, no record is admitted */
    QUEUE_CLOCK_CHECK_MS = 60000, /* the wall clock may jump ahead */
};

static const enum queue_state queue_stage_states[SPAN_STAGE_COUNT] = {
    [SPAN_BACKING_OFF] = QUEUE_DELAYED, [SPAN_EARLY] = QUEUE_DELAYED,
    [SPAN_BLOCKED] = QUEUE_BLOCKED,     [SPAN_FAILED] = QUEUE_FAILED,
    [SPAN_DEAD] = QUEUE_DEAD,           [SPAN_DYING] = QUEUE_DEAD,
    [SPAN_HELD] = QUEUE_HELD, /* the others count as ready */
};

static void queue_mark_stale(struct queue *queue, struct span *span,
                             bool is_stale)
{
    queue->stale += (is_stale - span->is_stale) * span_size(span);
    span->is_stale = is_stale;
}

static void queue_forget_route(struct queue *queue, struct span *span)
{
    if (span->stage < SPAN_RESERVED) {
        span_move(queue, span, SPAN_LOOSE);
    }
    span_set_key(queue, span, 0);
    span_set_route(queue, span, STR_NULL);
    span->at_ms = 0;
    span->needs_route = true;
    queue_mark_stale(queue, span, queue->settings.router != NULL);
}

struct queue *queue_open(const struct queue_change *stored,
                         const struct queue_settings *settings,
                         struct queue_time time)
{
    struct queue *queue = MEM_NEW(struct queue);

    queue->settings = *settings;
    queue->time = time;
    queue->next = queue->taken_next = stored->next;
    queue->next_epoch = queue->first_epoch = stored->next_epoch;
    queue->needs_confirm = true;
    list_init(&queue->members);
    list_init(&queue->journal);
    for (int32_t i = 0; i < stored->ranges.count; i++) {
        struct queue_range range = stored->ranges.items[i];
        int64_t ago_ms = time.wall_ms - MAX(range.failed_at_ms, 0);

        range.last = MIN(range.last, stored->next - 1);
        if (range.first <= range.last) {
            struct span *span = span_new(queue, range);

            /* The last leader's clock may have been ahead. */
            span->failed_ms = time.now_ms - MAX(ago_ms, 0);
            queue_forget_route(queue, span);
            span_settle(queue, span);
        }
    }
    return queue;
}

void queue_close(struct queue *queue)
{
    while (queue->open.last != NULL) {
        span_free(queue, SPAN_OF(queue->open.last, by_offset));
    }
    list_each_safe(node, &queue->journal)
    {
        span_free(queue, SPAN_OF(node, link));
    }
    list_each_safe(node, &queue->members)
    {
        mem_free(container_of(node, struct queue_member, link));
    }
    heap_fini(&queue->timers);
    heap_fini(&queue->early);
    map_fini(&queue->names);
    map_fini(&queue->prefixes);
    mem_free(queue);
}

void queue_configure(struct queue *queue, const struct queue_settings *settings,
                     bool has_new_plugins, struct queue_time time)
{
    struct queue_settings old = queue->settings;

    queue->settings = *settings;
    queue->time = time;
    if (has_new_plugins) {
        queue->stale_from = 0;
        /* The new keys of the records in the journal are unknown, so any record
         * may have to wait for them. Deliveries pause until they are stored. */
        queue->awaited_ticket = queue->ticket;
    } else if (old.deliveries == settings->deliveries &&
               old.has_dead_letters == settings->has_dead_letters &&
               old.backoff_count == settings->backoff_count &&
               memcmp(old.backoff_ms, settings->backoff_ms,
                      sizeof(old.backoff_ms)) == 0) {
        return;
    }
    for (struct span *span = span_find(queue, 0), *next; span != NULL;
         span = next) {
        next = span_next(span);
        if (has_new_plugins && span->range.first >= queue->log_start) {
            queue_forget_route(queue, span);
        }
        if (span->stage < SPAN_RESERVED &&
            (span->stage != SPAN_FAILED || settings->has_dead_letters)) {
            span_settle(queue, span);
        }
    }
}

struct queue_stats queue_stats(const struct queue *queue)
{
    const struct treap_node *first = queue->open.first;
    struct queue_stats stats = {
        .start = first == NULL ? queue->next : first->key,
        .next = queue->next,
        .bytes = sizeof(*queue) + queue->bytes,
        .discarded = queue->discarded,
    };

    for (int stage = 0; stage < SPAN_FINISHED; stage++) {
        stats.states[queue_stage_states[stage]] += queue->records[stage];
        stats.open += queue->records[stage];
    }
    memcpy(stats.events, queue->events, sizeof(stats.events));
    return stats;
}

static void queue_expire(struct queue *queue, struct heap *heap, int64_t now_ms)
{
    struct heap_node *node;

    while ((node = heap_first(heap)) != NULL && node->key <= now_ms) {
        if (SPAN_OF(node, timer)->stage == SPAN_HELD) {
            span_release(queue, SPAN_OF(node, timer), QUEUE_TIMED_OUT, false);
        } else {
            span_settle(queue, SPAN_OF(node, timer));
        }
    }
    if (node == NULL) {
        heap_fini(heap); /* it may have been large */
    }
}

void queue_tick(struct queue *queue, struct queue_time time)
{
    queue->time = time;
    queue_expire(queue, &queue->timers, time.now_ms);
    queue_expire(queue, &queue->early, time.wall_ms);
}

int64_t queue_wait_ms(const struct queue *queue, struct queue_time time)
{
    const struct heap_node *timer = heap_first(&queue->timers);
    const struct heap_node *early = heap_first(&queue->early);
    int64_t wait_ms = QUEUE_CLOCK_CHECK_MS;

    if (timer != NULL) {
        wait_ms = MIN(wait_ms, timer->key - time.now_ms);
    }
    if (early != NULL) {
        wait_ms = MIN(wait_ms, early->key - time.wall_ms);
    }
    return timer == NULL && early == NULL ? -1 : MAX(wait_ms, 0);
}

/* --- scans --- */

/* Opens the offsets from `next` up to `last`. */
static struct span *queue_extend(struct queue *queue, int64_t last)
{
    struct queue_range range = {.first = queue->next, .last = last};

    queue->next = last + 1;
    return span_new(queue, range);
}

void queue_trim(struct queue *queue, int64_t log_start)
{
    int64_t from = queue->log_start;
    struct span *span;

    queue->log_start = MAX(from, log_start);
    while ((span = span_within(queue, from, log_start - 1)) != NULL) {
        from = span->range.last + 1;
        /* A deleted record cannot be routed, so the queue must not wait for its
         * key. */
        queue_mark_stale(queue, span, false);
        /* Other spans settle when their member or the journal releases them. */
        if (span->stage < SPAN_RESERVED) {
            span_settle(queue, span);
        }
    }
    if (queue->next < log_start) {
        span_finish(queue, queue_extend(queue, log_start - 1), QUEUE_UNCOUNTED);
        queue->next_epoch = -1;
    }
}

int64_t queue_next(const struct queue *queue)
{
    return queue->next;
}

int64_t queue_room(const struct queue *queue)
{
    int64_t room = queue->settings.window - queue_stats(queue).open;

    return queue->ticket - queue->stored_ticket < QUEUE_JOURNAL_MAX
               ? MAX(room, 0)
               : 0;
}

/* Open records cannot be taken back from the group that has filled the pool. So
 * the others get their equal shares from the reserve. */
bool queue_exceeds_share(struct queue_pool pool, int64_t own)
{
    return pool.used >= pool.limit &&
           (own >= pool.limit / MAX(pool.groups, 1) ||
            pool.used - pool.limit >= pool.reserve);
}

void queue_admit(struct queue *queue, const struct routed_list *scanned,
                 struct queue_time time)
{
    int64_t room = queue_room(queue);

    queue->time = time;
    for (int32_t i = 0; queue->next < scanned->end && room > 0;) {
        const struct routed *item =
            i < scanned->count ? &scanned->items[i] : NULL;
        int64_t first = item == NULL ? scanned->end : item->first;

        queue->next_epoch = scanned->leader_epoch;
        if (item == NULL || queue->next < first) {
            span_finish(queue, queue_extend(queue, first - 1), QUEUE_UNCOUNTED);
        } else if (queue->next <= item->last) {
            struct span *span =
                queue_extend(queue, MIN(item->last, queue->next + room - 1));

            span->ends_batch = true;
            span_judge(queue, span, item);
            room -= span->range.is_finished ? 0 : span_size(span);
        } else {
            i++;
        }
    }
}

bool queue_has_unrouted(const struct queue *queue)
{
    return queue->stale > 0 || queue->unrouted.first != NULL;
}

/* As many of the span's records as are left to take. */
static struct queue_range queue_portion(const struct span *span, int64_t *left)
{
    struct queue_range range = span->range;

    range.last = range.first + MIN(span_size(span), *left) - 1;
    *left -= span_size(span);
    return range;
}

struct queue_ranges queue_unrouted(struct queue *queue, int32_t max_records,
                                   struct arena *arena)
{
    struct queue_ranges ranges = {0};
    int64_t left = max_records;

    for (const struct span *span =
             span_find(queue, MAX(queue->stale_from, queue->log_start));
         span != NULL && span->is_stale && left > 0; span = span_next(span)) {
        span_list(&ranges, queue_portion(span, &left), arena);
    }
    for (struct treap_node *node = queue->unrouted.first;
         node != NULL && queue->stale == 0 && left > 0;
         node = treap_next(node)) {
        span_list(&ranges, queue_portion(SPAN_OF(node, by_stage), &left),
                  arena);
    }
    return ranges;
}

void queue_route(struct queue *queue, struct queue_ranges asked,
                 const struct routed_list *scanned, struct queue_time time)
{
    int32_t at = 0;

    queue->time = time;
    for (int32_t i = 0; i < asked.count; i++) {
        int64_t from = asked.items[i].first;
        int64_t last = MIN(asked.items[i].last, scanned->end - 1);
        struct span *span;

        while ((span = span_within(queue, from, last)) != NULL) {
            const struct routed *item = span_verdict(queue, span, scanned, &at);

            from = span->range.last + 1;
            queue->stale_from = MAX(queue->stale_from, from);
            queue_mark_stale(queue, span, false);
            if (span->stage == SPAN_UNROUTED &&
                span->range.deliveries == asked.items[i].deliveries) {
                span_judge(queue, span, item);
            } else if (item != NULL && item->verdict == ROUTED_OPEN) {
                /* A held or dead record blocks its key too. */
                span_set_key(queue, span, item->key);
            }
        }
    }
}

/* --- storing --- */

void queue_confirm(struct queue *queue, struct queue_member *member)
{
    queue->needs_confirm = true;
    if (member != NULL) {
        member->awaited_changes = queue->taken_changes + 1;
    }
}

bool queue_has_changes(const struct queue *queue)
{
    return queue->needs_confirm || queue->taken_ticket < queue->ticket;
}

static int queue_compare_ranges(const void *a, const void *b)
{
    const struct queue_range *left = a;
    const struct queue_range *right = b;

    return (left->first > right->first) - (left->first < right->first);
}

static struct queue_ranges queue_sort_ranges(struct queue_ranges ranges)
{
    struct queue_ranges merged = {.items = ranges.items};

    if (ranges.count > 1) {
        qsort(ranges.items, (size_t)ranges.count, sizeof(*ranges.items),
              queue_compare_ranges);
    }
    for (int32_t i = 0; i < ranges.count; i++) {
        if (!span_merge(&merged, ranges.items[i])) {
            merged.items[merged.count++] = ranges.items[i];
        }
    }
    return merged;
}

/* Skipped offsets enter the journal before any record above them. So a part of
 * the journal may raise `next` just above its own ranges, and no further. */
struct queue_change queue_take_change(struct queue *queue, int32_t max_ranges,
                                      struct arena *arena)
{
    struct queue_ranges ranges = {0};

    queue->needs_confirm = false;
    if (queue->taken_changes++ == 0) {
        return (struct queue_change){queue->taken_next, queue->first_epoch,
                                     ranges};
    }
    list_each(node, &queue->journal)
    {
        const struct span *span = SPAN_OF(node, link);

        /* The pieces of a cut span share a ticket, and always merge. */
        if (ranges.count < max_ranges) {
            span_list(&ranges, span->range, arena);
        } else if (!span_merge(&ranges, span->range)) {
            break;
        }
        queue->taken_ticket = span->ticket;
        queue->taken_next = MAX(queue->taken_next, span->range.last + 1);
    }
    if (queue->taken_ticket == queue->ticket) {
        queue->taken_next = queue->next;
    }
    return (struct queue_change){queue->taken_next, queue->next_epoch,
                                 queue_sort_ranges(ranges)};
}

void queue_stored(struct queue *queue, struct queue_time time)
{
    queue->time = time;
    queue->stored_changes = queue->taken_changes;
    queue->stored_ticket = queue->taken_ticket;
    list_each_safe(node, &queue->journal)
    {
        struct span *span = SPAN_OF(node, link);

        if (span->ticket > queue->stored_ticket) {
            break;
        }
        if (span->range.is_finished) {
            span_free(queue, span);
        } else {
            span_settle(queue, span);
        }
    }
}

int64_t queue_stored_ticket(const struct queue *queue)
{
    return queue->stored_ticket;
}

int64_t queue_ticket(const struct queue *queue)
{
    return queue->ticket;
}

/* --- dead letters --- */

bool queue_has_dead(const struct queue *queue)
{
    return queue->dead.first != NULL;
}

struct queue_dead queue_dead(struct queue *queue, int32_t max_records,
                             struct arena *arena)
{
    struct queue_dead dead = {0};
    int64_t left = max_records;
    int32_t reasons = 0;

    for (struct treap_node *node = queue->dead.first; node != NULL && left > 0;
         node = treap_next(node)) {
        const struct span *span = SPAN_OF(node, by_stage);

        *ARRAY_PUSH_LEAN(arena, dead.ranges.items, dead.ranges.count) =
            queue_portion(span, &left);
        *ARRAY_PUSH_LEAN(arena, dead.reasons, reasons) =
            arena_str(arena, str_of(span->reason));
    }
    return dead;
}

void queue_finish_dead(struct queue *queue, struct queue_ranges dead,
                       int64_t end)
{
    for (int32_t i = 0; i < dead.count; i++) {
        int64_t last = MIN(dead.items[i].last, end - 1);
        struct span *span;

        while ((span = span_within(queue, dead.items[i].first, last)) != NULL) {
            must(span->stage == SPAN_DEAD);
            span_finish(queue, span, QUEUE_DEAD_LETTERED);
        }
    }
}

void queue_reopen(struct queue *queue, int64_t offset, struct queue_time time)
{
    struct span *span = span_find(queue, offset);

    if (offset < queue->next && (span == NULL || span->range.first > offset)) {
        queue->time = time;
        span = span_new(queue,
                        (struct queue_range){.first = offset, .last = offset});
        span->needs_route = true;
        span_settle(queue, span);
    }
}

bool queue_row_at(const struct queue *queue, int64_t offset,
                  struct queue_time time, struct queue_row *out)
{
    const struct span *span = span_find(queue, offset);

    if (span == NULL) {
        return false;
    }
    *out = (struct queue_row){
        .first = MAX(span->range.first, offset),
        .last = span->range.last,
        .state = queue_stage_states[span->stage],
        .deliveries = span->range.deliveries,
        .due_at_ms = span->stage == SPAN_EARLY ? span->at_ms : -1,
        .blocked_by = -1,
        .route_to = span->route == NULL ? STR_NULL : span->route->to,
    };
    if (span->stage == SPAN_HELD) {
        out->due_at_ms = span->timer.key - time.now_ms + time.wall_ms;
        out->member_id = span->member->member_id;
    } else if (span->stage == SPAN_BACKING_OFF) {
        out->due_at_ms =
            MAX(span->timer.key - time.now_ms + time.wall_ms, span->at_ms);
    } else if (span->stage == SPAN_BLOCKED) {
        const struct treap_node *node = span->key->spans.first;

        /* If the span is the oldest of its key, its blocker is a newer record
         * that a member or the journal still has. */
        while (span->key->spans.first == &span->by_key &&
               SPAN_OF(node, by_key)->stage < SPAN_RESERVED) {
            node = treap_next(node);
        }
        out->blocked_by = node->key;
    }
    return true;
}
