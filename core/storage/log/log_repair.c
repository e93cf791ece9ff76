/* log_repair.c - the target of a repair: decides which offsets are wanted, and
 * lets readers see the result.
 *
 * Happy path:
 * 1. If the range reaches into the active segment, the log rolls. The repair
 *    waits until the stored point has left the old segment and no compaction
 *    runs.
 * 2. Disk threads merge each piece into new segments (log_repair_run.h).
 * 3. The damage list is stored, with the damage that step 2 has found.
 * 4. The new segments replace the old ones (compact_swap.h) and are published.
 * 5. The repaired ranges leave the damage list. After a crash before that they
 *    are repaired again.
 *
 * Retention and compaction wait for a repair. A truncation or a close does not
 * wait: it cancels the repair, unless the swap has begun. A swap that fails
 * half way fails the log, and the next start completes it. */
#include "storage/log/log_repair.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "storage/log/log_rebuild.h"
#include "storage/log/log_repair_run.h"
#include "wire/marker.h"

enum {
    REPAIR_POLL_MS = 10,
    REPAIR_WAIT_MS = 30000,
    REPAIR_PAUSE_MS = 2,   /* between two slices */
    REPAIR_RETRY_MS = 200, /* of a swap */
};

enum repair_phase {
    REPAIR_WAITS, /* step 1 */
    REPAIR_LOADS,
    REPAIR_IDLES, /* until the caller goes on */
    REPAIR_SKIPS, /* a piece that is not used */
    REPAIR_MERGES,
    REPAIR_COMPLETES,
    REPAIR_SWAPS,
    REPAIR_ENDS,
};

struct log_repair_job {
    struct log_repair_hooks hooks;
    struct log *log;
    struct log_repair *repair; /* NULL: the caller has left */
    struct repair_run *run;    /* NULL while it waits */
    enum repair_phase phase;
    struct work work;
    struct env_fence fence;
    struct env_timer timer;
    int64_t wait_until_ms;
    int64_t closed_end; /* the offsets below it must be in closed segments */
    struct compact_level first; /* of the first piece with batches */
    bool has_first;
    bool is_from_start;   /* the pieces replace all that lies before them */
    bool is_installed;    /* readers see the new segments */
    bool done;            /* with the phase; the disk thread's */
    enum err err;         /* the disk thread's while it has the job */
    struct why why;       /* the same */
    pthread_mutex_t lock; /* held over a swap; guards is_cancelled */
    bool is_cancelled;
};

/* The address is the key of all these jobs: they take one disk thread at most.
 */
static const char log_repair_key;

/* ---- on a disk thread ---- */

static void log_repair_work(struct work *work)
{
    struct log_repair_job *job =
        container_of(work, struct log_repair_job, work);

    job->done = true;
    switch (job->phase) {
    case REPAIR_LOADS:
        job->err = log_repair_run_load(job->run, &job->why);
        break;
    case REPAIR_MERGES:
        job->err = log_repair_run_merge(job->run, &job->done, &job->why);
        break;
    case REPAIR_COMPLETES:
        job->err = log_repair_run_complete(job->run, &job->done, &job->why);
        break;
    case REPAIR_SWAPS:
        must(pthread_mutex_lock(&job->lock) == 0);
        job->err = job->is_cancelled ? ERR_NONE
                                     : log_repair_run_swap(job->run, &job->why);
        must(pthread_mutex_unlock(&job->lock) == 0);
        break;
    case REPAIR_ENDS:
        /* Closing a removed file takes long, so it happens here. */
        if (job->run != NULL) {
            log_repair_run_close(job->run, true);
            job->run = NULL;
        }
        break;
    case REPAIR_SKIPS:
        break;
    case REPAIR_WAITS:
    case REPAIR_IDLES:
    default:
        must_not_reach();
    }
}

/* ---- the result ---- */

static void log_repair_enter(struct log_repair_job *job, enum repair_phase next)
{
    job->phase = next;
    env_work(job->log->env, &job->work);
}

/* A start could not read the damaged batches, so it may not know their
 * producers. */
static void log_repair_note_producers(struct log_repair_job *job)
{
    if (job->log->producers != NULL && job->run->producers.count > 0 &&
        !job->run->txns.needs_replay) {
        log_merge_producers(job->log, &job->run->producers);
    }
}

static enum err log_repair_save_epochs(struct log *log, struct why *why)
{
    enum err err;

