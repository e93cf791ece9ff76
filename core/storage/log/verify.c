/* verify.c - a slice, on the owner loop: its bounds, and what follows from its
 * findings. */
#include "storage/log/verify_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/segment_aborts.h"
#include <stdio.h>

/* The address is the client of all these jobs: a sync waits for one at most. */
static const char verify_client;

void verify_end(struct verify_job *job, enum err err)
{
    struct verify *verify = job->verify;
    struct log *log = job->log;

    verify->err = err;
    if (!err && verify->rebuilt > 0) {
        verify->why = job->rebuilt_names;
    }
    segment_unref(job->segment);
    mem_free(job->batches);
    mem_free(job);
    log_unpin(log);
    verify->done(verify);
}

void verify_note_rebuilt(struct verify_job *job, const char *name,
                         const char *reason)
{
    struct why *names = &job->rebuilt_names;
    size_t used = strlen(names->text);
    char partition[300];

    trace(TRACE_WARN, "partition \"%s\": rebuilt \"%s/%s\": %s",
          log_name(job->log, partition), job->log->folder, name, reason);
    job->verify->rebuilt++;
    (void)snprintf(names->text + used, sizeof(names->text) - used, "%s%s",
                   used == 0 ? "" : ", ", name);
}

static uint32_t verify_find_segment(const struct log *log, int64_t offset)
{
    uint32_t at = log->segment_count - 1;

    while (at > 0 && log->segments[at]->base > offset) {
        at--;
    }
    return at;
}

bool verify_is_listed(const struct verify_job *job)
{
    const struct log *log = job->log;

    return log->state == LOG_OPEN && !log->broken &&
           log->segments[verify_find_segment(log, job->segment->base)] ==
               job->segment;
}

bool verify_is_current(const struct verify_job *job)
{
    return verify_is_listed(job) && !log_compact_is_busy(job->log) &&
           job->log->repair == NULL;
}

static void verify_take_segment(struct verify_job *job, uint32_t at)
{
    struct log *log = job->log;
    struct segment *segment = log->segments[at];
    struct view_mark flushed = log->flush.flushed;

    segment_ref(segment);
    job->segment = segment;
    job->is_closed = segment != log_active(log);
    job->bytes = segment_bytes(segment);
    job->verify->segment_end = job->end_offset = log_segment_end(log, at);
    if (job->is_closed &&
        !log_damage_in(log, segment->base, job->end_offset, NULL)) {
        job->batches_end = segment->end_offset;
    }
    job->limit = segment->base < flushed.base    ? job->bytes
                 : segment->base == flushed.base ? flushed.position
                                                 : 0;
    job->limit = MIN(job->limit, job->bytes);
    job->high = MIN(job->end_offset, flushed.offset);
    job->entries[INDEX_OFFSETS] = atomic_load(&segment->offsets.on_disk);
    job->entries[INDEX_TIMES] = atomic_load(&segment->times.on_disk);
}

/* Whether the segment lacks batches that no rebuild can bring back. */
static bool verify_has_lost(const struct verify_job *job)
{
    return job->damage.end_offset > 0 || job->fault == VERIFY_RESIZED ||
           (job->fault > VERIFY_RESIZED &&
            !lazy_file_is_open(&job->segment->log));
}

static enum err verify_refuse(struct verify_job *job)
{
    static const char *const texts[] = {[VERIFY_RESIZED] = "has lost its end",
                                        [VERIFY_REPLACED] = "was replaced",
                                        [VERIFY_MISSING] = "is missing"};

    return why_set(&job->verify->why, ERR_DAMAGED, "\"%s/%020lld.log\" %s%s",
                   job->log->folder, (long long)job->segment->base,
                   job->fault ? texts[job->fault] : "has a bad batch: ",
                   job->fault ? "" : job->what.text);
}

static void verify_report_damage(struct verify_job *job)
{
    struct log_damage range = segment_damage_range(job->segment, &job->damage);

    range.cause = job->cause;
    (void)segment_add_damage(job->segment, &job->damage);
    (void)log_damage_found(job->log, job->segment, &range, job->what.text);
}

/* The log rebuilds the file in the background. The slice is repeated, and is
 * busy until that is done. */
static void verify_rebuild_aborts(struct verify_job *job)
{
    struct verify *verify = job->verify;
    bool is_known = segment_aborts_summary(job->segment).is_damaged;

    segment_aborts_report(job->segment);
    log_rebuild_aborts(job->log);
    verify->begin = verify->damaged = verify->next = verify->from;
    if (!is_known) {
        verify->rebuilt++;
        (void)why_set(&job->rebuilt_names, ERR_NONE, "%020lld" TXN_INDEX_SUFFIX,
                      (long long)job->segment->base);
    }
    verify_end(job, is_known ? ERR_BUSY : ERR_NONE);
}

static void verify_done(struct work *work)
{
    struct verify_job *job = container_of(work, struct verify_job, work);
    struct verify *verify = job->verify;
    bool has_finding = job->fault || job->has_bad_aborts ||
                       job->damage.end_offset > 0 || job->has_bad_state;

    if (job->log->state != LOG_OPEN || job->log->broken) {
        verify_end(job, why_set(&verify->why, ERR_CLOSED, "the log is closed"));
    } else if (job->segment != NULL &&
               (has_finding || verify->err ? !verify_is_current(job)
                                           : !verify_is_listed(job))) {
        verify_end(job, ERR_BUSY);
    } else if (verify->err || job->segment == NULL) {
        verify_end(job, verify->err);
    } else if (verify->only_reports && verify_has_lost(job)) {
        verify_end(job, verify_refuse(job));
    } else if (job->fault) {
        verify->begin = verify->damaged = verify->next = verify->from;
        verify_rebuild(job);
    } else if (job->has_bad_aborts) {
        verify_rebuild_aborts(job);
    } else {
        if (job->damage.end_offset > 0) {
            verify_report_damage(job);
        }
        if (job->has_bad_state) {
            verify_replace_state(job, job->segment->base);
        }
        job->segment->is_rebuilt = false;
        verify_end(job, ERR_NONE);
    }
}

