/* queue_store.h - loads queues from the metadata, and stores their changes.
 *
 * A broker has one command on its way, with the changes of many queues. Calls
 * come from any loop, and are answered there in a later turn. */
#ifndef QUEUE_QUEUE_STORE_H
#define QUEUE_QUEUE_STORE_H

#include "cluster/controller/controller.h"
#include "metadata/model/queue_range_core.h"

struct queue_store;

struct queue_place {
    struct str group_id;
    struct uuid topic_id; /* of a topic or a view */
    int32_t partition;
    int32_t leader_epoch; /* in which this broker leads */
};

struct queue_loaded {
    /* ERR_GROUP_ID_NOT_FOUND: no such share group is stored, at least yet. */
    enum err err;
    bool is_new;   /* it has no offset, so `stored` is empty */
    bool is_added; /* new, in a topic that has grown since the group began */
    struct queue_change stored; /* with all open ranges */
};

/* One queue's side. Caller's memory, in use from a call until its callback. */
struct queue_writer {
    struct queue_store *store;
    struct queue_place place;
    /* loaded: borrowed for the call. */
    void (*loaded)(struct queue_writer *writer,
                   const struct queue_loaded *loaded);
    /* A command is about to leave. False: nothing to store, and no stored(). */
    bool (*take)(struct queue_writer *writer, int32_t max_ranges,
                 struct arena *arena, struct queue_change *out);
    /* The change is repeated until its outcome is known. After an error, the
     * queue must be loaded again: it is fenced, or the broker stops. */
    void (*stored)(struct queue_writer *writer, enum err err);

    int64_t generation; /* private from here on */
    int64_t number;
    struct list node;
    enum err err;
};

/* Control loop. */
struct queue_store *queue_store_open(struct controller *controller,
                                     struct loops *loops);
/* Control loop. From now on, a change that fails is not repeated. */
void queue_store_stop(struct queue_store *store);
/* Control loop, when no writer is in use. */
void queue_store_free(struct queue_store *store);

void queue_store_load(struct queue_writer *writer);
/* Calls take(), then stored(). A writer has one load or write at a time. */
void queue_store_write(struct queue_writer *writer);
/* Any loop. Whether the group has used up its share of the stored ranges. */
bool queue_store_is_full(const struct queue_store *store, struct str group_id);
/* Any loop. A number that rises when any queue is reset or deleted. */
uint32_t queue_store_resets(const struct queue_store *store);
/* Any loop. When another broker last changed a queue of this group, or of a
 * group with the same hash. Monotonic; 0: never. */
int64_t queue_store_elsewhere_ms(const struct queue_store *store,
                                 struct str group_id);
/* The same for changes that finished or released a record. */
int64_t queue_store_work_elsewhere_ms(const struct queue_store *store,
                                      struct str group_id);

#endif
