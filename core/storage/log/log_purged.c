/* log_purged.c - the offset below which a log may lack tombstones and markers,
 * in memory and in the file "purged". */
#include "storage/log/log_private.h"

#include "base/must.h"

int64_t log_purged_end(const struct log *log)
{
    return atomic_load(&log->purged_end);
}

enum err log_raise_purged(struct log *log, int64_t offset, struct why *why)
{
    enum err err;

    must(pthread_mutex_lock(&log->listed.start_lock) == 0);
    err = small_files_raise_purged(log->env->disk, log->folder, offset, why);
    if (!err) {
        atomic_store(&log->purged_end, MAX(log_purged_end(log), offset));
    }
    must(pthread_mutex_unlock(&log->listed.start_lock) == 0);
    return err;
}

enum err log_miss_tombstones(struct log *log, int64_t purged_end)
{
    struct log_damage all = {.from = atomic_load(&log->view.start),
                             .to = log->end_offset,
                             .base = log->segments[0]->base,
                             .cause = LOG_DAMAGE_OUTDATED};
    enum err err = ERR_NONE;

    if (all.from < all.to) {
        log_damage_report(log, &all, NULL);
        err = log_damage_store(log, NULL);
    }
    return err ? err : log_raise_purged(log, purged_end, NULL);
}