/* On a disk thread. */
static void verify_run(struct work *work)
{
    struct verify_job *job = container_of(work, struct verify_job, work);
    struct verify *verify = job->verify;
    struct file *file = NULL;

    if (job->segment == NULL) {
        return;
    }
    if (job->skips_batches) {
        verify->err = verify_open_log(job, &file);
        if (file != NULL && job->unreadable.end_offset > 0) {
            verify_retry_read(job, file);
        }
        file_close(file);
        return;
    }
    verify->err = verify_batches(job);
    if (!verify->err && !job->fault && job->damage.end_offset == 0) {
        verify->err = verify_indexes(job);
    }
    if (verify->begin <= MAX(job->segment->base, log_local_start(job->log))) {
        job->has_bad_state =
            !verify_state_is_sound(job->log, job->segment->base);
        verify->err = verify->err ? verify->err : verify_aborts(job);
    }
}

static void verify_submit(struct verify_job *job)
{
    job->work.run = verify_run;
    job->work.done = verify_done;
    env_work(job->log->env, &job->work);
}

/* The active segment is checked with the small files: it may have no flushed
 * batch yet, and appends must not go to a file without a name. */
static void verify_files_checked(struct verify_job *job, enum err err)
{
    if (err) {
        verify_end(job, err);
        return;
    }
    verify_take_segment(job, job->log->segment_count - 1);
    job->skips_batches = true;
    verify_submit(job);
}

/* Whether the range is a deleted segment that the log still holds open. */
static bool verify_can_restore(struct log *log, const struct log_damage *known)
{
    const struct segment *segment =
        log->segments[verify_find_segment(log, known->from)];

    return known->cause == LOG_DAMAGE_MISSING && log->repair == NULL &&
           !log_compact_is_busy(log) && segment->held[0] != NULL;
}

/* A read error may pass, so each verification tries such a range again. */
static void verify_note_unreadable(struct verify_job *job,
                                   const struct log_damage *known)
{
    struct segment_damage bytes;

    if (known->cause == LOG_DAMAGE_UNREADABLE && !job->segment->is_rebuilt &&
        !job->log->damage.has_skipped_sectors &&
        segment_damage_at(job->segment, 0, &bytes)) {
        while (bytes.end_offset <= job->verify->begin &&
               segment_damage_at(job->segment, bytes.end_position, &bytes)) {
        }
        job->unreadable = bytes;
    }
}

/* Chooses the segment to read, or gives the result at once. */
static void verify_choose(struct verify_job *job)
{
    struct verify *verify = job->verify;
    struct log *log = job->log;
    int64_t from = MAX(verify->from, log_local_start(log));
    struct log_damage known = {.from = verify->to};
    bool has_damage = log_damage_in(log, from, verify->to, &known);

    if (from >= MIN(verify->to, log->end_offset)) {
        from = MAX(verify->to, verify->from);
    }
    verify->begin = verify->damaged = verify->next = from;
    if (from >= verify->to) {
        return;
    }
    if (has_damage && verify_can_restore(log, &known)) {
        known.from = verify->to;
    }
    if (has_damage && known.from <= from) {
        verify_take_segment(job, verify_find_segment(log, from));
        job->skips_batches = true; /* the file may still be restored */
        verify_note_unreadable(job, &known);
        verify->next = MIN(MIN(known.to, verify->to), job->end_offset);
    } else if (from >= log->flush.flushed.offset) {
        verify->err = ERR_BUSY;
    } else {
        verify_take_segment(job, verify_find_segment(log, from));
        job->to = MIN(job->high, known.from);
    }
}

void verify_slice(struct verify *verify)
{
    struct verify_job *job = MEM_NEW(struct verify_job);
    struct log *log = verify->log;

    verify->begin = verify->damaged = verify->next = verify->from;
    verify->segment_end = 0;
    verify->read_bytes = 0;
    verify->rebuilt = 0;
    verify->lacks_count = 0;
    verify->err = ERR_NONE;
    job->verify = verify;
    job->log = log;
    job->cuts = point_cuts(&log->flush.point);
    job->work.key = job->work.client = (uint64_t)(uintptr_t)&verify_client;
    log_pin(log);
    if (log->state != LOG_OPEN || log->broken) {
        verify_submit(job);
        return;
    }
    if (verify->flushes &&
        log->flush.flushed.offset < MIN(verify->to, log->end_offset)) {
        log_flush(log);
    }
    if (verify->checks_files) {
        verify_files(job, verify_files_checked);
        return;
    }
    verify_choose(job);
    verify_submit(job);
}

void verify_report_outvoted(struct log *log, int64_t from, int64_t to)
{
    const struct view_list *list = view_list(&log->view);
    struct log_damage damage = {
        .from = from, .to = to, .cause = LOG_DAMAGE_OUTVOTED};

    if (list != NULL) {
        damage.base = list->segments[view_list_floor(list, from)]->base;
        log_damage_report(log, &damage, NULL);
    }
}
