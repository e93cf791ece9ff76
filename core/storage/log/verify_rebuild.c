/* verify_rebuild.c - replaces a segment whose files are not what it thinks.
 *
 * 1. An active segment is rolled, so that appends go to a good file.
 * 2. If the .log has lost its name but is still open, jobs copy it from the
 *    descriptor: it may be the only copy. If it is gone, it becomes empty.
 * 3. Jobs read all its batches and write new indexes, a slice each.
 * 4. The owner loop lists the offsets that are missing, renames the new files
 *    and publishes the new segment. A foreign .log is kept as *.cut.
 *
 * New files end in .tmp until step 4; a start removes such files. */
#include "storage/log/verify_private.h"

#include "base/mem.h"
#include "storage/log/log_rebuild.h"
#include "storage/files/names.h"
#include "storage/log/segment_aborts.h"
#include "storage/log/segment_aborts.h"
#include <stdio.h>

#define REBUILD_TAIL ".rebuilt.tmp"

enum {
    REBUILD_SLICE_BYTES = 1 << 20,
    REBUILD_WAIT_MS = 50, /* for the end of a compaction or a repair */
    REBUILD_WAITS_MAX = 200,
};

struct rebuild {
    struct verify_job *job;
    struct work work;
    struct env_timer timer;
    int32_t waits;
    int64_t index_interval_bytes;
    bool has_gaps;              /* compaction may have left some */
    struct lazy_handle *source; /* to copy from; NULL: nothing is copied */
    struct lazy_handle file;    /* the .log to be */
    uint64_t bytes;
    uint64_t copied;
    struct segment *fresh;
    int64_t low;
    struct damage_list damage;
    bool is_complete;
    enum err err;
};

static const char *const rebuild_suffixes[] = {NAMES_INDEX, NAMES_TIMES,
                                               NAMES_LOG};

static void rebuild_path(const struct rebuild *r, const char *suffix,
                         char path[NAMES_PATH_BYTES])
{
    char tail[64];

    (void)snprintf(tail, sizeof(tail), "%s" REBUILD_TAIL, suffix);
    names_path(path, r->job->log->folder, r->job->segment->base, tail);
}

static void rebuild_remove_files(const struct rebuild *r)
{
    for (size_t i = 0; i < ARRAY_COUNT(rebuild_suffixes); i++) {
        char path[NAMES_PATH_BYTES];

        rebuild_path(r, rebuild_suffixes[i], path);
        (void)!disk_remove(r->job->log->env->disk, path, NULL);
    }
}

static bool rebuild_has_new_log(const struct rebuild *r)
{
    return r->source != NULL || r->job->fault == VERIFY_MISSING;
}

/* ---- on a disk thread ---- */

static enum err rebuild_open(struct rebuild *r, struct why *why)
{
    const struct segment *old = r->job->segment;
    char path[NAMES_PATH_BYTES];
    enum err err;

    rebuild_remove_files(r);
    if (rebuild_has_new_log(r)) {
        rebuild_path(r, NAMES_LOG, path);
    } else {
        names_path(path, old->folder, old->base, NAMES_LOG);
    }
    err = file_open(old->disk, path,
                    rebuild_has_new_log(r) ? FILE_CREATE : FILE_READ,
                    &r->file.file, why);
    if (!err) {
        err = file_size(r->source != NULL ? r->source->file : r->file.file,
                        &r->bytes, why);
    }
    r->copied = r->source != NULL ? 0 : r->bytes;
    r->low = old->base;
    r->fresh = segment_new(old->disk, old->folder, old->base);
    r->fresh->offsets.file.suffix = NAMES_INDEX REBUILD_TAIL;
    r->fresh->times.file.suffix = NAMES_TIMES REBUILD_TAIL;
    segment_activate(r->fresh);
    return err;
}

static enum err rebuild_copy(struct rebuild *r, struct why *why)
{
    size_t bytes = MIN(r->bytes - r->copied, (uint64_t)REBUILD_SLICE_BYTES);
    struct iovec part = {mem_alloc(bytes), bytes};
    enum err err =
        file_read_whole(r->source->file, r->copied, part.iov_base, bytes, why);

    err = err ? err : file_write(r->file.file, r->copied, &part, 1, why);
    r->copied += bytes;
    mem_free(part.iov_base);
    return err ? err : file_sync(r->file.file, why);
}

static void rebuild_lacks(struct rebuild *r, int64_t to,
                          enum log_damage_cause cause)
{
    (void)damage_add(&r->damage,
                     &(struct log_damage){r->low, to, r->fresh->base,
                                          segment_bytes(r->fresh), cause});
}

