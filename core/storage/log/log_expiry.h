/* log_expiry.h - when retention will delete a record, and a way to hear of a
 * deletion before it happens. */
#ifndef LOG_LOG_EXPIRY_H
#define LOG_LOG_EXPIRY_H

#include "storage/log/log.h"

/* Any loop, within one turn. The bytes of all segments and objects behind that
 * of this offset. Retention compares them with retention.bytes. */
int64_t log_expiry_later_bytes(struct log *log, int64_t offset);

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

/* Owner loop. From now on, retention deletes no record from this offset on.
 * is_held: the limit may stay for long. */
void log_expiry_limit(struct log *log, int64_t offset, bool is_held);
/* Owner loop. The start that retention.bytes alone wanted in the last round of
 * retention; 0: none. */
int64_t log_expiry_excess_end(const struct log *log);
/* Owner loop. The start that the last log_retain() wanted, if the limit stopped
 * it; otherwise 0. */
int64_t log_expiry_wanted(const struct log *log);

#endif
