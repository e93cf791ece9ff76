/* span_core.c - the stages of a span, and the indexes that follow them. */
#include "server/queue/span_core.h"
#include "base/array.h"
#include "base/mem.h"

#define SPAN_FAR_MS    (INT64_MAX / 4) /* sums of such times do not overflow */
#define SPAN_KEY_BYTES (sizeof(struct span_key) + 2 * sizeof(void *))

enum { SPAN_YIELDED_PLACES = 1000 };

/* The order in the tree of its stage. A record whose last delivery was excused
 * lets later records pass. Otherwise each member that leaves would take the
 * same record with it. Such a record comes alone, so answers still ascend. */
static int64_t span_rank(const struct queue *queue, const struct span *span)
{
    int64_t repeats = span->range.deliveries - queue->settings.deliveries + 1;

    return span->stage == SPAN_READY && repeats > 0
               ? span->range.first + repeats * SPAN_YIELDED_PLACES
               : span->range.first;
}

static struct treap *span_tree(struct queue *queue, const struct span *span)
{
    if (span->stage == SPAN_READY) {
        return span->route != NULL ? &span->route->ready : &queue->ready;
    }
    if (span->stage == SPAN_UNROUTED) {
        return &queue->unrouted;
    }
    return span->stage == SPAN_DEAD ? &queue->dead : NULL;
}

static struct heap *span_heap(struct queue *queue, const struct span *span)
{
    if (span->stage == SPAN_HELD || span->stage == SPAN_BACKING_OFF) {
        return &queue->timers;
    }
    return span->stage == SPAN_EARLY ? &queue->early : NULL;
}

static void span_count(struct queue *queue, struct span *span, int64_t records)
{
    queue->records[span->stage] += records;
    if (span->stage == SPAN_RESERVED || span->stage == SPAN_HELD) {
        *span->member->taken += records;
    }
    if (span->stage >= SPAN_RESERVED && span->key != NULL) {
        span->key->busy += records;
    }
}

void span_move(struct queue *queue, struct span *span, enum span_stage stage)
{
    span_count(queue, span, -span_size(span));
    if (span->stage >= SPAN_RESERVED) {
        list_remove(&span->link);
    } else if (span_tree(queue, span) != NULL) {
        treap_remove(span_tree(queue, span), &span->by_stage);
    }
    if (span_heap(queue, span) != NULL) {
        heap_remove(span_heap(queue, span), &span->timer);
    }
    span->stage = stage;
    span_count(queue, span, span_size(span));
    if (span_tree(queue, span) != NULL) {
        treap_insert(span_tree(queue, span), &span->by_stage,
                     span_rank(queue, span));
    }
}

/* --- keys and routes --- */

static enum span_stage span_turn(const struct span *span)
{
    const struct span_key *key = span->key;

    return key == NULL || (key->spans.first == &span->by_key && key->busy == 0)
               ? SPAN_READY
               : SPAN_BLOCKED;
}

/* Blocks or unblocks a span after its key has changed. */
static void span_review(struct queue *queue, struct treap_node *by_key)
{
    struct span *span = SPAN_OF(by_key, by_key);

    if ((span->stage == SPAN_READY || span->stage == SPAN_BLOCKED) &&
        span->stage != span_turn(span)) {
        span_move(queue, span, span_turn(span));
    }
}

/* The link to this key, or else the end of its bucket. */
static struct span_key **span_key_link(struct queue *queue, uint64_t hash)
{
    struct span_key **link = &queue->buckets[hash & (queue->bucket_count - 1)];

    while (*link != NULL && (*link)->hash != hash) {
        link = &(*link)->next;
    }
    return link;
}

static void span_grow_buckets(struct queue *queue)
{
    struct span_key **old = queue->buckets;
    size_t count = queue->bucket_count;

    queue->bucket_count = MAX(count * 4, 4);
    queue->buckets = mem_zalloc(queue->bucket_count * sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        for (struct span_key *key = old[i]; key != NULL; key = old[i]) {
            old[i] = key->next;
            key->next = NULL;
            *span_key_link(queue, key->hash) = key;
        }
    }
    mem_free(old);
}