    if (!log->epochs_changed) {
        return ERR_NONE;
    }
    point_lock_files(&log->flush.point);
    err = log_save_epochs(log, why);
    point_unlock_files(&log->flush.point);
    return err;
}

/* Publishes the new segments, and takes their ranges off the damage list. */
static void log_repair_install(struct log_repair_job *job)
{
    const struct repair_run *run = job->run;
    struct log *log = job->log;

    if (!run->swapped || job->is_installed) {
        return;
    }
    job->is_installed = true;
    log_replace_segments(log, run->first, run->at - run->first, run->fresh,
                         run->fresh_count);
    for (uint32_t i = 0; i < run->covered_count; i++) {
        enum err err = log_damage_clear(log, run->covered[i].from,
                                        run->covered[i].to, NULL);

        (void)err; /* storing the list is retried */
    }
    point_lock_files(&log->flush.point);
    log_rebuild_complete_epochs(log);
    point_unlock_files(&log->flush.point);
    repair_txns_install(run);
}

/* No loop uses the replaced segments any more. */
static void log_repair_fenced(struct env_fence *fence)
{
    log_repair_enter(container_of(fence, struct log_repair_job, fence),
                     REPAIR_ENDS);
}

static void log_repair_swapped(struct log_repair_job *job)
{
    struct log *log = job->log;

    if (job->run->decided && !job->run->swapped) {
        if (file_err_passes(job->err) && log->state == LOG_OPEN) {
            env_timer_set(log->env, &job->timer, REPAIR_RETRY_MS);
            return;
        }
        if (job->err && !file_err_passes(job->err)) {
            log_fail(log, &job->why);
        }
    }
    log_repair_install(job);
    env_fence(log->env, &job->fence);
}

static struct log_repair_job *log_repair_of(struct log_repair_hooks *hooks)
{
    return container_of(hooks, struct log_repair_job, hooks);
}

static void log_repair_free(struct log_repair_hooks *hooks)
{
    struct log_repair_job *job = log_repair_of(hooks);

    if (job->run != NULL) { /* after a simulated crash */
        log_repair_run_close(job->run, false);
    }
    job->log->repair = NULL;
    (void)pthread_mutex_destroy(&job->lock);
    mem_free(job);
}

static void log_repair_ended(struct log_repair_job *job)
{
    struct log_repair *repair = job->repair;
    struct log *log = job->log;
    bool is_installed = job->is_installed;
    bool has_txns =
        log_ledger(log) != NULL && txn_ledger_is_used(log_ledger(log));
    enum err err = is_installed ? ERR_NONE : job->err;

    if (!is_installed && job->is_cancelled) {
        err = why_set(&job->why, ERR_CANCELLED, "the log was cut or closed");
    }
    if (repair != NULL) {
        repair->job = NULL;
        repair->why = job->why;
    }
    log_repair_free(&job->hooks);
    if (log->state != LOG_OPEN) {
        env_timer_set(log->env, &log->close_timer, 0);
    } else if (!log->broken) {
        log_drop_unreachable(log);
        log_compact_resume(log, is_installed);
        if (has_txns) {
            log_rebuild_aborts(log);
        }
    }
    if (repair != NULL) {
        repair->done(repair, err);
    }
}

/* ---- ending early ---- */

void log_repair_abandon(struct log_repair *repair)
{
    struct log_repair_job *job = repair->job;

    if (job == NULL) {
        return;
    }
    job->repair = NULL;
    repair->job = NULL;
    if (job->phase == REPAIR_IDLES) {
        log_repair_enter(job, REPAIR_ENDS);
    }
}

static void log_repair_cancel(struct log_repair_hooks *hooks)
{
    struct log_repair_job *job = log_repair_of(hooks);

    if (job->phase != REPAIR_SWAPS) {
        job->is_cancelled = true;
        if (job->phase == REPAIR_IDLES) {
            log_repair_abandon(job->repair);
        }
    }
}

static enum err log_repair_cut(struct log_repair_hooks *hooks, struct why *why)
{
    struct log_repair_job *job = log_repair_of(hooks);
    enum err err = ERR_NONE;

    if (job->phase != REPAIR_SWAPS) {
        log_repair_cancel(hooks);
        return ERR_NONE;
    }
    must(pthread_mutex_lock(&job->lock) == 0); /* a running swap ends first */
    job->is_cancelled = true;
    must(pthread_mutex_unlock(&job->lock) == 0);
    if (job->run->decided && !job->run->swapped) {
        err = log_repair_run_swap(job->run, why);
    }
    log_repair_install(job);
    return err;
}

