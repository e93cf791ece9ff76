/* render_queue.c - see render_queue.h. */
#include "plugin/render/render_queue.h"

#include "base/array.h"
#include "plugin/host/router.h"

#include <stdlib.h>

int64_t render_queue_next(const struct render_queue *queue, int64_t offset)
{
    int32_t at = queue_ranges_find(queue->wanted, offset);

    return at < queue->wanted.count ? MAX(queue->wanted.items[at].first, offset)
                                    : INT64_MAX;
}

int64_t render_queue_end(const struct render_queue *queue)
{
    return queue->wanted.items[queue->wanted.count - 1].last + 1;
}

int64_t render_queue_count(const struct render_queue *queue,
                           const struct batch_header *header)
{
    const struct queue_range *items = queue->wanted.items;
    int64_t first = header->base_offset;
    int64_t last = batch_last_offset(header);
    int64_t count = 0;

    for (int32_t i = queue_ranges_find(queue->wanted, first);
         i < queue->wanted.count && items[i].first <= last; i++) {
        count += MIN(items[i].last, last) - MAX(items[i].first, first) + 1;
    }
    return count;
}

void render_queue_add(struct render_queue *queue, struct routed item)
{
    item.text = arena_str(queue->arena, item.text);
    *ARRAY_PUSH_LEAN(queue->arena, queue->found.items, queue->found.count) =
        item;
}

static void render_queue_list(struct render_queue *queue,
                              const struct render_filtered *filtered)
{
    struct record_iter iter;
    struct record record;
    int64_t next = -1;

    record_iter_init(&iter, &filtered->header, filtered->payload);
    while (record_iter_next(&iter, &record)) {
        int64_t offset = filtered->header.base_offset + record.offset_delta;

        if (offset != next) {
            render_queue_add(queue, (struct routed){.first = offset});
        }
        queue->found.items[queue->found.count - 1].last = offset;
        next = offset + 1;
    }
}

static void render_queue_route(struct render_queue *queue,
                               const struct render_filter *filter,
                               struct render_filtered *filtered, int64_t now_ms)
{
    static const enum routed_verdict verdicts[CHAIN_FATES] = {
        [CHAIN_DROP] = ROUTED_DROPPED, [CHAIN_DEAD_LETTER] = ROUTED_DEAD};
    struct arena arena = {0};
    struct router_batch batch = {.header = &filtered->header,
                                 .payload = filtered->payload,
                                 .context = filter->own.context,
                                 .group = queue->group,
                                 .partition = filter->own.partition,
                                 .history = queue->wanted,
                                 .may_have_failed = queue->may_have_failed,
                                 .last_try_offset = filter->last_try_offset};

    runner_route(queue->router, &batch, now_ms, &arena);
    for (int32_t i = 0; i < batch.count; i++) {
        const struct router_result *r = &batch.results[i];
        enum routed_verdict verdict =
            r->is_failure ? ROUTED_FAILED : verdicts[r->fate];

        render_queue_add(queue,
                         (struct routed){r->offset, r->offset, verdict,
                                         r->key_hash, r->at_ms, r->text});
    }
    if (batch.halt != CHAIN_HALT_NONE) {
        filtered->halt = batch.halt;
        filtered->end_offset = batch.end_offset;
    }
    arena_reset(&arena);
}

static int render_queue_compare(const void *a, const void *b)
{
    const struct routed *x = a;
    const struct routed *y = b;

    return (x->first > y->first) - (x->first < y->first);
}

void render_queue_take(struct render_queue *queue,
                       const struct render_filter *filter,
                       struct render_filtered *filtered, int64_t now_ms)
{
    struct routed_list *found = &queue->found;
    const struct routed_list *failed = &filtered->failed;
    int32_t first = found->count;
    int32_t at = 0;

    if (filtered->shown_count > 0 && queue->router != NULL) {
        render_queue_route(queue, filter, filtered, now_ms);
    } else if (filtered->shown_count > 0) {
        render_queue_list(queue, filtered);
    }
    while (at < failed->count &&
           failed->items[at].first < filtered->end_offset) {
        render_queue_add(queue, failed->items[at++]);
    }
    if (at > 0) {
        qsort(found->items + first, (size_t)(found->count - first),
              sizeof(*found->items), render_queue_compare);
    }
}
