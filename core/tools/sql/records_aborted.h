/* records_aborted.h - the aborted transactions near the offset that a query
 * reads. A broker tells them (the verb log.aborted), a window of offsets at a
 * time, so memory does not grow with the log. */
#ifndef SQL_RECORDS_ABORTED_H
#define SQL_RECORDS_ABORTED_H

#include "storage/producer/aborted_core.h"
#include "tools/sql/source.h"
#include "wire/batch.h"

struct records_aborted {
    const struct sql_source *source; /* borrowed */
    int64_t broker_id; /* whose files are read; -1: those of the asked broker */
    char *topic;
    int64_t partition;
    int64_t from; /* private from here on, and zero at first; the window */
    int64_t to;
    int64_t log_start;
    struct aborted_list list; /* sorted */
    bool is_bad;              /* an answer could not be decoded */
};

/* Frees the topic and the list. */
void records_aborted_fini(struct records_aborted *aborted);

static inline bool records_aborted_covers(const struct records_aborted *aborted,
                                          int64_t offset)
{
    return offset >= aborted->from && offset < aborted->to;
}

/* Moves the window to the offset; it ends at `end` at the latest. It holds only
 * for files that are listed and opened later, because compaction removes
 * entries together with their records. Errors: ERR_DISK. */
MUST_USE enum err records_aborted_load(struct records_aborted *aborted,
                                       int64_t offset, int64_t end,
                                       struct why *why);
/* Whether a transactional batch that reaches into the window was aborted, or
 * has been deleted together with its outcome. */
bool records_aborted_hides(const struct records_aborted *aborted,
                           const struct batch_header *batch);

#endif
