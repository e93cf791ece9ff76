/* flush_private.h - what flush.c and flush_wal.c ask of each other. */
#ifndef LOG_FLUSH_PRIVATE_H
#define LOG_FLUSH_PRIVATE_H

#include "storage/log/flush.h"

/* flush.c */
struct small_files_point flush_point_at(struct flush *flush,
                                        struct view_mark mark);
/* Lets the timer of the point fire within a second. */
void flush_start_timer(struct flush *flush);
void flush_tell_idle(struct flush *flush);

/* flush_wal.c */
void flush_wal_init(struct flush *flush, const struct flush_options *options);
void flush_wal_abandon(struct flush *flush);
/* Whether the write-ahead log has taken all that a sync would have to store. */
bool flush_wal_has_all(const struct flush *flush);
/* A direct sync has begun (+1) or ended (-1). */
void flush_wal_count(struct flush *flush, int change);
/* Whether the captured job follows a roll, and so ends with wal_forget(). */
bool flush_wal_must_leave(const struct flush *flush);
/* A direct sync has succeeded. */
void flush_wal_synced(struct flush *flush);
/* A direct sync lacks space or descriptors, and will be tried again. */
void flush_wal_delayed(struct flush *flush);
/* A point job has ended, perhaps for lack of space or descriptors. */
void flush_wal_stored(struct flush *flush);
/* The high watermark has risen. */
void flush_wal_shown(struct flush *flush, int64_t visible);
/* Adds the high watermark, if it has risen since the last record. */
void flush_wal_add_visible(struct flush *flush);
/* Before bytes are cut: syncs the segments, and makes the log's records in the
 * write-ahead log obsolete. keeps_visible: stores the point first, with the
 * high watermark that only those records have. Blocks. */
MUST_USE enum err flush_wal_forget(struct flush *flush, bool keeps_visible,
                                   struct why *why);

#endif
