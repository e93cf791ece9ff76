/* log_unsynced.h - calls that leave their syncs to a LOG_CHANGE_SYNC
 * (log_change.h), so that many logs can share them. */
#ifndef LOG_LOG_UNSYNCED_H
#define LOG_LOG_UNSYNCED_H

#include "io/loop/env.h"

struct log;
struct log_options;
struct log_recovery;

/* As log_open(). If log_needs_sync(), the change must precede any append. */
MUST_USE enum err log_open_unsynced(struct env *env,
                                    const struct log_options *options,
                                    struct log **out,
                                    struct log_recovery *report,
                                    struct why *why);
/* As log_import_producers(). */
MUST_USE enum err log_import_unsynced(struct log *log, struct str bytes);
/* As log_miss_tombstones(), which it calls if the log has any batch. */
MUST_USE enum err log_miss_tombstones_unsynced(struct log *log,
                                               int64_t purged_end);

#endif
