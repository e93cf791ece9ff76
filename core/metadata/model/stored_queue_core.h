/* stored_queue_core.h - a queue in the state. It belongs to its group's offset
 * in the partition, and is removed with it. Pure; belongs to the control loop.
 */
#ifndef META_STORED_QUEUE_CORE_H
#define META_STORED_QUEUE_CORE_H

#include "base/arena.h"
#include "base/treap.h"
#include "metadata/model/offsets_core.h"
#include "metadata/model/queue_range_core.h"

struct stored_queue {
    int64_t next;       /* negative: its first change decides where it starts */
    int32_t next_epoch; /* no record below `next` has a later leader epoch */
    int32_t partitions; /* of the topic, when the group began to read it */
    int64_t generation; /* the log index at its last writer's load, or reset */
    int64_t number;     /* of its last change */
    int64_t open;       /* records in the ranges */
    struct treap ranges; /* by their first offsets; neighbours differ */
    int32_t ranges_count;
    uint64_t ranges_digest;
};

/* A queue that is being changed. It is outside the digest meanwhile. */
struct stored_queue_edit {
    struct offsets *offsets;
    struct offset_place place;
    struct stored_queue *queue;
    struct rows *rows; /* NULL at start, when the rows are there */
};

/* Creates the queue, at the offset, if the offset has none. */
struct stored_queue_edit stored_queue_begin(struct offsets *offsets,
                                            const struct offset_place *place,
                                            struct offset *offset,
                                            struct rows *rows);
void stored_queue_end(const struct stored_queue_edit *edit);
/* Ends the edit by deleting the queue. */
void stored_queue_delete(const struct stored_queue_edit *edit);
/* queue: NULL is accepted. */
void stored_queue_free(struct stored_queue *queue);

/* out: has room for all ranges. */
void stored_queue_copy(const struct stored_queue *queue,
                       struct queue_range *out);
/* The open records that are dead with this limit. queue: may be NULL. */
int64_t stored_queue_count_dead(const struct stored_queue *queue,
                                int32_t deliveries);

/* The next unfinished offsets from `from` on. Unread ones end at INT64_MAX.
 * offset: may be NULL, or have no queue. */
struct queue_range stored_queue_unfinished(const struct offset *offset,
                                           int64_t from);

/* The finished records above the first open one, for a mirror: the first and
 * the last offset of each range, ascending. Only the lowest 500 ranges are
 * listed, so the other jobs would run twice. Returns how many numbers are in
 * *out, in the arena. */
int32_t stored_queue_finished(const struct stored_queue *queue,
                              struct arena *arena, int64_t **out);

/* Opens records. None of them may be open already. */
void stored_queue_add(const struct stored_queue_edit *edit,
                      struct queue_range range);
/* Finishes or updates the open records in the range. */
void stored_queue_update(const struct stored_queue_edit *edit,
                         struct queue_range range);
/* Opens the records up to a higher `next`, or drops those from a lower one. */
void stored_queue_set_next(const struct stored_queue_edit *edit, int64_t next);
/* Drops all ranges. */
void stored_queue_clear(const struct stored_queue_edit *edit);

#endif
