/* flush.c - the sync job, the point job, and when each begins. */
#include "storage/log/flush_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/log/log_hurry.h"

enum {
    FLUSH_POINT_MS = 1000,
    FLUSH_POINT_BYTES = 64 << 20,
    FLUSH_SMALL_BYTES = 16 << 10,
    FLUSH_RETRY_MS = 200,
};

static void flush_kick(struct flush *flush);
static void flush_kick_point(struct flush *flush);
static void flush_retry_fire(struct env_timer *timer);

struct barrier *flush_barrier(const struct flush *flush)
{
    return wal_barrier(flush->wal.member.wal);
}

static void flush_submit(struct flush *flush, struct barrier_job *job)
{
    barrier_submit(flush_barrier(flush), flush->env, job);
}

static void flush_fire(struct env_timer *timer)
{
    struct flush *flush = container_of(timer, struct flush, timer);

    flush->timer_set = false;
    flush->point_due = true;
    flush_kick_point(flush);
    flush_wal_add_visible(flush);
}

void flush_start_timer(struct flush *flush)
{
    if (!flush->timer_set) {
        flush->timer_set = true;
        env_timer_set(flush->env, &flush->timer, FLUSH_POINT_MS);
    }
}

void flush_init(struct flush *flush, const struct flush_options *options)
{
    const struct small_files_point *point = &options->point;

    *flush = (struct flush){.env = options->env,
                            .folder = options->folder,
                            .calls = options->calls,
                            .arg = options->arg,
                            .written = options->mark,
                            .flushed = options->mark,
                            .synced = options->mark,
                            .state = options->mark,
                            .stored = {.offset = point->offset,
                                       .base = point->base,
                                       .position = point->position}};
    point_init(&flush->point, options->env->disk, options->folder, point);
    must(pthread_mutex_init(&flush->sync_lock, NULL) == 0);
    flush->sibling =
        options->sibling == NULL ? NULL : mem_dupz(options->sibling);
    flush_wal_init(flush, options);
    flush->timer.fire = flush_fire;
    flush->retry.fire = flush_retry_fire;
    flush->job.base.work.key = options->key;
    flush->point_job.base.work.key = options->key ^ 1;
}

static void flush_items_free(struct flush_item *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        segment_unref(items[i].segment);
    }
    mem_free(items);
}

void flush_fini(struct flush *flush)
{
    must(flush_is_idle(flush) && !wal_holds(&flush->wal.member));
    (void)pthread_mutex_destroy(&flush->sync_lock);
    env_timer_stop(flush->env, &flush->timer);
    env_timer_stop(flush->env, &flush->retry);
    flush_items_free(flush->items, flush->item_count);
    point_files_free(flush->files);
    point_fini(&flush->point);
    mem_free(flush->sibling);
    mem_free(flush->kept);
    mem_free(flush->job.kept);
    mem_free(flush->job.why);
    mem_free(flush->point_job.why);
    *flush = (struct flush){0};
}

void flush_abandon(struct flush *flush)
{
    flush_items_free(flush->job.items, flush->job.item_count);
    point_files_free(flush->job.files);
    point_files_free(flush->point_job.state);
    flush->job.items = NULL;
    flush->job.item_count = 0;
    flush->busy = false;
    flush->point_busy = false;
    flush_wal_abandon(flush);
    flush_stop(flush);
}

bool flush_is_idle(const struct flush *flush)
{
    return !flush->busy && !flush->point_busy;
}

bool flush_is_at_rest(const struct flush *flush)
{
    return flush_is_idle(flush) && !flush->timer_set &&
           flush->synced.offset == flush->flushed.offset;
}

bool flush_is_clean(const struct flush *flush)
{
    return flush->item_count == 0 && !flush->folder_dirty &&
           flush->files == NULL &&
           flush->written.offset == flush->flushed.offset;
}