/* Whether the .log may lack batches that the old segment had. */
static bool rebuild_has_changed(const struct rebuild *r)
{
    return r->bytes != r->job->bytes;
}

static enum err rebuild_note(struct rebuild *r, struct scan *scan,
                             struct why *why)
{
    struct scan_batch batch;
    struct segment_damage bad;
    enum err err = scan_next_in(scan, r->low, r->job->end_offset, &batch, NULL);

    if (!err) {
        if (rebuild_has_changed(r) && !r->has_gaps) {
            rebuild_lacks(r, batch.header.base_offset, LOG_DAMAGE_BATCH);
        }
        r->low = batch_last_offset(&batch.header) + 1;
        return segment_note(r->fresh, &batch.header, r->index_interval_bytes,
                            why);
    }
    bad = verify_skip_damage(scan, r->low, r->job->end_offset);
    rebuild_lacks(r, bad.end_offset,
                  err == ERR_DISK   ? LOG_DAMAGE_UNREADABLE
                  : err == ERR_TORN ? LOG_DAMAGE_SHORT
                                    : LOG_DAMAGE_BATCH);
    (void)segment_add_damage(r->fresh, &bad);
    segment_rewind(r->fresh, bad.end_position);
    r->low = bad.end_offset;
    return ERR_NONE;
}

static enum err rebuild_index(struct rebuild *r, struct why *why)
{
    uint64_t from = segment_bytes(r->fresh);
    struct scan scan;
    enum err err = ERR_NONE;

    log_scan_init(r->job->log, &scan, &r->file, from, r->bytes);
    while (!err && scan.position < MIN(r->bytes, from + REBUILD_SLICE_BYTES)) {
        err = rebuild_note(r, &scan, why);
    }
    r->job->verify->read_bytes += scan.read_bytes;
    scan_fini(&scan);
    return err;
}

/* Whether the .log is from before a compaction, and may have deleted keys. */
static bool rebuild_is_stale(const struct rebuild *r, bool ends_early)
{
    if (r->bytes == 0 || r->damage.count > 0) {
        return false;
    }
    return rebuild_has_changed(r)
               ? small_files_load_clean(r->fresh->disk, r->fresh->folder) >
                     r->fresh->base
               : ends_early && r->has_gaps;
}

static enum err rebuild_seal(struct rebuild *r, struct why *why)
{
    enum err err = segment_seal(r->fresh, why);
    bool ends_early = r->low < r->job->batches_end;

    if (rebuild_is_stale(r, ends_early)) {
        struct log_damage stale =
            segment_stale_range(r->fresh, r->job->end_offset,
                                rebuild_has_changed(r) ? r->bytes : 0);

        (void)damage_add(&r->damage, &stale);
    } else if (ends_early || rebuild_has_changed(r)) {
        rebuild_lacks(r, r->job->end_offset,
                      r->bytes == 0 ? LOG_DAMAGE_MISSING : LOG_DAMAGE_SHORT);
    }
    r->is_complete = true;
    err = err ? err : index_sync(&r->fresh->offsets, why);
    return err ? err : index_sync(&r->fresh->times, why);
}

static void rebuild_run(struct work *work)
{
    struct rebuild *r = container_of(work, struct rebuild, work);
    struct why *why = &r->job->what;

    if (r->fresh == NULL) {
        r->err = rebuild_open(r, why);
    } else if (r->copied < r->bytes) {
        r->err = rebuild_copy(r, why);
    } else if (segment_bytes(r->fresh) < r->bytes) {
        r->err = rebuild_index(r, why);
    } else {
        r->err = rebuild_seal(r, why);
    }
}

/* ---- on the owner loop ---- */

/* Keeps a foreign file that has the name of the .log. */
static enum err rebuild_set_aside(const struct rebuild *r, struct why *why)
{
    struct log *log = r->job->log;
    char from[NAMES_PATH_BYTES];
    char to[NAMES_PATH_BYTES];

    if (r->job->fault != VERIFY_REPLACED) {
        return ERR_NONE;
    }
    names_path(from, log->folder, r->fresh->base, NAMES_LOG);
    log_cut_path(log, r->fresh->base, to);
    return disk_rename(log->env->disk, from, to, why);
}

static enum err rebuild_rename(const struct rebuild *r, struct why *why)
{
    struct log *log = r->job->log;
    size_t count = ARRAY_COUNT(rebuild_suffixes) - !rebuild_has_new_log(r);
    enum err err = rebuild_set_aside(r, why);