static void span_leave_key(struct queue *queue, struct span *span)
{
    struct span_key *key = span->key;

    span->key = NULL;
    key->busy -= span->stage >= SPAN_RESERVED;
    treap_remove(&key->spans, &span->by_key);
    if (key->spans.first != NULL) {
        span_review(queue, key->spans.first);
        return;
    }
    *span_key_link(queue, key->hash) = key->next;
    if (--queue->key_count == 0) {
        mem_free(queue->buckets);
        queue->buckets = NULL;
        queue->bucket_count = 0;
    }
    queue->bytes -= SPAN_KEY_BYTES;
    mem_free(key);
}

void span_set_key(struct queue *queue, struct span *span, uint64_t hash)
{
    struct span_key **link;
    struct treap_node *oldest;

    if (span->key != NULL && span->key->hash != hash) {
        span_leave_key(queue, span);
    }
    if (span->key != NULL || hash == 0) {
        return;
    }
    if (queue->key_count == queue->bucket_count) {
        span_grow_buckets(queue);
    }
    link = span_key_link(queue, hash);
    if (*link == NULL) {
        *link = MEM_NEW(struct span_key);
        (*link)->hash = hash;
        queue->key_count++;
        queue->bytes += SPAN_KEY_BYTES;
    }
    span->key = *link;
    span->key->busy += span->stage >= SPAN_RESERVED;
    oldest = span->key->spans.first;
    treap_insert(&span->key->spans, &span->by_key, span->range.first);
    if (oldest != NULL) {
        span_review(queue, oldest);
    }
}

/* The map for this `to`, and its name there. */
static struct map *span_routes(struct queue *queue, struct str to,
                               struct str *name)
{
    *name = to;
    if (to.len == 0 || to.ptr[to.len - 1] != '*') {
        return &queue->names;
    }
    name->len--;
    queue->prefix_max = MAX(queue->prefix_max, name->len);
    return &queue->prefixes;
}

bool span_set_route(struct queue *queue, struct span *span, struct str to)
{
    struct span_route *route = span->route;
    struct map *routes;
    struct str name;

    span->route = NULL;
    if (route != NULL && --route->spans == 0) {
        routes = span_routes(queue, route->to, &name);
        map_remove(routes, name);
        queue->bytes -= sizeof(*route) + route->to.len;
        mem_free(route);
    }
    if (str_is_null(to)) {
        return true;
    }
    routes = span_routes(queue, to, &name);
    route = map_find(routes, name);
    if (route == NULL) {
        if (map_count(&queue->names) + map_count(&queue->prefixes) ==
            QUEUE_ROUTES_MAX) {
            return false;
        }
        route = mem_zalloc(sizeof(*route) + to.len);
        route->to = str_sub(memcpy(route + 1, to.ptr, to.len), to.len);
        map_put(routes, name, route);
        queue->bytes += sizeof(*route) + to.len;
    }
    route->spans++;
    span->route = route;
    return true;
}

/* --- ranges --- */

static size_t span_bytes(const struct span *span)
{
    return sizeof(*span) + str_of(span->reason).len;
}

struct span *span_new(struct queue *queue, struct queue_range range)
{
    struct span *span = MEM_NEW(struct span);

    span->range = range;
    span_count(queue, span, span_size(span));
    treap_insert(&queue->open, &span->by_offset, range.first);
    queue->bytes += span_bytes(span);
    return span;
}

void span_free(struct queue *queue, struct span *span)
{
    if (!span->range.is_finished) {
        treap_remove(&queue->open, &span->by_offset);
    }
    span_move(queue, span, SPAN_LOOSE);
    span_count(queue, span, -span_size(span));
    span_set_key(queue, span, 0);
    span_set_route(queue, span, STR_NULL);
    queue->bytes -= span_bytes(span);
    mem_free(span->reason);
    mem_free(span);
}

struct span *span_next(const struct span *span)
{
    struct treap_node *node = treap_next(&span->by_offset);

    return node == NULL ? NULL : SPAN_OF(node, by_offset);
}

struct span *span_find(const struct queue *queue, int64_t offset)
{
    struct treap_node *node = queue->open.first;
    struct span *span;

    if (node == NULL) {
        return NULL;
    }
    node = offset > node->key ? treap_floor(&queue->open, offset) : node;
    span = SPAN_OF(node, by_offset);
    return span->range.last >= offset ? span : span_next(span);
}

