/* queue_member_core.c - deliveries to a queue's members, and their answers. */
#include "base/mem.h"
#include "base/must.h"
#include "server/queue/span_core.h"
#include <stdlib.h>

/* The routes that a member matches. */
struct queue_matches {
    struct span_route *routes[QUEUE_ROUTES_MAX + 1];
    int count;
};

struct queue_member *queue_join(struct queue *queue, struct str member_id,
                                struct str client_id, int64_t *held)
{
    struct queue_member *member = MEM_NEW(struct queue_member);

    member->queue = queue;
    member->member_id = member_id;
    member->client_id = client_id;
    member->taken = held;
    list_init(&member->reserved);
    list_init(&member->held);
    list_push(&queue->members, &member->link);
    return member;
}

static void queue_match(const struct queue_member *member,
                        struct queue_matches *out)
{
    const struct queue *queue = member->queue;
    struct str id = member->client_id;

    out->routes[0] = map_find(&queue->names, id);
    out->count = out->routes[0] != NULL;
    for (size_t len = 0; len <= MIN(id.len, queue->prefix_max); len++) {
        out->routes[out->count] =
            map_find(&queue->prefixes, str_sub(id.ptr, len));
        out->count += out->routes[out->count] != NULL;
    }
}

struct str queue_unserved_route(const struct queue *queue)
{
    const struct map *maps[] = {&queue->names, &queue->prefixes};
    struct str unserved = STR_NULL;
    struct queue_matches matches;
    struct str name;
    void *value;

    list_each(node, &queue->members)
    {
        queue_match(container_of(node, struct queue_member, link), &matches);
        for (int i = 0; i < matches.count; i++) {
            matches.routes[i]->is_served = true;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++) {
        for (size_t at = 0; map_next(maps[i], &at, &name, &value);) {
            struct span_route *route = value;

            if (!route->is_served && route->ready.first != NULL) {
                unserved = route->to;
            }
            route->is_served = false;
        }
    }
    return unserved;
}

static struct span *queue_oldest_ready(const struct queue *queue,
                                       const struct queue_matches *matches)
{
    struct treap_node *oldest = queue->ready.first;

    for (int i = 0; i < matches->count; i++) {
        struct treap_node *node = matches->routes[i]->ready.first;

        if (oldest == NULL || (node != NULL && node->key < oldest->key)) {
            oldest = node;
        }
    }
    return oldest == NULL ? NULL : SPAN_OF(oldest, by_stage);
}

/* Nothing is delivered while a record's key is unknown, because that could
 * break the order of the key. The first stored change proves that this leader
 * is not fenced. */
bool queue_has_ready(const struct queue *queue)
{
    return queue->records[SPAN_READY] > 0 && queue->stale == 0 &&
           queue->stored_changes > 0 &&
           queue->stored_ticket >= queue->awaited_ticket;
}

/* How many records the member may take now. */
static int64_t queue_allowance(const struct queue_member *member)
{
    int32_t limit = member->queue->settings.per_member;

    if (!queue_has_ready(member->queue) ||
        member->queue->stored_changes < member->awaited_changes) {
        return 0;
    }
    return limit == 0 ? INT32_MAX : limit - *member->taken;
}

static const struct span *queue_next_for(const struct queue_member *member)
{
    struct queue_matches matches;

    if (queue_allowance(member) <= 0) {
        return NULL;
    }
    queue_match(member, &matches);
    return queue_oldest_ready(member->queue, &matches);
}

bool queue_has_ready_for(const struct queue_member *member)
{
    return queue_next_for(member) != NULL;
}

int32_t queue_next_deliveries(const struct queue_member *member)
{
    const struct span *span = queue_next_for(member);

    return span == NULL ? 0 : span->range.deliveries;
}

static void queue_list_taken(struct queue_ranges *ranges,
                             struct queue_range range, struct arena *arena)
{
    range.failed_at_ms = 0;
    range.skips_backoff = false;
    range.excused = 0;
    span_list(ranges, range, arena);
}

void queue_reserve(struct queue_member *member,
                   struct queue_reservation *reservation, struct arena *arena)
{
    struct queue *queue = member->queue;
    int64_t left = MIN(queue_allowance(member), reservation->max_records);
    bool is_exact = !reservation->to_batch_end ||
                    queue->settings.per_member > 0 ||
                    queue->settings.router != NULL;
    struct queue_matches matches;
    struct span *span;