/* The segment's place among the dirty ones; it is put there when it is not. */
static struct flush_item *flush_item(struct flush *flush,
                                     struct segment *segment)
{
    if (segment->dirty) {
        for (uint32_t i = flush->item_count; i > 0; i--) {
            if (flush->items[i - 1].segment == segment) {
                return &flush->items[i - 1];
            }
        }
    }
    segment->dirty = true;
    segment_ref(segment);
    *ARRAY_PUSH(NULL, flush->items, flush->item_count, flush->item_capacity) =
        (struct flush_item){.segment = segment};
    return &flush->items[flush->item_count - 1];
}

void flush_wrote(struct flush *flush, struct segment *segment,
                 struct view_mark mark)
{
    (void)flush_item(flush, segment);
    flush->written = mark;
}

void flush_for(struct flush *flush, uint64_t client)
{
    if (flush->client == 0) {
        flush->client = client;
    }
}

void flush_moved(struct flush *flush, struct view_mark mark)
{
    flush->written = mark;
}

void flush_renamed(struct flush *flush)
{
    flush->folder_dirty = true;
}

void flush_kept(struct flush *flush, const char *path)
{
    mem_free(flush->kept);
    flush->kept = mem_dupz(strrchr(path, '/') + 1);
    flush->folder_dirty = true;
}

bool flush_take_lost_kept(struct flush *flush)
{
    bool is_lost = flush->job.lost_kept;

    flush->job.lost_kept = false;
    return is_lost;
}

void flush_bar_wal(struct flush *flush)
{
    flush->bars_wal = true;
}

void flush_created(struct flush *flush, struct disk_names *parent)
{
    flush->parent = parent;
    flush->name_number = disk_names_add(parent);
    flush->folder_dirty = true;
    flush->parent_dirty = true;
}

void flush_sealed(struct flush *flush, struct segment *segment)
{
    flush_item(flush, segment)->indexes = true;
}

void flush_file(struct flush *flush, struct point_file *file)
{
    struct point_file **at = &flush->files;

    if (file == NULL) {
        return;
    }
    while (*at != NULL) {
        at = &(*at)->next;
    }
    *at = file;
}

void flush_cancel_file(struct flush *flush, const char *path)
{
    struct point_file *lists[] = {flush->files, flush->job.files};

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct point_file *file = lists[i]; file != NULL;
             file = file->next) {
            file->is_outdated |= strcmp(file->path, path) == 0;
        }
    }
}

const struct point_file *flush_pending_state(const struct flush *flush,
                                             int64_t offset)
{
    const struct point_file *lists[] = {flush->files, flush->job.files};

    for (size_t i = 0; i < ARRAY_COUNT(lists) && !flush->retries; i++) {
        for (const struct point_file *file = lists[i]; file != NULL;
             file = file->next) {
            if (file->offset == offset && file->is_synced && !file->is_kafka) {
                return file;
            }
        }
    }
    return NULL;
}

void flush_now(struct flush *flush)
{
    flush->wanted = true;
    flush_kick(flush);
}

void flush_direct(struct flush *flush)
{
    flush->wants_direct = true;
    flush_now(flush);
}

void flush_point_now(struct flush *flush)
{
    flush->point_due = true;
    flush_kick_point(flush);
}

void flush_shown(struct flush *flush, int64_t visible)
{
    const struct small_files_point *last = &flush->point_job.point;

    if (!flush->visible_lags && last->visible < MIN(visible, last->offset)) {
        flush->visible_lags = true;
        flush_kick_point(flush);
    }
    flush_wal_shown(flush, visible);
}

bool flush_store_from(struct flush *flush, int64_t base)
{
    if (flush->stored.base >= base) {
        return true;
    }
    if (flush->synced.base >= base && !flush->point_busy) {
        flush->stored.offset = -1;
        flush_point_now(flush);
    }
    return false;
}

void flush_release_point(struct flush *flush)
{
    if (flush->holds_point) {
        flush->holds_point = false;
        flush_kick_point(flush);
    }
}

void flush_begin_steps(struct flush *flush)
{
    flush->takes_steps = true;
}

void flush_end_steps(struct flush *flush)
{
    flush->takes_steps = false;
    flush_release_point(flush);
}

