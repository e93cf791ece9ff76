/* log_compact.c - starts compactions, and lets readers see their results.
 *
 * Happy path:
 * 1. log_compact() starts a run if the log is due (compact_core.h). While
 *    another log has a run, it waits for its turn (compact_turn.h).
 * 2. Jobs on disk threads do the work (compact_run.h), a slice each.
 * 3. When a new segment has replaced old ones on the disk, the owner loop
 *    publishes it. Readers of the old segments are not disturbed: the old files
 *    stay open until the last reader is done.
 * 4. The last job stores the offset up to which the log is clean, and frees the
 *    run.
 *
 * Retention deletes no segments during a run, but after it. A truncation does
 * not wait: it makes the run void.
 *
 * Failure modes:
 * - No disk space, no descriptors: the run ends, a later call starts another.
 * - Damage: its keys are unknown, so the log is not compacted until it is
 *   repaired. Records that cannot be unpacked stop it until the next start.
 * - A swap fails half way: the log fails, as after a failed write; the next
 *   start completes the swap. */
#include "storage/log/compact_run.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/log/compact_turn.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"

enum {
    COMPACT_LOOK_MS = 1000,   /* at least, until a log looks again */
    COMPACT_AGAIN_MS = 60000, /* after a run that did not succeed */
    COMPACT_RETRY_MS = 200,   /* of a swap */
    COMPACT_PAUSE_MS = 5,     /* after each slice, which takes about as long */
};

enum compact_phase {
    COMPACT_IDLE,
    COMPACT_MAPS,
    COMPACT_COPIES,
    COMPACT_SWAPS,
    COMPACT_ENDS,
    COMPACT_DECLINES, /* the log closes, but the mail of its turn is due */
};

/* Made at the first look, since most logs are never compacted. */
struct log_compaction {
    struct log *log;
    enum compact_phase phase;
    struct compact_run *run; /* NULL: idle */
    struct compact_turn turn;
    struct work work;
    struct env_fence fence;
    struct env_timer timer; /* idle: to look again; else to go on */
    int64_t clean_end;      /* -1: unknown */
    int64_t reach;          /* see log_compact_reach() */
    int64_t look_wall_ms;   /* of the last log_compact() ... */
    int64_t look_now_ms;
    pthread_mutex_t lock; /* held over a swap; guards is_void */
    bool is_void;         /* the log was cut: nothing is swapped any more */
    bool is_blocked;      /* until the next start */
    bool was_told;        /* that it lacks something */
    bool waits;           /* for the timer, to go on with the phase */
    bool done;            /* with the phase; the job's */
    bool succeeded;       /* the run came to its end */
    enum err err;
    struct why why;
};

/* The address is the key of all these jobs: they take one disk thread at most.
 */
static const char compact_key;

static void log_compact_look(struct log_compaction *c, bool has_turn);

static void log_compact_lock(struct log_compaction *c)
{
    must(pthread_mutex_lock(&c->lock) == 0);
}

static void log_compact_unlock(struct log_compaction *c)
{
    must(pthread_mutex_unlock(&c->lock) == 0);
}

bool log_compact_is_busy(const struct log *log)
{
    return log->compaction != NULL && log->compaction->phase != COMPACT_IDLE;
}

/* Whether the run is to end early. */
static bool log_compact_stops(const struct log_compaction *c)
{
    const struct log *log = c->log;

    return c->is_void || log->state != LOG_OPEN || log->broken ||
           log->repair != NULL;
}

/* ---- on a disk thread ---- */

static void log_compact_swap(struct log_compaction *c)
{
    log_compact_lock(c);
    if (!c->run->decided && log_is_damaged(c->log)) {
        c->err = ERR_DAMAGED;
    } else if (!c->is_void) {
        c->err = compact_run_swap(c->run, &c->why);
    }
    log_compact_unlock(c);
}

static void log_compact_end(struct log_compaction *c)
{
    const struct log *log = c->log;

    log_compact_lock(c);
    if (c->succeeded && !c->is_void) {
        c->err = small_files_save_clean(log->env->disk, log->folder,
                                        c->clean_end, &c->why);
    }
    log_compact_unlock(c);
    compact_run_close(c->run, true);
    c->run = NULL;
}

