/* prefetch_core.h - the records of one partition that are fetched, and wait for
 * their turn in the merge. Pure. */
#ifndef PIPELINE_PREFETCH_CORE_H
#define PIPELINE_PREFETCH_CORE_H

#include "wire/record.h"

struct prefetched {
    struct record record; /* its bytes follow */
    int64_t offset;
    int32_t epoch; /* of the leader that has written it */
};

/* Zero is empty. It ends with prefetch_fini(). */
struct prefetch {
    size_t count;
    size_t bytes; /* of its memory */
    /* The timestamps are in order, except for so many at the front. */
    size_t unordered_count;
    /* Private. The records are those from `first` on. */
    struct prefetch_block *oldest; /* their memory, as a list */
    struct prefetch_block *newest;
    struct prefetched **records;
    int64_t *times;
    size_t first;
    size_t capacity;
};

/* Copies the record. */
void prefetch_push(struct prefetch *queue, const struct prefetched *record,
                   int64_t timestamp_ms);
/* Frees the first record, which must exist. */
void prefetch_pop(struct prefetch *queue);
void prefetch_fini(struct prefetch *queue);

/* NULL: it is empty. */
static inline const struct prefetched *
prefetch_first(const struct prefetch *queue)
{
    return queue->count == 0 ? NULL : queue->records[queue->first];
}

/* The timestamps of all records, which must be at least one. */
static inline const int64_t *prefetch_times(const struct prefetch *queue)
{
    return queue->times + queue->first;
}

#endif
