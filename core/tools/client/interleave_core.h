/* interleave_core.h - joins the records of several partitions into one
 * sequence.
 *
 * Each partition keeps its order. A key that has moved lies in several, so a
 * record also waits for the queued records of its key that are older: by their
 * timestamp, and then by their partition. Partitions advance together by time,
 * so that such records are queued together. Pure. */
#ifndef CLIENT_INTERLEAVE_CORE_H
#define CLIENT_INTERLEAVE_CORE_H

#include "base/map.h"
#include "tools/client/receiver.h"

struct interleave {
    struct interleave_queue *queues; /* private from here on */
    int32_t count;
    int32_t open;      /* queues that have not ended */
    int32_t hungry;    /* those of them with less than look_bytes */
    size_t look_bytes; /* how far it looks ahead in each queue */
    struct map keys;
    struct interleave_record *given; /* by the last interleave_next() */
};

/* A queue for each of so many partitions, in the order of their numbers. */
void interleave_init(struct interleave *merge, int32_t count,
                     size_t look_bytes);
void interleave_fini(struct interleave *merge);
/* Copies the record, without its batch. */
void interleave_add(struct interleave *merge, int32_t queue,
                    const struct receiver_record *record);
/* The queue gets no more records. It may have ended already. */
void interleave_end(struct interleave *merge, int32_t queue);
/* Whether interleave_next() waits for records of this queue. */
bool interleave_needs(const struct interleave *merge, int32_t queue);
/* Valid until the next call. NULL: a queue needs records, or all are empty. */
const struct receiver_record *interleave_next(struct interleave *merge);

#endif
