/* log_remove.c - removes the files of deleted segments, and of a deleted log.
 *
 * A segment: its files are renamed to *.deleted at once. When
 * log_space_delay_ms() have passed, a fence makes sure that the loops have
 * closed the files, and a job removes them.
 * A log: its folder is renamed to *-delete, then a job for each segment removes
 * its files, and a last one removes the folder.
 *
 * Removals never delay syncs or loops:
 * - All segments' jobs have one key, and all logs' jobs another one, so that
 *   each kind takes one disk thread at most. A job removes one segment, so that
 *   syncs get their turn where there are few threads.
 * - The last close of a removed file frees its blocks, which takes long for a
 *   large one: it happens on a disk thread as well. */
#include "storage/log/log_private.h"

#include "storage/producer/txn_index.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/log/log_space.h"

enum { LOG_REMOVE_RETRY_MS = 200, LOG_REMOVE_TRIES = 5 };

static const char *const log_suffixes[] = {NAMES_LOG,   NAMES_INDEX,
                                           NAMES_TIMES, NAMES_SNAPSHOT,
                                           NAMES_DEEP,  TXN_INDEX_SUFFIX};

/* Their addresses are the keys of the jobs. */
static const char log_doomed_key;
static const char log_folders_key;

/* On a disk thread: removes the files of one segment, whose names end in tail
 * now. What cannot be removed goes at the next start. */
static void log_remove_files(struct disk *disk, const char *folder,
                             int64_t base, const char *tail)
{
    for (size_t i = 0; i < ARRAY_COUNT(log_suffixes); i++) {
        char path[NAMES_PATH_BYTES];
        char *full;
        enum err err;

        names_path(path, folder, base, log_suffixes[i]);
        full = mem_printf("%s%s", path, tail);
        err = disk_remove(disk, full, NULL);
        (void)err;
        mem_free(full);
    }
}

/* ---- segments ---- */

/* Takes the names of a segment's files away, the .log first: what a crash
 * leaves of the others is an orphan. */
static enum err log_unname(struct log *log, const struct segment *segment,
                           struct why *why)
{
    int64_t base = segment->base;
    bool keeps = log->keeps_from > 0 && segment_bytes(segment) > 0 &&
                 atomic_load(&segment->end_offset) >= log->keeps_from;
    char from[NAMES_PATH_BYTES];
    char kept[NAMES_PATH_BYTES];

    for (size_t i = 0; i < ARRAY_COUNT(log_suffixes); i++) {
        char *to;
        enum err err;

        names_path(from, log->folder, base, log_suffixes[i]);
        if (i == 0 && keeps) {
            log_cut_path(log, base, kept);
        }
        to = i == 0 && keeps ? mem_dupz(kept)
                             : mem_printf("%s" NAMES_DELETED, from);
        err = disk_rename(log->env->disk, from, to, why);
        mem_free(to);
        if (err && err != ERR_NOT_FOUND) {
            return err;
        }
    }
    return ERR_NONE;
}

static void log_doomed_run(struct work *work)
{
    struct log_doomed *doomed = container_of(work, struct log_doomed, work);

    log_remove_files(doomed->log->env->disk, doomed->log->folder,
                     doomed->bases[doomed->next++], NAMES_DELETED);
}

static void log_doomed_done(struct work *work)
{
    struct log_doomed *doomed = container_of(work, struct log_doomed, work);
    struct log *log = doomed->log;

    if (doomed->next < doomed->count && log->state == LOG_OPEN) {
        env_work(log->env, work);
        return;
    }
    list_remove(&doomed->node);
    mem_free(doomed);
    log_close_step(log);
}

static void log_doomed_fenced(struct env_fence *fence)
{
    struct log_doomed *doomed = container_of(fence, struct log_doomed, fence);

    env_work(doomed->log->env, &doomed->work);
}

static void log_doomed_fire(struct env_timer *timer)
{
    struct log_doomed *doomed = container_of(timer, struct log_doomed, timer);

    doomed->working = true;
    env_fence(doomed->log->env, &doomed->fence);
}

enum err log_drop_segments(struct log *log, uint32_t at, uint32_t count,
                           bool newest_first, struct why *why)
{
    struct log_doomed *doomed =
        mem_zalloc(sizeof(*doomed) + count * sizeof(doomed->bases[0]));
    enum err err = ERR_NONE;

    doomed->log = log;
    doomed->count = count;
    doomed->timer.fire = log_doomed_fire;
    doomed->fence.done = log_doomed_fenced;
    doomed->work.run = log_doomed_run;
    doomed->work.done = log_doomed_done;
    doomed->work.key = (uint64_t)(uintptr_t)&log_doomed_key;
    for (uint32_t i = 0; i < count; i++) {
        struct segment *segment =
            log->segments[newest_first ? at + count - 1 - i : at + i];

        doomed->bases[i] = segment->base;
        segment_retire(segment);
        /* Retention goes on after a failure: it may be making room. */
        if (!err || !newest_first) {
            enum err renamed = log_unname(log, segment, err ? NULL : why);

            err = err ? err : renamed;
        }
        segment_unref(segment);
    }
    log->segment_count -= count;
    for (uint32_t i = at; i < log->segment_count; i++) {
        log->segments[i] = log->segments[i + count];
    }
    list_push(&log->doomed, &doomed->node);
    env_timer_set(log->env, &doomed->timer, log_space_delay_ms(log));
    return err;
}

