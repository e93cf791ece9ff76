/* dlq_jobs.h - gives the dead jobs of a queue back to that queue.
 *
 * A replay reopens their offsets, so no other reader of the topic gets them
 * twice. It can only append a job whose record or queue is gone, or that the
 * fix has changed. It refuses that while others read the topic. */
#ifndef DLQ_DLQ_JOBS_H
#define DLQ_DLQ_JOBS_H

#include "base/map.h"
#include "tools/dlq/dlq_replay.h"

/* Set the replay and zero the rest. */
struct dlq_jobs {
    struct dlq_replay *replay;

    /* Private from here on. The first job asks for these facts. */
    const char *place;                     /* for ask() */
    struct metadata_response_topic *topic; /* NULL: it does not exist */
    int64_t *first;                        /* by partition */
    bool is_compacted;
    struct map queues; /* of struct dlq_queue, by partition, topic and group */
};

/* Changes DLQ_SEND to DLQ_REOPEN if the item's queue can take it back.
 * Errors: ERR_INVALID (others would get it twice), and those of a request. The
 *         replay must stop before this letter. */
MUST_USE enum err dlq_jobs_check(struct dlq_jobs *jobs, struct dlq_item *item,
                                 struct arena *arena, struct why *why);
/* Reopens and finishes the items with DLQ_REOPEN. A repetition is harmless
 * until a worker finishes the job. */
MUST_USE enum err dlq_jobs_reopen(struct dlq_jobs *jobs, struct dlq_item *items,
                                  int32_t count, struct why *why);
void dlq_jobs_fini(struct dlq_jobs *jobs);

#endif