static void flush_review_close(struct flush *flush)
{
    if (flush->closing && !flush->takes_steps &&
        flush->written.offset == flush->flushed.offset) {
        atomic_store(&flush->only_seals, true);
    }
}

/* Any thread. Whether a stop in a hurry does without the log's jobs. */
static bool flush_skips_jobs(const struct flush *flush)
{
    return atomic_load(&flush->only_seals) && log_hurries();
}

void flush_close(struct flush *flush, bool complete)
{
    flush->closing = true;
    flush->complete = complete;
    flush_review_close(flush);
}

void flush_stop(struct flush *flush)
{
    env_timer_stop(flush->env, &flush->timer);
    flush->timer_set = false;
    flush->wanted = false;
    flush->point_due = false;
}

enum err flush_lower(struct flush *flush, struct view_mark mark,
                     struct why *why)
{
    struct small_files_point point = {.offset = mark.offset,
                                      .base = mark.base,
                                      .position = mark.position,
                                      .first_timestamp = -1};
    bool lowered = false;
    enum err err = flush_wal_forget(flush, true, why);

    if (!err) {
        err = point_lower(&flush->point, &point, flush->synced.offset,
                          !flush_is_idle(flush), &lowered, why);
    }
    if (!err && lowered) {
        flush->stored = mark;
    }
    flush->files = point_files_cut(flush->files, mark.offset);
    return err;
}

enum err flush_restart(struct flush *flush, struct view_mark mark,
                       struct why *why)
{
    enum err err = flush_wal_forget(flush, false, why);

    flush->flushed = mark; /* an empty log is wholly on disk */
    return err ? err : flush_lower(flush, mark, why);
}

void flush_cut(struct flush *flush, struct view_mark mark)
{
    flush->written = mark;
    /* At the same offset the segment may be another one. */
    if (flush->flushed.offset >= mark.offset) {
        flush->flushed = flush->synced = mark;
    }
    if (flush->job.mark.offset >= mark.offset) {
        flush->job.mark = mark;
    }
}

static void flush_fail(struct flush *flush, const struct why *why)
{
    if (!flush->broken) {
        flush->broken = true;
        flush->calls->failed(flush->arg, why);
    }
}

void flush_tell_idle(struct flush *flush)
{
    if (flush_is_idle(flush)) {
        flush->calls->idle(flush->arg);
    }
}

/* ---- the sync ---- */

/* An idle log has no room for reasons: they are kept where there is one. */
static void flush_keep(struct why **kept, enum err err, const struct why *why)
{
    mem_free(*kept);
    *kept = NULL;
    if (err) {
        *kept = MEM_NEW(struct why);
        **kept = *why;
    }
}

/* Any thread; blocks. Syncs the .log files. Once that has failed, it always
 * does: the kernel reports a lost write only once. */
static enum err flush_sync_logs(struct flush *flush,
                                const struct flush_item *items, uint32_t count,
                                struct why *why)
{
    enum err err = ERR_NONE;

    must(pthread_mutex_lock(&flush->sync_lock) == 0);
    if (flush->has_failed_sync) {
        err = why_set(why, ERR_DISK, "an earlier sync in \"%s\" has failed",
                      flush->folder);
    }
    for (uint32_t i = 0; !err && i < count; i++) {
        err = segment_sync(items[i].segment, false, why);
    }
    flush->has_failed_sync = err && err != ERR_LIMIT;
    must(pthread_mutex_unlock(&flush->sync_lock) == 0);
    return err;
}

enum err flush_sync_segment(struct flush *flush, struct segment *segment,
                            struct why *why)
{
    return flush_sync_logs(flush, &(struct flush_item){.segment = segment}, 1,
                           why);
}

enum err flush_recovered(struct flush *flush)
{
    struct disk *disk = flush->env->disk;
    enum err err = small_files_sync_sibling(disk, flush->sibling, NULL);