void span_cut(struct queue *queue, struct span *span, int64_t last)
{
    struct span *rest;

    if (last >= span->range.last) {
        return;
    }
    must(last >= span->range.first && span->key == NULL && span->route == NULL);
    rest = memcpy(mem_alloc(sizeof(*rest)), span, sizeof(*rest));
    span->range.last = last;
    rest->range.first = last + 1;
    rest->reason = str_dup(str_of(span->reason));
    rest->timer = (struct heap_node){0};
    queue->bytes += span_bytes(rest);
    treap_insert(&queue->open, &rest->by_offset, last + 1);
    if (span->stage >= SPAN_RESERVED) {
        list_push_first(&span->link, &rest->link);
    } else if (span_tree(queue, span) != NULL) {
        treap_insert(span_tree(queue, span), &rest->by_stage,
                     span_rank(queue, rest));
    }
    if (span_heap(queue, span) != NULL) {
        heap_put(span_heap(queue, span), &rest->timer, span->timer.key);
    }
}

struct span *span_within(struct queue *queue, int64_t first, int64_t last)
{
    struct span *span = first > last ? NULL : span_find(queue, first);

    if (span == NULL || span->range.first > last) {
        return NULL;
    }
    if (span->range.first < first) {
        span_cut(queue, span, first - 1);
        span = span_next(span);
    }
    span_cut(queue, span, last);
    return span;
}

bool span_merge(struct queue_ranges *ranges, struct queue_range range)
{
    struct queue_range *last;

    if (ranges->count == 0) {
        return false;
    }
    last = &ranges->items[ranges->count - 1];
    if (last->last + 1 != range.first ||
        last->is_finished != range.is_finished || last->death != range.death ||
        last->deliveries != range.deliveries ||
        last->excused != range.excused ||
        last->failed_at_ms != range.failed_at_ms ||
        last->skips_backoff != range.skips_backoff) {
        return false;
    }
    last->last = range.last;
    return true;
}

void span_list(struct queue_ranges *ranges, struct queue_range range,
               struct arena *arena)
{
    if (!span_merge(ranges, range)) {
        *ARRAY_PUSH_LEAN(arena, ranges->items, ranges->count) = range;
    }
}

/* --- decisions --- */

static void span_journal(struct queue *queue, struct span *span,
                         enum span_stage stage)
{
    span_move(queue, span, stage);
    span_set_route(queue, span, STR_NULL);
    list_push(&queue->journal, &span->link);
    span->ticket = ++queue->ticket;
}

void span_finish(struct queue *queue, struct span *span, enum queue_event event)
{
    queue->events[event] += span_size(span);
    treap_remove(&queue->open, &span->by_offset);
    span->range = (struct queue_range){.first = span->range.first,
                                       .last = span->range.last,
                                       .is_finished = true};
    /* The metadata withdraws the loss of any other finished record. */
    if (span->range.last < queue->log_start &&
        (event == QUEUE_LOST || event == QUEUE_UNCOUNTED)) {
        span->range.death = QUEUE_DEATH_DELETED;
    }
    span_journal(queue, span, SPAN_FINISHED);
    /* The span's key is unknown, so any record may be the next with that key.
     * All deliveries wait until this change is stored. */
    if (span->is_stale) {
        queue->stale -= span_size(span);
        queue->awaited_ticket = span->ticket;
    }
}

static void span_kill(struct queue *queue, struct span *span,
                      enum queue_death death, struct str reason)
{
    if (queue->settings.has_dead_letters) {
        span->range.death = death;
        span->reason = str_dup(reason);
        queue->bytes += str_of(span->reason).len;
        span_journal(queue, span, SPAN_DYING);
    } else if (death == QUEUE_DEATH_FAILURE) {
        /* A plugin's failure must not lose the record. It stays open until the
         * plugins change or the queue gets a dead-letter topic. */
        span_move(queue, span, SPAN_FAILED);
        span_set_key(queue, span, 0);
        span_set_route(queue, span, STR_NULL);
        span->needs_route = true;
    } else {
        queue->discarded = span->range;
        if (span->range.death == QUEUE_ALIVE) {
            queue->discarded.death = death;
        }
        span_finish(queue, span, QUEUE_DISCARDED);
    }
}

