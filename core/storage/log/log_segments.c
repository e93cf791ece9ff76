/* log_segments.c - the record of which segments a log should have.
 *
 * The file "segments" lists the closed segments below the stored flushed point.
 * It is written on a disk thread after they have changed, and may be out of
 * date: a start reads a segment that differs from its entry. So only two
 * changes wait for it: a truncation, and a range that becomes a gap.
 *
 * The log's start is the name of an empty file (small_files.h), which is
 * renamed before retention deletes a segment. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"

/* The address is the key of all these jobs: they take one disk thread. */
static const char log_segments_key;

struct log_segments_job {
    struct work work;
    struct log *log;
    struct recover_list list;
    uint32_t version;
};

static void log_segments_lock(pthread_mutex_t *lock)
{
    must(pthread_mutex_lock(lock) == 0);
}

static void log_segments_unlock(pthread_mutex_t *lock)
{
    must(pthread_mutex_unlock(lock) == 0);
}

void log_segments_init(struct log *log)
{
    log->listed.start = -1;
    log->listed.clean_end = -1;
    must(pthread_mutex_init(&log->listed.lock, NULL) == 0);
    must(pthread_mutex_init(&log->listed.start_lock, NULL) == 0);
}

static void log_segments_free_job(struct log *log)
{
    if (log->listed.job != NULL) {
        mem_free(log->listed.job->list.entries);
        mem_free(log->listed.job);
        log->listed.job = NULL;
    }
}

void log_segments_fini(struct log *log)
{
    log_segments_free_job(log);
    (void)pthread_mutex_destroy(&log->listed.lock);
    (void)pthread_mutex_destroy(&log->listed.start_lock);
}

/* ---- the list ---- */

static struct recover_listed log_segments_entry(struct log *log, uint32_t at)
{
    const struct segment *segment = log->segments[at];
    struct recover_listed entry = {.base = segment->base,
                                   .end = log_segment_end(log, at),
                                   .batches_end = segment->end_offset,
                                   .bytes = segment_bytes(segment),
                                   .indexes = segment_indexes_crc(segment)};
    struct log_damage damage = {.to = entry.base};

    while (log_damage_in(log, damage.to, entry.end, &damage)) {
        entry.bytes = RECOVER_BYTES_DAMAGED;
        entry.batches_end = MAX(entry.batches_end, MIN(damage.to, entry.end));
    }
    return entry;
}

struct recover_list log_segments_list(struct log *log, int64_t end)
{
    struct recover_list list = {.clean_end = log->listed.clean_end};

    list.entries = mem_alloc(log->segment_count * sizeof(list.entries[0]));
    while (list.count + 1 < log->segment_count &&
           log_segment_end(log, list.count) <= end) {
        list.entries[list.count] = log_segments_entry(log, list.count);
        list.count++;
    }
    return list;
}

/* Makes the next version of the list. */
static struct recover_list log_segments_next(struct log *log, int64_t end)
{
    struct recover_list list = log_segments_list(log, end);

    log->listed.is_stale = false;
    log->listed.point_base = end;
    log->listed.end = MAX(log->listed.end, recover_list_end(&list));
    (void)atomic_fetch_add(&log->listed.version, 1);
    return list;
}

enum err log_segments_store(struct log *log, int64_t end, bool syncs,
                            struct why *why)
{
    struct disk *disk = log->env->disk;
    struct recover_list list = log_segments_next(log, end);
    enum err err = ERR_NONE;

    log_segments_lock(&log->listed.lock);
    if (list.count > 0 || log->listed.end > 0) {
        err = small_files_save_list(disk, log->folder, &list, syncs, why);
        err = err || !syncs ? err : disk_sync_folder(disk, log->folder, why);
    }
    log_segments_unlock(&log->listed.lock);
    log->listed.end = err ? log->listed.end : recover_list_end(&list);
    log->listed.is_stale = err != ERR_NONE;
    mem_free(list.entries);
    return err;
}