    for (size_t i = 0; !err && i < count; i++) {
        char from[NAMES_PATH_BYTES];
        char to[NAMES_PATH_BYTES];

        rebuild_path(r, rebuild_suffixes[i], from);
        names_path(to, log->folder, r->fresh->base, rebuild_suffixes[i]);
        err = disk_rename(log->env->disk, from, to, why);
    }
    return err ? err : disk_sync_folder(log->env->disk, log->folder, why);
}

static void rebuild_publish(struct verify_job *job, struct segment *fresh)
{
    struct log *log = job->log;
    uint32_t at = 0;

    while (log->segments[at] != job->segment) {
        at++;
    }
    segment_aborts_copy(fresh, job->segment);
    fresh->created_ms = job->segment->created_ms;
    fresh->is_rebuilt = !job->verify->checks_files;
    atomic_store(&job->segment->is_retired, true);
    log_replace_segments(log, at, 1, &fresh, 1);
    log_segments_update(log);
}

/* An append or a read may have listed the deleted file as damage. */
static void rebuild_clear_damage(const struct rebuild *r)
{
    struct verify_job *job = r->job;
    struct log_damage known;

    if (r->damage.count == 0 &&
        log_damage_in(job->log, r->fresh->base, job->end_offset, &known) &&
        known.cause == LOG_DAMAGE_MISSING) {
        enum err err =
            log_damage_clear(job->log, r->fresh->base, job->end_offset, NULL);

        (void)err; /* the log retries */
    }
}

static void rebuild_tell(struct verify_job *job, const char *suffix,
                         const char *reason)
{
    char name[64];

    (void)snprintf(name, sizeof(name), "%020lld%s",
                   (long long)job->segment->base, suffix);
    if (!job->has_unwritten_index) {
        verify_note_rebuilt(job, name, reason);
    }
}

/* An append has listed the deleted segment as missing, and now it is back. */
static void rebuild_clear_missing(const struct rebuild *r, int64_t base)
{
    struct log *log = r->job->log;
    struct log_damage damage;

    if (r->damage.count == 0 && r->low == r->job->end_offset &&
        log_damage_in(log, base, r->low, &damage) && damage.base == base &&
        damage.position == 0 && damage.cause == LOG_DAMAGE_MISSING) {
        (void)!log_damage_clear(log, base, r->low, NULL); /* it is retried */
    }
}

/* Clears the unreadable ranges in which the rebuild has found good batches.
 * Those with wrong bytes get that cause, so they are not read again. */
static void rebuild_clear_readable(const struct rebuild *r, int64_t from)
{
    struct log *log = r->job->log;
    struct log_damage known;

    while (from < r->low && log_damage_in(log, from, r->low, &known)) {
        int64_t begin = MAX(known.from, from);
        int64_t end = MIN(known.to, r->low);
        struct log_damage bad;

        if (!damage_find(&r->damage, begin, end, &bad)) {
            bad.from = bad.to = end;
        }
        if (known.cause == LOG_DAMAGE_UNREADABLE && begin < bad.from) {
            (void)!log_damage_clear(log, begin, bad.from, NULL); /* retried */
        }
        from = MIN(bad.to, end);
    }
    for (uint32_t i = 0; i < r->damage.count; i++) {
        log_damage_reread(log, &r->damage.ranges[i]);
    }
}

/* The damage is stored first: the new files no longer show it. */
static enum err rebuild_install(struct rebuild *r)
{
    struct verify_job *job = r->job;
    const char *reason = job->fault == VERIFY_INDEX ? job->what.text
                         : job->fault == VERIFY_READABLE
                             ? "its .log is readable again"
                             : "its .log had changed";
    struct why *why = &job->verify->why;
    int64_t base = r->fresh->base;
    enum err err = ERR_NONE;

    if (r->damage.count > 0 && job->verify->only_reports) {
        return why_set(why, ERR_DAMAGED, "\"%s/%020lld.log\" has a bad batch",
                       job->log->folder, (long long)job->segment->base);
    }
    for (uint32_t i = 0; i < r->damage.count; i++) {
        log_damage_report(job->log, &r->damage.ranges[i], NULL);
    }
    if (r->damage.count > 0) {
        job->verify->lacks_count =
            MIN(r->damage.count, (uint32_t)ARRAY_COUNT(job->verify->lacks));
        memcpy(job->verify->lacks, r->damage.ranges,
               job->verify->lacks_count * sizeof(struct log_damage));
        err = log_damage_store(job->log, why);
    }
    (void)!segment_hold(job->segment, NULL);
    err = err ? err : rebuild_rename(r, why);
    if (err) {
        return err;
    }
    segment_settle(r->fresh);
    rebuild_publish(job, r->fresh);
    if (r->source != NULL && r->bytes > 0) {
        rebuild_clear_damage(r);
        rebuild_tell(job, NAMES_LOG,
                     "it was deleted or replaced, but was still open");
        rebuild_clear_missing(r, base);
    }
    if (job->fault == VERIFY_READABLE) {
        rebuild_clear_readable(r, base);
    }
    rebuild_tell(job, NAMES_INDEX, reason);
    rebuild_tell(job, NAMES_TIMES, reason);
    return ERR_NONE;
}