/* ---- the steps ---- */

static void log_repair_done(struct work *work)
{
    struct log_repair_job *job =
        container_of(work, struct log_repair_job, work);
    struct log *log = job->log;

    job->is_cancelled |= log->broken;
    if (job->phase == REPAIR_ENDS) {
        log_repair_ended(job);
    } else if (job->phase == REPAIR_SWAPS) {
        log_repair_swapped(job);
    } else if (job->err || job->is_cancelled || job->repair == NULL) {
        log->txn.needs_markers = job->run->txns.needs_markers;
        log_repair_enter(job, REPAIR_ENDS);
    } else if (!job->done) {
        env_timer_set(log->env, &job->timer, REPAIR_PAUSE_MS);
    } else if (job->phase == REPAIR_COMPLETES) {
        job->repair->hidden = job->run->txns.hidden;
        log_repair_note_producers(job);
        job->err = log_damage_store(log, &job->why);
        log_repair_enter(job, job->err ? REPAIR_ENDS : REPAIR_SWAPS);
    } else if (job->phase == REPAIR_MERGES && job->run->accepts_loss) {
        log_repair_enter(job, REPAIR_COMPLETES);
    } else {
        job->phase = REPAIR_IDLES;
        job->repair->done(job->repair, ERR_NONE);
    }
}

/* Step 1. The stored point refers to its segment by position, so that segment
 * cannot be replaced. */
static void log_repair_wait(struct log_repair_job *job)
{
    struct log *log = job->log;

    if (job->is_cancelled || job->repair == NULL || log->broken) {
        job->is_cancelled = true;
        log_repair_enter(job, REPAIR_ENDS);
        return;
    }
    if (job->closed_end > log_active(log)->base &&
        log->end_offset > log_active(log)->base) {
        job->err = log_roll(log, &job->why);
    }
    if (!job->err && env_now_ms(log->env) > job->wait_until_ms) {
        job->err =
            why_set(&job->why, ERR_FULL, "cannot store the flushed point");
    }
    if (job->err) {
        log_repair_enter(job, REPAIR_ENDS);
    } else if (flush_store_from(&log->flush, job->closed_end) &&
               !log_compact_is_busy(log)) {
        job->hooks.holds_segments = true;
        job->run = log_repair_run_open(log);
        job->run->accepts_loss = job->repair->accepts_loss;
        log_repair_enter(job, REPAIR_LOADS);
    } else {
        log_flush(log);
        env_timer_set(log->env, &job->timer, REPAIR_POLL_MS);
    }
}

static void log_repair_fire(struct env_timer *timer)
{
    struct log_repair_job *job =
        container_of(timer, struct log_repair_job, timer);

    if (job->phase == REPAIR_WAITS) {
        log_repair_wait(job);
    } else {
        log_repair_enter(job, job->phase);
    }
}

enum err log_repair_begin(struct log_repair *repair)
{
    struct log *log = repair->log;
    struct log_repair_job *job;

