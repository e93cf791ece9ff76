/* log_estimate.h - the times of tiered records, from the rows of their objects.
 * Lag uses them, so that it never reads the store. Any thread. */
#ifndef LOG_LOG_ESTIMATE_H
#define LOG_LOG_ESTIMATE_H

#include "storage/log/log_tier.h"

/* Whether the next record from *offset on is in the store; `out` is its object
 * then. *offset advances over objects that have no further record. */
static inline bool log_find_stored_record(struct log *log, int64_t *offset,
                                          struct log_object *out)
{
    while (log_reads_store(log, *offset) &&
           log_find_object(log, *offset, out)) {
        if (*offset < out->records_end) {
            return true;
        }
        *offset = out->end_offset;
    }
    return false;
}

/* Interpolates between the object's times. -1: it has no timestamps. */
static inline int64_t log_estimate_ms(const struct log_object *object,
                                      int64_t offset)
{
    int64_t last = object->records_end - 1 - object->first_offset;
    double share =
        (double)(offset - object->first_offset) / (double)MAX(last, INT64_C(1));

    if (object->oldest_at_ms < 0 || share <= 0) {
        return object->oldest_at_ms;
    }
    return share >= 1 ? object->newest_at_ms
                      : object->oldest_at_ms +
                            (int64_t)(share * (double)(object->newest_at_ms -
                                                       object->oldest_at_ms));
}

#endif
