/* log_uncommitted.c - names and expires the files in which a follower saves the
 * uncommitted records that it cuts. A name begins with the time of the cut. */
#include "storage/log/log_private.h"

#include "storage/files/names.h"

enum { UNCOMMITTED_KEEP_MS = 24 * 3600 * 1000 };

struct uncommitted_sweep {
    struct log *log;
    int64_t before_ms;
};

void log_uncommitted_path(struct log *log, char path[NAMES_PATH_BYTES])
{
    names_path(path, log->folder, env_wall_ms(log->env), NAMES_UNCOMMITTED);
    log->has_uncommitted = true;
}

static void uncommitted_expire(void *arg, const char *name, bool is_folder)
{
    const struct uncommitted_sweep *sweep = arg;
    struct log *log = sweep->log;
    char path[NAMES_PATH_BYTES];
    int64_t cut_ms;

    if (!is_folder && names_parse(name, NAMES_UNCOMMITTED, &cut_ms)) {
        names_join(path, log->folder, name);
        log->has_uncommitted |=
            cut_ms >= sweep->before_ms ||
            disk_remove(log->env->disk, path, NULL) != ERR_NONE;
    }
}

bool log_expire_uncommitted(struct log *log, int64_t wall_ms)
{
    struct uncommitted_sweep sweep = {log, wall_ms - UNCOMMITTED_KEEP_MS};
    struct disk *disk = log->env->disk;

    if (!log->has_uncommitted) {
        return false;
    }
    /* They go before the disk refuses appends. */
    if (disk_free_bytes(disk, log->folder) / 2 <
        (uint64_t)log->config.reserve_bytes) {
        sweep.before_ms = INT64_MAX;
    }
    log->has_uncommitted = false;
    if (disk_list(disk, log->folder, uncommitted_expire, &sweep, NULL)) {
        log->has_uncommitted = true;
    }
    return log->has_uncommitted;
}