    err = err ? err : small_files_sync_claim(disk, flush->folder, NULL);
    err = err ? err
              : disk_names_sync(disk, flush->parent, flush->name_number,
                                flush->folder, NULL);
    if (!err) {
        flush->flushed = flush->synced = flush->written;
        flush->calls->advanced(flush->arg);
    }
    return err;
}

/* A second sync would hide the loss, so a file without space is removed. */
static enum err flush_job_sync_kept(struct flush *flush, struct why *why)
{
    struct disk *disk = flush->env->disk;
    enum err err = small_files_sync(disk, flush->folder, flush->job.kept, why);
    char path[NAMES_PATH_BYTES];

    if (err != ERR_FULL) {
        return err;
    }
    names_join(path, flush->folder, flush->job.kept);
    (void)!disk_remove(disk, path, NULL);
    flush->job.lost_kept = true;
    return ERR_NONE;
}

/* Syncs the job's segments, files and names one by one. */
static enum err flush_job_sync(struct flush *flush, struct why *why)
{
    struct flush_job *job = &flush->job;
    struct disk *disk = flush->env->disk;
    enum err err = job->parent
                       ? small_files_sync_sibling(disk, flush->sibling, why)
                       : ERR_NONE;

    if (!err && job->kept != NULL) {
        err = flush_job_sync_kept(flush, why);
    }
    err = err ? err : flush_sync_logs(flush, job->items, job->item_count, why);
    for (uint32_t i = 0; !err && i < job->item_count; i++) {
        if (job->items[i].indexes) {
            err = segment_sync_indexes(job->items[i].segment, why);
        }
    }
    if (!err) {
        err = point_save(&flush->point, job->cuts, job->files, why);
        job->lacks_room = err == ERR_FULL;
    }
    if (!err && job->parent) {
        err = small_files_sync_claim(disk, flush->folder, why);
    }
    if (!err && job->folder) {
        err = disk_sync_folder(disk, flush->folder, why);
    }
    if (!err && job->parent) {
        err = disk_names_sync(disk, flush->parent, flush->name_number,
                              flush->folder, why);
    }
    return err;
}

/* Before the first barrier. False: the job must sync its own files. */
static bool flush_job_stage(struct flush *flush)
{
    struct flush_job *job = &flush->job;

    if (!barrier_suits(&job->base, flush->folder)) {
        return false;
    }
    if (job->parent && flush->sibling != NULL &&
        disk_exists(flush->env->disk, flush->sibling) &&
        !barrier_covers(&job->base, flush->sibling)) {
        return false;
    }
    for (uint32_t i = 0; i < job->item_count; i++) {
        struct segment *segment = job->items[i].segment;
        char path[NAMES_PATH_BYTES];

        names_path(path, flush->folder, segment->base, NAMES_LOG);
        if (!barrier_covers(&job->base, path)) {
            return false;
        }
        job->items[i].writes = atomic_load(&segment->log.writes);
    }
    return !point_stage_files(&flush->point, job->cuts, job->files, NULL);
}

/* After the first barrier, only the names of the job's files are missing. */
static enum err flush_job_commit(struct flush *flush, struct why *why)
{
    struct flush_job *job = &flush->job;
    enum err err = flush_sync_logs(flush, NULL, 0, why); /* has one failed? */

    for (uint32_t i = 0; !err && i < job->item_count; i++) {
        lazy_file_synced(&job->items[i].segment->log, job->items[i].writes);
    }
    if (!err) {
        err = point_commit_files(&flush->point, job->cuts, job->files, why);
        job->lacks_room = err == ERR_FULL;
    }
    return err;
}

/* The last step, once the log's folder is on disk. */
static enum err flush_job_finish(struct flush *flush, struct why *why)
{
    struct flush_job *job = &flush->job;
    enum err err = point_note(&flush->point, job->cuts, &job->point, why);

    if (!err && job->leaves_wal) {
        err = point_store(&flush->point, job->cuts, &job->point, why);
        err = file_err_passes(err) ? ERR_NONE : err;
    }
    return err;
}

