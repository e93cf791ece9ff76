/* change_queue.h - items that wait to be stored together, as one command.
 *
 * An item is open, then proposed, then answered, and never overtakes an older
 * item of its queue. The owner makes the command of the proposed items and
 * calls back those that are answered. Control loop. */
#ifndef GROUP_CHANGE_QUEUE_H
#define GROUP_CHANGE_QUEUE_H

#include "cluster/controller/controller.h"

/* Caller's memory, in use until it is answered. */
struct queue_item {
    size_t bytes;     /* roughly how much it adds to a command */
    uint64_t arrival; /* see change_queue_gather() */
    uint32_t entries; /* how many it adds; a refusal names its entry */
    enum err err;     /* out */
    struct list node;
};

struct change_queue {
    struct list open; /* struct queue_item, the oldest first */
    struct list proposed;
    uint32_t open_count;
    uint32_t proposed_count; /* of the last batch, also once it is settled */
    struct controller_change change; /* of the proposed items */
};

static inline struct queue_item *queue_item_of(struct list *node)
{
    return container_of(node, struct queue_item, node);
}

void change_queue_init(struct change_queue *queue);
void change_queue_add(struct change_queue *queue, struct queue_item *item);
/* Takes an open item out, without an answer. */
void change_queue_remove(struct change_queue *queue, struct queue_item *item);

/* Proposes the first open items; none may be proposed yet. Stops at bytes_max,
 * except for the first item, and at an item that arrived after `latest`.
 * False: there is no item to propose. */
bool change_queue_gather(struct change_queue *queue, size_t bytes_max,
                         uint64_t latest);

/* Ends queue->change, which is done, and makes `answered` the list of its
 * items. Each gets the error of the change. A refusal replaces that error, or
 * goes to refuse() if that is not NULL. entry: counted within the item. */
void change_queue_settle(struct change_queue *queue,
                         void (*refuse)(struct queue_item *item, uint32_t entry,
                                        enum err err),
                         struct list *answered);
/* Makes `answered` the list of all open items, and gives them this error. */
void change_queue_refuse_open(struct change_queue *queue, enum err err,
                              struct list *answered);

#endif