    repair->job = NULL;
    if (log->state != LOG_OPEN || log->broken) {
        return ERR_CLOSED;
    }
    if (log->repair != NULL) {
        return ERR_BUSY;
    }
    repair->from = MAX(repair->from, log_local_start(log));
    repair->to = MIN(repair->to, log->end_offset);
    if (repair->from >= repair->to) {
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    repair->want_from = repair->accepts_loss ? repair->to : repair->from;
    repair->want_to = repair->to;
    repair->repaired_offsets = 0;
    repair->repaired_bytes = 0;
    repair->hidden = (struct log_repair_hidden){0};
    job = repair->job = MEM_NEW(struct log_repair_job);
    job->hooks = (struct log_repair_hooks){.stop = log_repair_cancel,
                                           .cut = log_repair_cut,
                                           .forget = log_repair_free};
    log->repair = &job->hooks;
    job->log = log;
    job->repair = repair;
    /* A crowded gap needs the next markers of its transactions. */
    job->closed_end =
        repair->accepts_loss || log->txn.needs_markers
            ? MAX(repair->to, MIN(log_markers_end(log), log->end_offset))
            : repair->to;
    log->txn.needs_markers = false;
    job->wait_until_ms = env_now_ms(log->env) + REPAIR_WAIT_MS;
    job->work = (struct work){.run = log_repair_work,
                              .done = log_repair_done,
                              .key = (uint64_t)(uintptr_t)&log_repair_key};
    job->fence.done = log_repair_fenced;
    job->timer.fire = log_repair_fire;
    must(pthread_mutex_init(&job->lock, NULL) == 0);
    env_timer_set(log->env, &job->timer, 0);
    return ERR_NONE;
}

/* ---- pieces ---- */

/* The first piece with batches tells how far the other copy is compacted, and
 * so which offsets are wanted. */
static void log_repair_widen(struct log_repair_job *job,
                             const struct log_piece *piece)
{
    struct log_repair *repair = job->repair;
    struct repair_run *run = job->run;
    struct compact_level own = run->own;
    int64_t start = MIN(log_local_start(job->log), piece->from);

    job->has_first = true;
    job->first =
        (struct compact_level){piece->compacted_end, piece->purged_end};
    run->source = job->first;
    own.purged_end = MIN(own.purged_end, run->end_offset);
    if (!repair->is_last_resort) {
        compact_widen(own, job->first, start, &repair->want_from,
                      &repair->want_to);
    }
    job->is_from_start = repair->want_from == start;
    run->is_widened =
        repair->want_from < piece->from || repair->want_to > repair->to;
}

/* Whether the other copy has dropped tombstones of this piece since the first
 * one, whose older values the new segments may hold. */
static bool log_repair_is_overtaken(const struct log_repair_job *job,
                                    const struct log_piece *piece)
{
    int64_t clean_end = job->first.clean_end;

    if (!job->is_from_start) {
        clean_end = MIN(clean_end, job->run->own.clean_end);
    }
    return !job->repair->is_last_resort &&
           piece->purged_end > job->first.purged_end &&
           MIN(piece->purged_end, piece->to) > MAX(piece->from, clean_end);
}

/* Whether a widened range can do without the offsets of this piece. */
static bool log_repair_can_skip(const struct log_repair_job *job,
                                const struct log_piece *piece)
{
    struct log_damage own;

    return piece->kind == LOG_PIECE_BELOW_START ||
           (log_damage_in(job->log, piece->from, piece->to, &own) &&
            own.from <= piece->from && own.to >= piece->to);
}

/* Whether the other copy may still have values whose tombstones this log has
 * missed. No wider range helps, because the log may end before them. */
static bool log_repair_is_premature(const struct log_repair_job *job,
                                    const struct log_piece *piece)
{
    struct log_damage own;

    return !job->repair->is_last_resort &&
           MAX(piece->compacted_end, piece->purged_end) <
               job->run->own.purged_end &&
           log_damage_in(job->log, piece->from, piece->to, &own) &&
           own.cause == LOG_DAMAGE_OUTDATED;
}

static enum err log_repair_check(struct log_repair_job *job,
                                 const struct log_piece *piece)
{
    bool has_batches = piece->kind == LOG_PIECE_BATCHES;

    if (piece->from != job->repair->want_from || piece->to <= piece->from ||
        (has_batches && piece->to > job->run->end_offset)) {
        return why_set(&job->why, ERR_CORRUPT,
                       "the piece of offsets %lld to %lld was not requested",
                       (long long)piece->from, (long long)piece->to - 1);
    }
    if (has_batches && job->has_first && log_repair_is_overtaken(job, piece)) {
        return why_set(&job->why, ERR_BUSY, "the copy was compacted meanwhile");
    }
    if (has_batches && log_repair_is_premature(job, piece)) {
        return why_set(&job->why, ERR_DAMAGED, "the copy is not compacted yet");
    }
    if (!has_batches && job->run->is_widened &&
        !log_repair_can_skip(job, piece)) {
        return why_set(&job->why, ERR_DAMAGED,
                       "the copy is compacted differently and lacks offsets "
                       "%lld to %lld",
                       (long long)piece->from, (long long)piece->to - 1);
    }
    return ERR_NONE;
}

/* Whether another epoch than the listed one may begin at offset. A copy of a
 * compacted log knows an epoch only from its first remaining batch on. So does
 * a log that has rebuilt its list while the batches before were damaged. */
static bool log_repair_may_lack_epoch(struct log *log, int64_t offset)
{
    struct log_damage own;
    int32_t epoch;
    int64_t end;

    log_epoch_end(log, log_local_epoch_of(log, offset), &epoch, &end);
    return log->config.compact || log_damage_in(log, end - 1, end, &own);
}

/* Gives whether the list has changed. */
static bool log_repair_learn_epoch(struct log *log, int32_t epoch,
                                   int64_t offset)
{
    struct log_damage own;
    bool is_damaged = log_damage_in(log, offset, offset + 1, &own);
    bool may_lack = log_repair_may_lack_epoch(log, offset);
    bool changed;

    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    changed = (is_damaged &&
               epochs_correct_first(&log->epochs, epoch, offset, own.to)) ||
              (may_lack && epochs_insert(&log->epochs, epoch, offset));
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    return changed;
}

/* Adds what the piece tells; the source has checked its batches' epochs. */
static enum err log_repair_learn_epochs(struct log_repair_job *job,
                                        const struct log_piece *piece)
{
    struct log *log = job->log;
    struct str rest = piece->batches;
    struct batch_header h;
    bool changed = false;

    while (!batch_header_parse(rest.ptr, rest.len, &h) &&
           h.base_offset < piece->to) {
        changed |= log_repair_learn_epoch(log, h.leader_epoch,
                                          MAX(h.base_offset, piece->from));
        rest = str_sub(rest.ptr + h.bytes, rest.len - (size_t)h.bytes);
    }
    log->epochs_changed |= changed;
    return log_repair_save_epochs(log, &job->why);
}

static void log_repair_merge(struct log_repair_job *job,
                             const struct log_piece *piece)
{
    struct log_repair *repair = job->repair;
    struct compact_level *source = &job->run->source;

    source->purged_end = MAX(source->purged_end, piece->purged_end);
    repair->repaired_offsets +=
        MAX(MIN(piece->to, repair->to) - MAX(piece->from, repair->from), 0);
    repair->repaired_bytes += piece->batches.len;
    repair->want_from = MIN(piece->to, repair->want_to);
    log_repair_run_feed(job->run, piece);
    job->err = log_repair_learn_epochs(job, piece);
    log_repair_enter(job, job->err ? REPAIR_SKIPS : REPAIR_MERGES);
}

/* Whether the piece is an accepted loss, for offsets that a comparison has
 * found on another copy. */
static bool log_repair_repeats_loss(const struct log_repair_job *job,
                                    const struct log_piece *piece)
{
    struct str rest = piece->batches;
    struct batch_header h;
    struct log_damage own;

    if (job->log->config.compact || piece->compacted_end > 0 ||
        !log_damage_in(job->log, piece->from, piece->from + 1, &own) ||
        own.cause != LOG_DAMAGE_OUTVOTED) {
        return false;
    }
    while (!batch_parse(rest.ptr, rest.len, &h) && batch_stands_for_loss(&h)) {
        rest = str_sub(rest.ptr + h.bytes, rest.len - (size_t)h.bytes);
    }
    return rest.len == 0;
}

enum err log_repair_feed(struct log_repair *repair,
                         const struct log_piece *piece)
{
    struct log_repair_job *job = repair->job;

    if (job == NULL) {
        return ERR_CANCELLED;
    }
    must(job->phase == REPAIR_IDLES && repair->want_from < repair->want_to);
    job->err = log_repair_check(job, piece);
    if (job->err || piece->kind != LOG_PIECE_BATCHES ||
        log_repair_repeats_loss(job, piece)) {
        repair->want_from = MIN(piece->to, repair->want_to);
        log_repair_enter(job, REPAIR_SKIPS);
        return ERR_NONE;
    }
    if (!job->has_first) {
        log_repair_widen(job, piece);
    }
    if (repair->want_from == piece->from) {
        log_repair_merge(job, piece);
    } else {
        log_repair_enter(job, REPAIR_SKIPS);
    }
    return ERR_NONE;
}

enum err log_repair_finish(struct log_repair *repair)
{
    struct log_repair_job *job = repair->job;

    if (job == NULL) {
        return ERR_CANCELLED;
    }
    must(job->phase == REPAIR_IDLES);
    if (repair->accepts_loss) {
        log_repair_merge(
            job, &(struct log_piece){.from = repair->from, .to = repair->to});
    } else if (job->run->covered_count == 0 ||
               (job->run->is_widened && repair->want_from < repair->want_to)) {
        repair->repaired_offsets = 0;
        repair->repaired_bytes = 0;
        log_repair_enter(job, REPAIR_ENDS);
    } else {
        log_repair_enter(job, REPAIR_COMPLETES);
    }
    return ERR_NONE;
}
