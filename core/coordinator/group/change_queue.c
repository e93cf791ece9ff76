/* change_queue.c - see change_queue.h. */
#include "coordinator/group/change_queue.h"

#include "base/must.h"

void change_queue_init(struct change_queue *queue)
{
    *queue = (struct change_queue){0};
    list_init(&queue->open);
    list_init(&queue->proposed);
}

void change_queue_add(struct change_queue *queue, struct queue_item *item)
{
    list_push(&queue->open, &item->node);
    queue->open_count++;
}

void change_queue_remove(struct change_queue *queue, struct queue_item *item)
{
    list_remove(&item->node);
    queue->open_count--;
}

bool change_queue_gather(struct change_queue *queue, size_t bytes_max,
                         uint64_t latest)
{
    size_t bytes = 0;

    must(list_is_empty(&queue->proposed));
    queue->proposed_count = 0;
    list_each_safe(node, &queue->open)
    {
        struct queue_item *item = queue_item_of(node);

        bytes += item->bytes;
        if ((queue->proposed_count > 0 && bytes > bytes_max) ||
            item->arrival > latest) {
            break;
        }
        change_queue_remove(queue, item);
        list_push(&queue->proposed, node);
        queue->proposed_count++;
    }
    return queue->proposed_count > 0;
}

void change_queue_settle(struct change_queue *queue,
                         void (*refuse)(struct queue_item *item, uint32_t entry,
                                        enum err err),
                         struct list *answered)
{
    struct controller_change *change = &queue->change;
    uint32_t refusal = 0;
    uint32_t entry = 0;

    list_each(node, &queue->proposed)
    {
        struct queue_item *item = queue_item_of(node);

        item->err = change->err;
        while (refusal < change->refusals_count &&
               change->refusals[refusal].entry < entry + item->entries) {
            const struct state_refusal *it = &change->refusals[refusal++];

            if (refuse != NULL) {
                refuse(item, it->entry - entry, it->err);
            } else {
                item->err = it->err;
            }
        }
        entry += item->entries;
    }
    controller_change_end(change);
    list_init(answered);
    list_move(&queue->proposed, answered);
}

void change_queue_refuse_open(struct change_queue *queue, enum err err,
                              struct list *answered)
{
    list_init(answered);
    list_move(&queue->open, answered);
    queue->open_count = 0;
    list_each(node, answered)
    {
        queue_item_of(node)->err = err;
    }
}