void span_release(struct queue *queue, struct span *span,
                  enum queue_event event, bool skips_backoff)
{
    queue->events[event] += span_size(span);
    span->range.deliveries++;
    span->range.failed_at_ms = queue->time.wall_ms;
    span->range.skips_backoff = skips_backoff;
    span->failed_ms = queue->time.now_ms;
    span->ends_batch = false;
    span->is_given_up = false;
    span->needs_route = true;
    if (event == QUEUE_REJECTED) {
        span_kill(queue, span, QUEUE_DEATH_REJECTED, STR_NULL);
    } else if (queue_range_is_spent(&span->range, queue->settings.deliveries)) {
        span_kill(queue, span, QUEUE_DEATH_LIMIT, STR_NULL);
    } else {
        span_journal(queue, span, SPAN_RELEASED);
    }
}

static int64_t span_backoff_end_ms(const struct queue *queue,
                                   const struct span *span)
{
    int32_t counted = span->range.deliveries - span->range.excused;
    int32_t step = MIN(MAX(counted, 1), queue->settings.backoff_count);

    if (span->range.deliveries <= 0 || step <= 0 || span->range.skips_backoff) {
        return INT64_MIN;
    }
    return span->failed_ms +
           MIN(queue->settings.backoff_ms[step - 1], SPAN_FAR_MS);
}

void span_settle(struct queue *queue, struct span *span)
{
    int64_t backoff_end_ms = span_backoff_end_ms(queue, span);
    bool is_dead = span->range.death != QUEUE_ALIVE;

    span_move(queue, span, SPAN_LOOSE);
    if (span->range.last < queue->log_start) {
        span_finish(queue, span, QUEUE_LOST);
    } else if (is_dead && queue->settings.has_dead_letters) {
        span_move(queue, span, SPAN_DEAD);
    } else if (is_dead ||
               queue_range_is_spent(&span->range, queue->settings.deliveries)) {
        span_kill(queue, span, QUEUE_DEATH_LIMIT, STR_NULL);
    } else if (span->needs_route && queue->settings.router != NULL) {
        span_move(queue, span, SPAN_UNROUTED);
    } else if (backoff_end_ms > queue->time.now_ms) {
        span_move(queue, span, SPAN_BACKING_OFF);
        heap_put(&queue->timers, &span->timer, backoff_end_ms);
    } else if (span->at_ms > queue->time.wall_ms) {
        span_move(queue, span, SPAN_EARLY);
        heap_put(&queue->early, &span->timer, span->at_ms);
    } else {
        span_move(queue, span, span_turn(span));
    }
    if (span->key != NULL) { /* an older span may have waited for its lock */
        span_review(queue, span->key->spans.first);
    }
}

const struct routed *span_verdict(struct queue *queue, struct span *span,
                                  const struct routed_list *list, int32_t *at)
{
    span_cut(queue, span, list->end - 1);
    for (; *at < list->count; ++*at) {
        const struct routed *item = &list->items[*at];

        if (item->first > span->range.first) {
            span_cut(queue, span, item->first - 1);
            break;
        }
        if (item->last >= span->range.first) {
            span_cut(queue, span, item->last);
            return item;
        }
    }
    return NULL;
}

void span_judge(struct queue *queue, struct span *span,
                const struct routed *verdict)
{
    if (span->range.last < queue->log_start) {
        span_finish(queue, span, QUEUE_LOST);
    } else if (verdict == NULL) {
        span_finish(queue, span, QUEUE_UNCOUNTED);
    } else if (verdict->verdict == ROUTED_DROPPED) {
        span_finish(queue, span, QUEUE_DROPPED);
    } else if (verdict->verdict == ROUTED_DEAD) {
        span_kill(queue, span, QUEUE_DEATH_VERDICT, verdict->text);
    } else if (verdict->verdict == ROUTED_FAILED) {
        span_kill(queue, span, QUEUE_DEATH_FAILURE, verdict->text);
    } else if (!span_set_route(queue, span, verdict->text)) {
        span_kill(queue, span, QUEUE_DEATH_FAILURE,
                  STR_LIT("the router returned more than 1024 different "
                          "values of `to` for open records; use fewer"));
    } else {
        span->needs_route = false;
        span->at_ms = verdict->at_ms;
        span_set_key(queue, span, verdict->key);
        span_settle(queue, span);
    }
}