static void rebuild_done(struct work *work)
{
    struct rebuild *r = container_of(work, struct rebuild, work);
    struct verify_job *job = r->job;
    enum err err = r->err;

    if (atomic_load(&job->verify->stops) || !verify_is_listed(job) ||
        (!verify_is_current(job) && (err || r->waits > REBUILD_WAITS_MAX))) {
        err = ERR_BUSY;
    } else if (err) {
        job->verify->why = job->what;
    } else if (!r->is_complete) {
        env_work(job->log->env, work);
        return;
    } else if (!verify_is_current(job)) {
        r->waits++;
        env_timer_set(job->log->env, &r->timer, REBUILD_WAIT_MS);
        return;
    } else {
        err = rebuild_install(r);
    }
    if (err) {
        rebuild_remove_files(r);
    }
    segment_unref(r->fresh);
    file_close(r->file.file);
    lazy_handle_unref(r->source);
    damage_fini(&r->damage);
    mem_free(r);
    verify_end(job, err);
}

static void rebuild_fire(struct env_timer *timer)
{
    rebuild_done(&container_of(timer, struct rebuild, timer)->work);
}

/* An empty active segment only needs a new file. */
static enum err rebuild_empty(struct verify_job *job, struct why *why)
{
    struct log *log = job->log;
    struct segment *fresh = NULL;
    struct rebuild r = {.job = job, .fresh = job->segment};
    enum err err = rebuild_set_aside(&r, why);

    err = err ? err
              : segment_create(log->env->disk, log->folder, job->segment->base,
                               &fresh, why);
    if (!err) {
        fresh->created_ms = job->segment->created_ms;
        segment_unref(job->segment);
        log->segments[log->segment_count - 1] = fresh;
        log_publish(log);
        flush_renamed(&log->flush);
        rebuild_tell(job, NAMES_LOG, "it was deleted or replaced while empty");
    }
    return err;
}

/* The stored point must move to the new segment, although its offset stays. */
static enum err rebuild_roll(struct log *log, struct why *why)
{
    enum err err = log_roll(log, why);

    if (!err) {
        log->flush.stored.offset = -1;
    }
    return err;
}

void verify_rebuild(struct verify_job *job)
{
    struct log *log = job->log;
    struct segment *old = job->segment;
    struct why *why = &job->verify->why;
    struct rebuild *r;
    enum err err = disk_make_folder(log->env->disk, log->folder, why);

    if (!err && old->is_rebuilt) {
        old->is_rebuilt = false;
        err =
            why_set(why, ERR_DISK,
                    "segment %lld in \"%s\" is wrong again after its rebuild: "
                    "check the disk",
                    (long long)old->base, log->folder);
    }
    if (!err && old == log_active(log) && log->end_offset == old->base) {
        verify_end(job, rebuild_empty(job, why));
        return;
    }
    if (!err && old == log_active(log)) {
        job->end_offset = log->end_offset;
        err = rebuild_roll(log, why);
    } else if (!err && !job->is_closed) {
        err = ERR_BUSY; /* it has grown and rolled since the slice began */
    }
    if (err) {
        verify_end(job, err);
        return;
    }
    job->bytes = segment_bytes(old);
    r = MEM_NEW(struct rebuild);
    r->job = job;
    r->timer.fire = rebuild_fire;
    r->index_interval_bytes = log->config.index_interval_bytes;
    r->has_gaps = log->config.compact;
    r->source =
        job->fault >= VERIFY_REPLACED ? lazy_file_peek(&old->log) : NULL;
    if (r->source == NULL && job->fault == VERIFY_REPLACED) {
        job->fault = VERIFY_RESIZED; /* it was closed meanwhile */
    }
    r->work = (struct work){.run = rebuild_run,
                            .done = rebuild_done,
                            .key = job->work.key,
                            .client = job->work.client};
    env_work(log->env, &r->work);
}
