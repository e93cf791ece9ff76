/* log_purged.c - the offset below which a log may lack tombstones and markers,
 * in memory and in the file "purged". */
#include "storage/log/log_private.h"

#include "base/must.h"
#include "storage/files/names.h"
#include "storage/log/log_unsynced.h"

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

enum err log_miss_tombstones_unsynced(struct log *log, int64_t purged_end)
{
    if (log->segments[0]->base < log->end_offset) {
        return log_miss_tombstones(log, purged_end);
    }
    purged_end = MAX(purged_end, log_purged_end(log));
    atomic_store(&log->purged_end, purged_end);
    flush_file(&log->flush,
               point_offset_file(log->folder, NAMES_PURGED, purged_end));
    flush_renamed(&log->flush);
    return ERR_NONE;
}