void log_doomed_stop(struct log *log)
{
    list_each_safe(node, &log->doomed)
    {
        struct log_doomed *doomed = container_of(node, struct log_doomed, node);

        if (!doomed->working) {
            env_timer_stop(log->env, &doomed->timer);
            list_remove(node);
            mem_free(doomed);
        }
    }
}

/* ---- logs ---- */

struct log_sweep {
    struct disk *disk;
    const char *folder;
};

static void log_remove_one(void *arg, const char *name, bool is_folder)
{
    struct log_sweep *sweep = arg;
    char path[NAMES_PATH_BYTES];

    names_join(path, sweep->folder, name);
    if (!is_folder) {
        enum err err = disk_remove(sweep->disk, path, NULL);

        (void)err; /* what stays is swept at the next start */
    }
}

/* A folder and the files in it. */
static enum err log_remove_all(struct disk *disk, const char *folder,
                               struct why *why)
{
    struct log_sweep sweep = {disk, folder};
    enum err err = disk_list(disk, folder, log_remove_one, &sweep, why);

    return err ? err : disk_remove_folder(disk, folder, why);
}

/* On a disk thread: gives the folder another name, so that a crash does not
 * leave half a partition behind, and a new topic can have the old name. */
static void log_rename_run(struct work *work)
{
    struct log *log = container_of(work, struct log, remove_work);
    struct disk *disk = log->env->disk;
    char *parent = disk_parent(log->folder);
    const char *slash = strrchr(log->folder, '/');
    char text[UUID_TEXT_BYTES];
    struct why why = {""};
    char *gone;
    enum err err;

    uuid_text(log->removed_as, text);
    gone = mem_printf("%s/%.*s.%s-delete", parent, NAMES_STEM_BYTES_MAX,
                      slash == NULL ? log->folder : slash + 1, text);
    err = disk_rename(disk, log->folder, gone, &why);
    log->remove_err = err;
    if (err && ++log->remove_tries == LOG_REMOVE_TRIES) {
        trace(TRACE_WARN,
              "the folder of a deleted partition stays, and is set aside when "
              "its name is used again: %s",
              why.text);
    }
    if (!err) {
        err = disk_sync_folder(disk, parent, NULL);
    }
    if (!err) {
        log->gone = gone;
    } else {
        mem_free(gone); /* the next start removes the folder */
    }
    mem_free(parent);
}

/* On a disk thread: removes one segment, and closes its files; when there is
 * none left, the folder. Nobody else knows the segments any more. */
static void log_remove_run(struct work *work)
{
    struct log *log = container_of(work, struct log, remove_work);

    if (log->segment_count > 0) {
        struct segment *segment = log->segments[--log->segment_count];

        log_remove_files(log->env->disk, log->gone, segment->base, "");
        segment_unref(segment);
    } else {
        enum err err = log_remove_all(log->env->disk, log->gone, NULL);

        (void)err; /* the next start removes what stays */
        mem_free(log->gone);
        log->gone = NULL;
    }
}

static void log_remove_done(struct work *work)
{
    struct log *log = container_of(work, struct log, remove_work);

    if (log->gone != NULL) {
        env_work(log->env, work);
    } else {
        log_free_done(log);
    }
}

/* As long as the folder has its name, a topic of that name would find it. */
static void log_rename_done(struct work *work)
{
    struct log *log = container_of(work, struct log, remove_work);

    if (log->remove_err && log->remove_err != ERR_NOT_FOUND &&
        log->remove_tries < LOG_REMOVE_TRIES) {
        log->remove_work.run = NULL;
        env_timer_set(log->env, &log->close_timer, LOG_REMOVE_RETRY_MS);
        return;
    }
    work->run = log_remove_run;
    work->done = log_remove_done;
    work->key = (uint64_t)(uintptr_t)&log_folders_key;
    log_remove_done(work);
}

void log_remove_folder(struct log *log)
{
    log->remove_work.run = log_rename_run;
    log->remove_work.done = log_rename_done;
    log->remove_work.key = (uint64_t)(uintptr_t)log;
    env_work(log->env, &log->remove_work);
}

static void log_sweep_one(void *arg, const char *name, bool is_folder)
{
    struct log_sweep *sweep = arg;
    char path[NAMES_PATH_BYTES];

    if (is_folder && names_ends_with(name, "-delete")) {
        enum err err;

        names_join(path, sweep->folder, name);
        err = log_remove_all(sweep->disk, path, NULL);
        (void)err; /* as above */
    }
}

enum err log_sweep(struct disk *disk, const char *folder, struct why *why)
{
    struct log_sweep sweep = {disk, folder};

    return disk_list(disk, folder, log_sweep_one, &sweep, why);
}