/* On a disk thread; again after each barrier. */
static void flush_job_run(struct barrier_job *base)
{
    struct flush *flush = container_of(base, struct flush, job.base);
    struct flush_job *job = &flush->job;
    enum err err = ERR_NONE;
    bool waits = false;
    struct why why;

    job->lacks_room = false; /* of an earlier try */
    if (flush_skips_jobs(flush)) {
        job->err = ERR_CANCELLED;
        return;
    }
    if (base->passed == 0) {
        waits = flush_job_stage(flush);
        err = waits ? ERR_NONE : flush_job_sync(flush, &why);
    } else if (base->passed == 1) {
        err = flush_job_commit(flush, &why);
        waits = !err && job->folder && job->files != NULL;
    }
    if (waits) {
        barrier_await(base);
        return;
    }
    err = err ? err : flush_job_finish(flush, &why);
    flush_keep(&job->why, err, &why);
    job->err = err;
}

/* Whether a start would have much to read: in a second a fast disk takes more
 * than one likes to wait for. */
static bool flush_is_far(const struct flush *flush)
{
    return flush->synced.base == flush->stored.base &&
           flush->synced.position - flush->stored.position >= FLUSH_POINT_BYTES;
}

static void flush_job_end(struct flush *flush)
{
    struct flush_job *job = &flush->job;
    bool sealed = false;

    for (uint32_t i = 0; i < job->item_count; i++) {
        sealed = sealed || job->items[i].indexes;
    }
    flush_items_free(job->items, job->item_count);
    point_files_free(job->files);
    job->items = NULL;
    job->item_count = 0;
    job->files = NULL;
    flush->busy = false;
    flush_wal_count(flush, -1);
    if (job->err) {
        flush_fail(flush, job->why);
    } else {
        /* The log may have begun again, ahead of what this job knows. */
        if (job->mark.offset >= flush->flushed.offset) {
            flush->flushed = job->mark;
        }
        if (job->mark.offset >= flush->synced.offset) {
            flush->synced = job->mark;
        }
        flush_wal_synced(flush);
        flush_review_close(flush);
        if (job->seals && !flush->broken) {
            flush->sealed = true;
            flush->stored.offset = -1; /* it does not say so yet */
        }
        flush->point_due = flush->point_due || sealed || flush_is_far(flush);
        flush_kick(flush);
        flush_kick_point(flush);
        flush->calls->advanced(flush->arg);
    }
    flush_tell_idle(flush);
}

/* The job came to nothing, and will not be done again. */
static void flush_give_up(struct flush *flush)
{
    flush->broken = true;
    flush->job.err = ERR_NONE;
    flush->job.mark = flush->synced;
    flush_job_end(flush);
}

/* Without descriptors, or room for a file beside, nothing is lost yet: the same
 * job is done again. */
static void flush_job_done(struct barrier_job *base)
{
    struct flush *flush = container_of(base, struct flush, job.base);
    bool lacks_room = flush->job.err && flush->job.lacks_room;
    bool waits = flush->job.err == ERR_LIMIT || lacks_room;

    flush->awaits_room = lacks_room;
    if (flush->job.err == ERR_CANCELLED) {
        flush_give_up(flush);
        return;
    }
    if (!waits || flush->broken) {
        flush->retries = false;
        flush_job_end(flush);
        return;
    }
    if (!flush->retries) {
        trace(TRACE_WARN, "sync delayed, will retry: %s", flush->job.why->text);
    }
    if (flush->closing && lacks_room) {
        flush_give_up(flush);
        return;
    }
    flush->retries = true;
    flush_wal_delayed(flush);
    env_timer_set(flush->env, &flush->retry, FLUSH_RETRY_MS);
    flush->calls->idle(flush->arg);
}

static void flush_retry_fire(struct env_timer *timer)
{
    struct flush *flush = container_of(timer, struct flush, retry);

    if (flush->broken) {
        flush_give_up(flush);
        return;
    }
    flush_submit(flush, &flush->job.base);
}

/* The syncs for a stop or a checkpoint count as one client with the points that
 * follow them, so that they share barriers. */