static void log_compact_run(struct work *work)
{
    struct log_compaction *c = container_of(work, struct log_compaction, work);

    c->done = true;
    c->err = ERR_NONE;
    switch (c->phase) {
    case COMPACT_MAPS:
        c->err = compact_run_map(c->run, &c->done, &c->why);
        break;
    case COMPACT_COPIES:
        c->err = compact_run_copy(c->run, &c->done, &c->why);
        break;
    case COMPACT_SWAPS:
        log_compact_swap(c);
        break;
    case COMPACT_ENDS:
        log_compact_end(c);
        break;
    case COMPACT_IDLE:
    case COMPACT_DECLINES:
    default:
        must_not_reach();
    }
}

/* ---- on the owner loop ---- */

static void log_compact_enter(struct log_compaction *c, enum compact_phase next)
{
    c->phase = next;
    env_work(c->log->env, &c->work);
}

/* The phase goes on after that time. */
static void log_compact_pause(struct log_compaction *c, int64_t delay_ms)
{
    c->waits = true;
    env_timer_set(c->log->env, &c->timer, delay_ms);
}

/* The new segment is shown instead of those that it replaces. */
static void log_compact_install(struct log_compaction *c)
{
    struct compact_run *run = c->run;
    struct log *log = c->log;
    uint32_t at = 0;

    if (!run->swapped || run->fresh == NULL) {
        return;
    }
    while (log->segments[at] != run->segments[run->first]) {
        at++;
        must(at + run->group < log->segment_count);
    }
    run->fresh->created_ms = run->segments[run->first]->created_ms;
    log_replace_segments(log, at, run->group, &run->fresh, 1);
    segment_unref(run->fresh);
    run->fresh = NULL;
}

/* The run ends because of err, which may pass. */
static void log_compact_tell(struct log_compaction *c)
{
    char name[300];

    if (file_err_passes(c->err)) {
        if (!c->was_told) {
            trace(TRACE_WARN, "partition \"%s\" is compacted later: %s",
                  log_name(c->log, name), c->why.text);
        }
        c->was_told = true;
        return;
    }
    if (log_is_damaged(c->log)) {
        return; /* it was reported, and its repair ends the wait */
    }
    c->is_blocked = true;
    trace(
        TRACE_ERROR,
        "partition \"%s\" is not compacted until the broker starts again: %s; "
        "tidemark log check %s tells more",
        log_name(c->log, name), c->why.text, c->log->folder);
}

/* Goes on with the next group, or ends the run. */
static void log_compact_step(struct log_compaction *c)
{
    bool goes_on = !c->err && !log_compact_stops(c);

    if (goes_on && compact_run_next(c->run)) {
        log_compact_enter(c, COMPACT_COPIES);
        return;
    }
    c->succeeded = goes_on;
    if (goes_on) {
        c->clean_end = c->run->rules.mapped_end;
        c->was_told = false;
    }
    log_compact_enter(c, COMPACT_ENDS);
}

/* No loop uses the replaced segments any more. */
static void log_compact_fenced(struct env_fence *fence)
{
    log_compact_step(container_of(fence, struct log_compaction, fence));
}

static void log_compact_swapped(struct log_compaction *c)
{
    if (c->err && !c->is_void && c->run->decided) {
        if (file_err_passes(c->err) && c->log->state == LOG_OPEN) {
            log_compact_pause(c, COMPACT_RETRY_MS);
            return;
        }
        if (!file_err_passes(c->err)) {
            log_fail(c->log, &c->why);
        }
    } else if (c->err) {
        log_compact_tell(c);
    }
    log_compact_install(c);
    env_fence(c->log->env, &c->fence);
}

/* The run is over, and freed. */
static void log_compact_ended(struct log_compaction *c)
{
    struct log *log = c->log;

    c->phase = COMPACT_IDLE;
    compact_turn_pass(&c->turn);
    log->listed.clean_end = c->clean_end;
    log->listed.is_stale = true;
    if (c->err) {
        log_compact_tell(
            c); /* how far it came is not known at the next start */
    }
    if (log->state != LOG_OPEN) {
        log_close_step(log);
        return;
    }
    log_drop_unreachable(log);
    log_segments_update(log);
    if (c->succeeded) {
        /* There may have been too many keys for one run. */
        log_compact_look(c, false);
    } else {
        log_rebuild_aborts(log); /* the run may have found a damaged index */
        env_timer_set(log->env, &c->timer, COMPACT_AGAIN_MS);
    }
}