static enum err log_segments_remove(struct log *log, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    log->listed.is_stale = true;
    (void)atomic_fetch_add(&log->listed.version, 1);
    names_join(path, log->folder, NAMES_SEGMENTS);
    log_segments_lock(&log->listed.lock);
    err = disk_remove(log->env->disk, path, why);
    log_segments_unlock(&log->listed.lock);
    err = err ? err : disk_sync_folder(log->env->disk, log->folder, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err log_segments_cut(struct log *log, int64_t base, struct why *why)
{
    enum err err;

    if (log->listed.end <= base) {
        return ERR_NONE;
    }
    err = log_segments_store(log, base, true, why);
    return file_err_passes(err) ? log_segments_remove(log, why) : err;
}

/* On a disk thread. */
static void log_segments_run(struct work *work)
{
    struct log_segments_job *job =
        container_of(work, struct log_segments_job, work);
    struct log *log = job->log;

    log_segments_lock(&log->listed.lock);
    if (job->version == atomic_load(&log->listed.version)) {
        enum err err = small_files_save_list(log->env->disk, log->folder,
                                             &job->list, false, NULL);

        (void)err; /* the next start reads the segments that it lacks */
    }
    log_segments_unlock(&log->listed.lock);
}

static void log_segments_done(struct work *work)
{
    struct log *log = container_of(work, struct log_segments_job, work)->log;

    log_segments_free_job(log);
    log_segments_update(log);
    if (log->state != LOG_OPEN) {
        env_timer_set(log->env, &log->close_timer, 0);
    }
}

void log_segments_update(struct log *log)
{
    int64_t end = log->flush.stored.base;
    struct log_segments_job *job;

    if ((!log->listed.is_stale && log->listed.point_base == end) ||
        log->listed.job != NULL || log->state == LOG_FENCED || log->broken ||
        log->removing || (log->segment_count == 1 && log->listed.end == 0)) {
        return;
    }
    job = MEM_NEW(struct log_segments_job);
    job->log = log;
    job->list = log_segments_next(log, end);
    job->version = atomic_load(&log->listed.version);
    job->work = (struct work){.run = log_segments_run,
                              .done = log_segments_done,
                              .key = (uint64_t)(uintptr_t)&log_segments_key};
    log->listed.job = job;
    env_work(log->env, &job->work);
}

/* ---- the start ---- */

enum err log_save_start(struct log *log, int64_t offset, struct why *why)
{
    enum err err;

    log_segments_lock(&log->listed.start_lock);
    err = small_files_save_start(log->env->disk, log->folder, offset, why);
    log_segments_unlock(&log->listed.start_lock);
    return err;
}

enum err log_mark_start(struct log *log, int64_t offset, struct why *why)
{
    struct disk *disk = log->env->disk;
    int64_t *marked = &log->listed.start;
    enum err err = ERR_NONE;

    log_segments_lock(&log->listed.start_lock);
    if (offset > *marked || (offset < 0 && *marked >= 0)) {
        err = small_files_move_mark(disk, log->folder, *marked, offset, why);
        if (err && offset >= 0) {
            /* An old mark would make deleted segments look lost. */
            offset = -1;
            err = small_files_move_mark(disk, log->folder, *marked, -1, why);
        }
        *marked = err ? *marked : offset;
    }
    log_segments_unlock(&log->listed.start_lock);
    return err;
}

enum err log_mark_deletion(struct log *log, int64_t start, struct why *why)
{
    enum err err = log_mark_start(log, start, why);
    bool has_mark;

    log_segments_lock(&log->listed.start_lock);
    has_mark = log->listed.start >= 0;
    log_segments_unlock(&log->listed.start_lock);
    /* Without a mark or an agreed start, a recovery goes by the list. */
    return err || has_mark || log->holds_expired
               ? err
               : log_segments_remove(log, why);
}