static uint64_t flush_client(const struct flush *flush)
{
    bool is_bulk = flush->closing ||
                   (flush->wal.checkpoint_end >= 0 && flush_wal_has_all(flush));

    if (flush->takes_steps) {
        return BARRIER_STEPS;
    }
    return is_bulk && flush_barrier(flush) != NULL ? BARRIER_BACKGROUND
                                                   : flush->client;
}

/* What the job takes over from what is pending. */
static void flush_capture(struct flush *flush)
{
    struct flush_job *job = &flush->job;

    job->base.work.client = flush_client(flush);
    flush->client = 0;
    job->mark = flush->written;
    job->items = flush->items;
    job->item_count = flush->item_count;
    job->files = flush->files;
    mem_free(job->kept);
    job->kept = flush->kept;
    flush->kept = NULL;
    job->bars_wal = flush->bars_wal;
    job->folder = flush->folder_dirty;
    job->parent = flush->parent_dirty;
    job->seals = flush->complete;
    job->cuts = point_cuts(&flush->point);
    for (uint32_t i = 0; i < job->item_count; i++) {
        job->items[i].segment->dirty = false;
    }
    flush->items = NULL;
    flush->item_count = 0;
    flush->item_capacity = 0;
    flush->files = NULL;
    flush->bars_wal = false;
    flush->folder_dirty = false;
    flush->parent_dirty = false;
}

struct small_files_point flush_point_at(struct flush *flush,
                                        struct view_mark mark)
{
    struct small_files_point point = {.offset = mark.offset,
                                      .base = mark.base,
                                      .position = mark.position,
                                      .seal = flush->sealed ? SMALL_FILES_SEALED
                                                            : SMALL_FILES_OPEN,
                                      .first_timestamp = -1};

    flush->calls->describe(flush->arg, &point);
    return point;
}

/* Whether the captured job syncs only a few new bytes of one segment. */
static bool flush_job_is_small(const struct flush *flush)
{
    const struct flush_job *job = &flush->job;

    return job->item_count == 1 && !job->items[0].indexes && !job->folder &&
           job->files == NULL && !wal_holds(&flush->wal.member) &&
           job->mark.base == flush->synced.base &&
           job->mark.position - flush->synced.position <= FLUSH_SMALL_BYTES;
}

static void flush_kick(struct flush *flush)
{
    struct flush_job *job = &flush->job;
    bool is_direct = flush->wants_direct || !flush_wal_has_all(flush);

    if (!flush->wanted || flush->busy || flush->broken) {
        return;
    }
    flush->wanted = flush->wants_direct = false;
    if (!is_direct || flush_is_clean(flush)) {
        return;
    }
    flush_capture(flush);
    job->point = flush_point_at(flush, job->mark);
    if (flush->holds_point) {
        job->point.offset = -1; /* too low to be noted */
    }
    job->leaves_wal = flush_wal_must_leave(flush);
    job->base.work.is_small_sync = flush_job_is_small(flush);
    job->base.run = flush_job_run;
    job->base.done = flush_job_done;
    flush->busy = true;
    flush_wal_count(flush, +1);
    flush_submit(flush, &job->base);
}

/* ---- the point ---- */

/* is_shared: leaves the sync to a barrier. */
static enum err flush_point_write(struct flush *flush, bool is_shared,
                                  struct why *why)
{
    const struct flush_point_job *job = &flush->point_job;
    enum err err;

    if (job->lowers_from < 0) {
        return is_shared
                   ? point_stage(&flush->point, job->cuts, &job->point, why)
                   : point_store(&flush->point, job->cuts, &job->point, why);
    }
    err = point_stage_lower(&flush->point, job->cuts, &job->point,
                            job->lowers_from, why);
    return err || is_shared ? err : point_sync(&flush->point, why);
}

/* On a disk thread; again after a barrier. The state first: a point without it
 * only means that more is read again. */