static void log_compact_done(struct work *work)
{
    struct log_compaction *c = container_of(work, struct log_compaction, work);
    bool stops = log_compact_stops(c);

    if (c->phase == COMPACT_ENDS) {
        log_compact_ended(c);
    } else if (c->phase == COMPACT_SWAPS) {
        log_compact_swapped(c);
    } else if (c->err || stops) {
        if (c->err && !stops) {
            log_compact_tell(c);
        }
        c->succeeded = false;
        log_compact_enter(c, COMPACT_ENDS);
    } else if (!c->done) {
        log_compact_pause(c, COMPACT_PAUSE_MS);
    } else if (c->phase == COMPACT_MAPS) {
        log_compact_enter(c, COMPACT_COPIES);
    } else if (c->run->fresh != NULL) {
        log_compact_enter(c, COMPACT_SWAPS);
    } else {
        log_compact_step(c);
    }
}

static void log_compact_fire(struct env_timer *timer)
{
    struct log_compaction *c =
        container_of(timer, struct log_compaction, timer);

    if (c->phase == COMPACT_IDLE) {
        log_compact_look(c, false);
    } else {
        c->waits = false;
        log_compact_enter(c, c->phase);
    }
}

/* ---- when it is due ---- */

/* Segments as compact_core.h sees them; gives how many are there, none of which
 * is the active one. */
static uint32_t log_compact_sizes(struct log *log, int64_t wall_ms,
                                  struct compact_segment *sizes)
{
    int64_t before_ms = -1;

    for (uint32_t i = 0; i + 1 < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        int64_t time = log_segment_time(log, segment, wall_ms);

        sizes[i] = (struct compact_segment){
            .base = segment->base,
            .end_offset = log->segments[i + 1]->base,
            .bytes = segment_bytes(segment),
            .index_bytes = MAX((uint64_t)index_count(&segment->offsets) *
                                   index_entry_bytes(INDEX_OFFSETS),
                               (uint64_t)index_count(&segment->times) *
                                   index_entry_bytes(INDEX_TIMES)),
            .first_timestamp = segment->first_timestamp,
            .max_timestamp = time};
        if (sizes[i].first_timestamp < 0) {
            /* It is not read for that: it is not older than the one before. */
            sizes[i].first_timestamp = before_ms < 0 ? time : before_ms;
        }
        before_ms = time;
    }
    return log->segment_count - 1;
}

/* Begins a run if it is due, or looks again when it may be. */
static void log_compact_look(struct log_compaction *c, bool has_turn)
{
    struct log *log = c->log;
    const struct log_config *config = &log->config;
    int64_t wall_ms = c->look_wall_ms + env_now_ms(log->env) - c->look_now_ms;
    /* The stored point and readers refer to segments by position: these stay.
     */
    struct compact_limits limits = {
        .clean_end = MAX(c->clean_end, 0),
        .safe_end =
            MIN(MIN(log->flush.stored.base, view_visible(&log->view).base),
                log_stable_end(log)),
        .lag_ms_min = config->compaction_lag_ms_min,
        .lag_ms_max = config->compaction_lag_ms_max,
        .dirty_millionths_min = config->dirty_millionths_min};
    struct compact_segment *sizes;
    struct compact_choice choice;
    uint32_t count;

    env_timer_stop(log->env, &c->timer);
    if (!config->compact || log->state != LOG_OPEN || c->is_blocked ||
        log->repair != NULL || log_is_damaged(log)) {
        (void)compact_turn_leave(&c->turn);
        return;
    }
    if (log->compact_limit != NULL) {
        int64_t limit = log->compact_limit(log->compact_limit_arg);

        limits.safe_end = MIN(limits.safe_end, limit);
    }
    sizes = mem_alloc(log->segment_count * sizeof(sizes[0]));
    count = log_compact_sizes(log, wall_ms, sizes);
    if (!compact_is_due(sizes, count, &limits, wall_ms, &choice)) {
        (void)compact_turn_leave(&c->turn);
        if (choice.due_ms < INT64_MAX) {
            env_timer_set(log->env, &c->timer,
                          MAX(choice.due_ms, COMPACT_LOOK_MS));
        }
    } else if (has_turn || compact_turn_take(&c->turn)) {
        while (sizes[count - 1].end_offset > choice.end) {
            count--;
        }
        c->run = compact_run_open(log, count, sizes, choice.from, wall_ms);
        c->reach = MAX(c->reach, choice.end);
        c->is_void = false;
        log_compact_enter(c, COMPACT_MAPS);
    }
    mem_free(sizes);
}

/* The log has waited, and may not be due any more. */
static void log_compact_called(struct mail *mail)
{
    struct log_compaction *c =
        container_of(mail, struct log_compaction, turn.mail);

    if (c->phase == COMPACT_DECLINES) {
        c->phase = COMPACT_IDLE;
        compact_turn_pass(&c->turn);
        log_close_step(c->log);
        return;
    }
    log_compact_look(c, true);
    if (c->phase == COMPACT_IDLE) {
        compact_turn_pass(&c->turn);
    }
}