    must(list_is_empty(&member->reserved));
    reservation->ranges = (struct queue_ranges){0};
    reservation->is_alone = false;
    queue_match(member, &matches);
    while (left > 0 && (span = queue_oldest_ready(queue, &matches)) != NULL) {
        /* A record's last retry is alone in its answer. Otherwise another
         * record that crashes the member would use up this retry too. */
        if (span->range.deliveries >= MAX(queue->settings.deliveries - 1, 1)) {
            if (!reservation->is_first || reservation->ranges.count > 0) {
                return;
            }
            reservation->is_alone = true;
            left = 1;
        }
        if (is_exact || !span->ends_batch) {
            span_cut(queue, span, span->range.first + left - 1);
        }
        left -= span_size(span);
        span_move(queue, span, SPAN_LOOSE); /* `member` overlays `by_stage` */
        span->member = member;
        span->answer = reservation->answer;
        span_move(queue, span, SPAN_RESERVED);
        list_push(&member->reserved, &span->link);
        queue_list_taken(&reservation->ranges, span->range, arena);
    }
}

static void queue_lock(struct queue *queue, struct span *span)
{
    span_move(queue, span, SPAN_HELD);
    list_push(&span->member->held, &span->link);
    heap_put(&queue->timers, &span->timer,
             queue->time.now_ms + queue->settings.lock_ms);
}

/* The clock, the limit or the key's oldest record can change during a read. */
static bool queue_is_still_due(const struct queue *queue,
                               const struct span *span)
{
    return span->at_ms <= queue->time.wall_ms &&
           !queue_range_is_spent(&span->range, queue->settings.deliveries) &&
           (span->key == NULL || span->key->spans.first == &span->by_key);
}

struct queue_ranges queue_deliver(struct queue_member *member,
                                  const struct routed_list *read,
                                  struct queue_time time, struct arena *arena)
{
    struct queue *queue = member->queue;
    struct queue_ranges delivered = {0};
    int32_t at = 0;

    queue->time = time;
    while (!list_is_empty(&member->reserved)) {
        struct span *span = SPAN_OF(member->reserved.next, link);
        const struct routed *item;

        if (span->range.first >= read->end ||
            !queue_is_still_due(queue, span)) {
            span_settle(queue, span);
            continue;
        }
        item = span_verdict(queue, span, read, &at);
        if (item != NULL && item->verdict == ROUTED_OPEN) {
            queue_lock(queue, span);
            queue->events[QUEUE_DELIVERED] += span_size(span);
            queue_list_taken(&delivered, span->range, arena);
        } else {
            span_judge(queue, span, item);
        }
    }
    return delivered;
}

/* --- acknowledgements --- */

static int queue_compare_acks(const void *a, const void *b)
{
    const struct queue_ack *left = a;
    const struct queue_ack *right = b;

    return (left->first > right->first) - (left->first < right->first);
}

static bool queue_is_valid_ack(const struct queue_ack *ack, int64_t previous)
{
    for (int32_t i = 0; i < ack->types_count; i++) {
        if ((uint8_t)ack->types[i] > QUEUE_ACK_RENEW) {
            return false;
        }
    }
    return ack->first > previous && ack->last >= ack->first &&
           (ack->types_count == 1 ||
            (int64_t)ack->types_count - 1 == ack->last - ack->first);
}

static bool queue_may_ack(const struct queue_member *member,
                          const struct queue_ack *ack, int64_t start)
{
    const struct span *span = span_find(member->queue, ack->first);

    for (int64_t from = MAX(ack->first, start); from <= ack->last;
         span = span_next(span)) {
        if (span == NULL || span->range.first > from ||
            span->stage != SPAN_HELD || span->member != member) {
            return false;
        }
        from = span->range.last + 1;
    }
    return member->queue->settings.may_renew ||
           memchr(ack->types, QUEUE_ACK_RENEW, (size_t)ack->types_count) ==
               NULL;
}

static void queue_apply_ack(struct queue *queue, const struct queue_ack *ack)
{
    for (struct span *span = span_within(queue, ack->first, ack->last), *next;
         span != NULL && span->range.first <= ack->last; span = next) {
        const int8_t *type = ack->types;

        span_cut(queue, span, ack->last);
        if (ack->types_count > 1) {
            int64_t same = 1;

            type += span->range.first - ack->first;
            while (same < span_size(span) && type[same] == *type) {
                same++;
            }
            span_cut(queue, span, span->range.first + same - 1);
        }
        next = span_next(span);
        switch ((enum queue_ack_type)(*type)) {
        case QUEUE_ACK_GAP:
            span_finish(queue, span, QUEUE_UNCOUNTED);
            break;
        case QUEUE_ACK_ACCEPT:
            span_finish(queue, span, QUEUE_ACCEPTED);
            break;
        case QUEUE_ACK_RELEASE:
            if (span->member->is_leaving) {
                span->is_given_up = true;
            } else {
                span_release(queue, span, QUEUE_RELEASED, false);
            }
            break;
        case QUEUE_ACK_REJECT:
            span_release(queue, span, QUEUE_REJECTED, false);
            break;
        case QUEUE_ACK_RENEW:
            queue_lock(queue, span);
            break;
        }
    }
}

enum err queue_acknowledge(struct queue_member *member, struct queue_ack *acks,
                           int32_t count, struct queue_time time)
{
    struct queue *queue = member->queue;
    const struct treap_node *oldest = queue->open.first;
    int64_t start = oldest == NULL ? queue->next : oldest->key;
    bool may_ack = true;

    if (count > 1) {
        qsort(acks, (size_t)count, sizeof(*acks), queue_compare_acks);
    }
    for (int32_t i = 0; i < count; i++) {
        if (!queue_is_valid_ack(&acks[i], i == 0 ? -1 : acks[i - 1].last)) {
            return ERR_INVALID_REQUEST;
        }
        may_ack = may_ack && queue_may_ack(member, &acks[i], start);
    }
    if (!may_ack) {
        return ERR_INVALID_RECORD_STATE;
    }
    queue->time = time;
    for (int32_t i = 0; i < count; i++) {
        queue_apply_ack(queue, &acks[i]);
    }
    return ERR_NONE;
}
