/* log_expiry.h - when retention will delete a record, and a way to hear of a
 * deletion before it happens. */
#ifndef LOG_LOG_EXPIRY_H
#define LOG_LOG_EXPIRY_H

#include "storage/log/log.h"

/* Retention deletes whole segments or objects, oldest first. It compares these
 * two numbers with retention.ms and retention.bytes. */
struct log_expiry {
    int64_t newest_ms;   /* of the record's segment and all older ones */
    int64_t later_bytes; /* of all newer segments */
};

/* Any loop, within one turn. */
struct log_expiry log_expiry_of(struct log *log, int64_t offset,
                                int64_t wall_ms);

/* A search for segments that retention deletes early, because all their records
 * had expired when the file was last written. */
struct log_old_search {
    int64_t until; /* the end of the deletion */
    int64_t retention_ms;
    int64_t wall_ms;
    int64_t first; /* out: the offsets of those segments; both 0: none */
    int64_t end;
};

/* Any thread with a pin; blocks. */
void log_expiry_find_old(struct log *log, struct log_old_search *search);

/* Owner loop. From now on, retention deletes no record from this offset on. */
void log_expiry_limit(struct log *log, int64_t offset);
/* Owner loop. The start that the last log_retain() wanted, if the limit stopped
 * it; otherwise 0. */
int64_t log_expiry_wanted(const struct log *log);

#endif