static struct log_compaction *log_compaction_open(struct log *log)
{
    struct log_compaction *c = MEM_NEW(struct log_compaction);

    c->log = log;
    c->clean_end = small_files_load_clean(log->env->disk, log->folder);
    if (c->clean_end > log->end_offset) {
        c->clean_end = -1; /* it is of another log */
    }
    if (log->listed.clean_end >= 0) { /* the file has no checksum */
        c->clean_end = MIN(c->clean_end, log->listed.clean_end);
    }
    c->turn.env = log->env;
    c->turn.mail.deliver = log_compact_called;
    c->work.run = log_compact_run;
    c->work.done = log_compact_done;
    c->work.key = (uint64_t)(uintptr_t)&compact_key;
    c->fence.done = log_compact_fenced;
    c->timer.fire = log_compact_fire;
    must(pthread_mutex_init(&c->lock, NULL) == 0);
    return c;
}

void log_compact(struct log *log, int64_t retention_wall_ms)
{
    struct log_compaction *c = log->compaction;

    if (!log->config.compact || log->state != LOG_OPEN || log->broken) {
        return;
    }
    if (c == NULL) {
        c = log->compaction = log_compaction_open(log);
    }
    c->look_wall_ms = retention_wall_ms;
    c->look_now_ms = env_now_ms(log->env);
    if (c->phase == COMPACT_IDLE) {
        log_compact_look(c, false);
    }
}

void log_limit_compaction(struct log *log, int64_t (*limit)(void *arg),
                          void *arg)
{
    log->compact_limit = limit;
    log->compact_limit_arg = arg;
}

int64_t log_compact_reach(const struct log *log)
{
    return log->compaction == NULL ? 0 : log->compaction->reach;
}

void log_allow_purging(struct log *log, bool is_allowed)
{
    log->keeps_expired = !is_allowed;
}

void log_compact_resume(struct log *log, bool is_changed)
{
    struct log_compaction *c = log->compaction;

    if (c == NULL || c->phase != COMPACT_IDLE) {
        return;
    }
    if (is_changed) {
        c->is_blocked = false;
        c->clean_end = MIN(c->clean_end,
                           small_files_load_clean(log->env->disk, log->folder));
    }
    env_timer_set(log->env, &c->timer, COMPACT_LOOK_MS);
}

/* ---- truncation and closing ---- */

enum err log_compact_void(struct log *log, struct why *why)
{
    struct log_compaction *c = log->compaction;
    struct disk *disk = log->env->disk;
    char path[NAMES_PATH_BYTES];
    enum err err = ERR_NONE;

    if (log_compact_is_busy(log)) {
        log_compact_lock(c); /* a swap that has begun comes to its end */
        c->is_void = true;
        log_compact_unlock(c);
        if (c->phase == COMPACT_SWAPS && c->run->decided && !c->run->swapped) {
            err = compact_run_swap(c->run, why);
        }
        if (!err && c->phase == COMPACT_SWAPS) {
            log_compact_install(c);
        }
    }
    names_join(path, log->folder, NAMES_CLEAN);
    if (!err && disk_exists(disk, path)) {
        /* New records will have offsets that the file calls clean. */
        err = disk_remove(disk, path, why);
        err = err || log->defers_syncs
                  ? err
                  : disk_sync_folder(disk, log->folder, why);
    }
    log->listed.clean_end = -1;
    if (c != NULL) {
        c->clean_end = -1;
        c->reach = 0;
    }
    return err;
}

void log_compact_stop(struct log *log)
{
    struct log_compaction *c = log->compaction;

    if (c != NULL) {
        env_timer_stop(log->env, &c->timer);
        if (c->waits) {
            c->waits = false;
            log_compact_enter(c, COMPACT_ENDS);
        } else if (c->phase == COMPACT_IDLE && !compact_turn_leave(&c->turn)) {
            c->phase = COMPACT_DECLINES;
        }
    }
}

void log_compact_free(struct log *log)
{
    struct log_compaction *c = log->compaction;

    if (c == NULL) {
        return;
    }
    if (c->run != NULL) { /* after a simulated crash */
        compact_run_close(c->run, false);
    }
    compact_turn_abandon(&c->turn);
    (void)pthread_mutex_destroy(&c->lock);
    mem_free(c);
    log->compaction = NULL;
}