static void flush_point_run(struct barrier_job *base)
{
    struct flush *flush = container_of(base, struct flush, point_job.base);
    struct flush_point_job *job = &flush->point_job;
    enum err err = ERR_NONE;
    struct why why;
    bool is_shared;

    if (base->passed > 0) {
        point_commit(&flush->point);
        return;
    }
    if (flush_skips_jobs(flush)) {
        job->err = ERR_CANCELLED;
        return;
    }
    is_shared = barrier_suits(base, flush->folder);
    job->has_saved_state =
        job->state != NULL && !(is_shared && job->state->is_optional);
    if (job->has_saved_state) {
        err = point_save(&flush->point, job->cuts, job->state, &why);
    }
    err = err ? err : flush_point_write(flush, is_shared, &why);
    if (!err && is_shared) {
        barrier_await(base);
    }
    flush_keep(&job->why, err, &why);
    job->err = err;
}

static void flush_point_done(struct barrier_job *base)
{
    struct flush *flush = container_of(base, struct flush, point_job.base);
    struct flush_point_job *job = &flush->point_job;

    point_files_free(job->state);
    job->state = NULL;
    flush->point_busy = false;
    /* A log that closes does without it: the next start reads more. */
    flush->broken =
        flush->broken || (flush->closing && file_err_passes(job->err));
    if (job->err == ERR_CANCELLED) {
        flush->broken = true;
    } else if (job->err && !file_err_passes(job->err)) {
        flush_fail(flush, job->why);
    } else {
        /* One that does not say yet that the log is sealed is not the last. */
        if (!job->err && job->cuts == point_cuts(&flush->point) &&
            (job->point.seal == SMALL_FILES_SEALED) == flush->sealed) {
            flush->stored = (struct view_mark){.offset = job->point.offset,
                                               .base = job->point.base,
                                               .position = job->point.position};
            flush->state = job->has_saved_state ? flush->stored : flush->state;
        }
        flush_wal_stored(flush);
        flush_kick_point(flush);
    }
    flush_tell_idle(flush);
}

static void flush_submit_point(struct flush *flush)
{
    struct flush_point_job *job = &flush->point_job;

    job->cuts = point_cuts(&flush->point);
    job->base.work.client =
        flush->takes_steps ? BARRIER_STEPS : BARRIER_BACKGROUND;
    job->base.run = flush_point_run;
    job->base.done = flush_point_done;
    flush->point_busy = true;
    flush_submit(flush, &job->base);
}

void flush_lower_soon(struct flush *flush, struct view_mark mark,
                      struct point_file *state)
{
    struct flush_point_job *job = &flush->point_job;

    must(flush_is_idle(flush) && mark.offset <= flush->synced.offset);
    job->point = (struct small_files_point){.offset = mark.offset,
                                            .base = mark.base,
                                            .position = mark.position,
                                            .seal = SMALL_FILES_OPEN,
                                            .first_timestamp = -1};
    job->state = state;
    job->lowers_from = flush->synced.offset;
    flush->holds_point = true;
    if (mark.offset <= flush->stored.offset || mark.base < flush->stored.base) {
        flush->stored = mark;
    }
    flush_submit_point(flush);
}

/* Begins to store the point when it is due; else, when it is behind, sees to it
 * that it will be. */
static void flush_kick_point(struct flush *flush)
{
    struct flush_point_job *job = &flush->point_job;

    if (flush->point_busy || flush->broken || flush->holds_point) {
        return;
    }
    if (flush->synced.offset == flush->stored.offset && !flush->visible_lags) {
        flush->point_due = false;
        return;
    }
    if (!flush->point_due) {
        flush_start_timer(flush);
        return;
    }
    flush->point_due = false;
    flush->visible_lags = false;
    job->point = flush_point_at(flush, flush->synced);
    flush->calls->spill(flush->arg, job->point.base);
    job->state = flush->calls->state(flush->arg, flush->flushed.offset);
    if (job->state != NULL) {
        job->state->is_optional =
            flush->synced.base == flush->state.base &&
            flush->synced.position - flush->state.position < POINT_REPLAY_BYTES;
    }
    job->lowers_from = -1;
    flush_submit_point(flush);
}
