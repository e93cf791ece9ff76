/* log_change.c - the steps of each kind of change, in the order of log_cut.c.
 *
 * A step hands its work to the log's flush, and the next one runs when that is
 * idle. The steps before the cut only work ahead: log_truncate() still checks
 * everything, and blocks for any sync that is missing. A damaged log takes that
 * path, and so does a restart below the log's end.
 *
 * Invariants:
 * 1. From the lowered point until the cut is on disk, no other point is noted
 *    or stored.
 * 2. Nothing is appended before the cut is on disk. Otherwise a power cut could
 *    leave new batches in front of old ones. */
#include "storage/log/log_change.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"
#include "storage/log/log_load.h"

struct log_change;

/* False: the step runs again at the next event. */
typedef bool (*log_change_step)(struct log_change *change);

struct log_change {
    struct log_change_hooks hooks;
    struct log *log;
    struct log_change_order order;
    const log_change_step *step; /* the next one; points to NULL at the end */
    struct env_task task;
    struct log_load load;
    struct view_mark mark; /* the point during the cut */
    int64_t listed_end;    /* of the list that is being synced; -1: none is */
    enum err err;
    bool is_running;
    bool is_prepared; /* the mark is known, so the steps work ahead */
    bool has_state;   /* of the producers, as of the mark */
    bool has_start;   /* the new one may be on disk */
    bool is_cut;
};

static const log_change_step change_no_steps[] = {NULL};

/* Returns the running change, or NULL. */
static struct log_change *change_of(const struct log *log)
{
    return log->change == NULL
               ? NULL
               : container_of(log->change, struct log_change, hooks);
}

static void change_wake(struct log *log)
{
    struct log_change *change = change_of(log);

    if (!change->is_running) {
        env_soon(log->env, &change->task);
    }
}

static void change_forget(struct log *log)
{
    struct log_change *change = change_of(log);

    segment_unref(change->load.segment);
    mem_free(change);
}

static void change_loaded(struct log_load *load)
{
    change_wake(load->log);
}

static void change_load_range(struct log_change *change, int64_t from,
                              int64_t to)
{
    change->load = (struct log_load){
        .log = change->log, .from = from, .to = to, .done = change_loaded};
    log_load_start(&change->load);
}

/* Leaves out the remaining steps. */
static void change_stop(struct log_change *change, enum err err)
{
    change->step = change_no_steps;
    change->err = err;
    change->load.stops = true;
    flush_end_steps(&change->log->flush);
    change_wake(change->log);
}

/* ---- the steps ---- */

static bool change_load_tail(struct log_change *change)
{
    change_load_range(change, change->order.offset, change->log->end_offset);
    return true;
}

static bool change_load_mark(struct log_change *change)
{
    change_load_range(change, change->order.offset, change->order.offset);
    return true;
}

static bool change_sync(struct log_change *change)
{
    log_flush_epochs(change->log);
    flush_direct(&change->log->flush);
    return true;
}

/* The point takes over the high watermark from the write-ahead log. */
static bool change_store_visible(struct log_change *change)
{
    if (wal_holds(&change->log->flush.wal.member)) {
        flush_point_now(&change->log->flush);
    }
    return true;
}

static bool change_leave_wal(struct log_change *change)
{
    return flush_leave_wal(&change->log->flush, false);
}

/* Recovery would take damage above a lowered point for a torn tail, and a
 * repair or a compaction needs the point above its segments. */
static bool change_may_lower(const struct log_change *change)
{
    struct log *log = change->log;

    return !log_is_damaged(log) && log->repair == NULL &&
           (change->mark.base == log_active(log)->base ||
            !log_compact_is_busy(log));
}

/* The producers' state as of the mark spares the cut a replay of the segment.
 */
static bool change_lower_to_cut(struct log_change *change)
{
    struct log *log = change->log;
    struct point_file *state = NULL;
    uint32_t at;

    change->is_prepared =
        change->order.offset >= log_local_start(log) &&
        change->order.offset < log->end_offset &&
        !log_cut_mark(log, change->order.offset, &at, &change->mark, NULL) &&
        change->mark.offset >= log_local_start(log) &&
        change_may_lower(change);
    if (!change->is_prepared) {
        return true;
    }
    if (change->mark.offset >= log_visible_end(log) && !log->replayed_damage &&
        log_remembers_producers(log, change->mark.offset)) {
        state = log_state_file(log, NAMES_STATE, change->mark.offset, true);
    }
    change->has_state = state != NULL;
    flush_lower_soon(&log->flush, change->mark, state);
    return true;
}

/* Recovery empties a log that ends below its start, so there is no way back. */
static bool change_store_start(struct log_change *change)
{
    struct log *log = change->log;
    int64_t base = log->segments[0]->base;

    change->mark = (struct view_mark){.offset = base, .base = base};
    if (change->order.offset > log->end_offset && change_may_lower(change) &&
        !log_mark_start(log, -1, NULL)) {
        change->has_start = true;
        flush_file(&log->flush, point_offset_file(log->folder, NAMES_START,
                                                  change->order.offset));
        flush_renamed(&log->flush);
        flush_direct(&log->flush);
    }
    return true;
}

static bool change_lower_to_base(struct log_change *change)
{
    change->is_prepared = change->has_start && change_may_lower(change);
    if (change->is_prepared) {
        flush_lower_soon(&change->log->flush, change->mark, NULL);
    }
    return true;
}

/* The list counts as shorter only when its new name is on disk. */
static bool change_cut_list(struct log_change *change)
{
    struct log *log = change->log;
    int64_t end = log->listed.end;

    if (change->is_prepared &&
        end > (change->has_start ? 0 : change->mark.base) &&
        !log_segments_store(log, change->mark.base, false, NULL)) {
        change->listed_end = log->listed.end;
        log->listed.end = end;
        flush_renamed(&log->flush);
        flush_direct(&log->flush);
    }
    return true;
}

static bool change_load_replay(struct log_change *change)
{
    int64_t offset = change->order.offset;

    if (change->is_prepared) {
        change_load_range(
            change, change->has_state ? offset : change->mark.base, offset);
    }
    return true;
}

static bool change_cut(struct log_change *change)
{
    const struct log_change_order *order = &change->order;
    struct log *log = change->log;

    log->defers_syncs =
        change->is_prepared && !log_is_damaged(log) && log->guessed_end == 0;
    if (log->defers_syncs && change->listed_end >= 0) {
        log->listed.end = change->listed_end;
    }
    change->is_cut = true;
    change->err = order->kind == LOG_CHANGE_RESTART
                      ? log_restart_at(log, order->offset, NULL)
                      : log_truncate(log, order->offset, NULL);
    log->defers_syncs = false;
    if (!change->err && order->moved != NULL) {
        order->moved(order->arg);
    }
    return true;
}

static bool change_store_point(struct log_change *change)
{
    struct log *log = change->log;

    log->needs_sync = false;
    if (change->has_start) { /* without a mark, log-start counts */
        (void)!log_mark_start(log, log_local_start(log), NULL);
    }
    flush_release_point(&log->flush);
    flush_point_now(&log->flush);
    return true;
}

/* Waits for the step before it. */
static bool change_wait(struct log_change *change)
{
    (void)change;
    return true;
}

static const log_change_step *const change_steps[] = {
    [LOG_CHANGE_SYNC] =
        (const log_change_step[]){change_sync, change_store_point, change_wait,
                                  NULL},
    [LOG_CHANGE_LOAD] =
        (const log_change_step[]){change_load_tail, change_wait, NULL},
    [LOG_CHANGE_TRUNCATE] =
        (const log_change_step[]){change_sync, change_store_visible,
                                  change_leave_wal, change_load_mark,
                                  change_lower_to_cut, change_cut_list,
                                  change_load_replay, change_cut, change_sync,
                                  change_store_point, NULL},
    [LOG_CHANGE_RESTART] =
        (const log_change_step[]){
            change_sync, change_store_visible, change_leave_wal,
            change_store_start, change_lower_to_base, change_cut_list,
            change_cut, change_sync, change_store_point, change_wait, NULL},
};

/* ---- running them ---- */

/* Blocks. Makes the end of the log durable, so that appends may follow. */
static enum err change_sync_now(struct log *log, struct why *why)
{
    enum err err = flush_sync_segment(&log->flush, log_active(log), why);

    err = err ? err : disk_sync_folder(log->env->disk, log->folder, why);
    log->needs_sync = err != ERR_NONE;
    return err;
}

static void change_end(struct log_change *change)
{
    struct log *log = change->log;

    flush_end_steps(&log->flush);
    log->change = NULL;
    if (log->state != LOG_OPEN) {
        env_timer_set(log->env, &log->close_timer, 0);
    }
    change->order.done(change->order.arg, change->err);
    if (!change->hooks.is_stalled) {
        barrier_expect(flush_barrier(&log->flush), -1);
    }
    mem_free(change);
}

/* Takes back the new start of a restart, unless its file may have it. */
static void change_withdraw_start(struct log_change *change)
{
    struct log *log = change->log;
    char path[NAMES_PATH_BYTES];
    int64_t stored = -1;
    enum err err;

    names_join(path, log->folder, NAMES_START);
    point_lock_files(&log->flush.point);
    err = small_files_load_start(log->env->disk, log->folder, &stored, NULL);
    if (err ? err == ERR_CORRUPT : stored < change->order.offset) {
        flush_cancel_file(&log->flush, path);
        change->has_start = false;
    }
    point_unlock_files(&log->flush.point);
    if (!change->has_start) {
        (void)!log_mark_start(log, log_local_start(log), NULL);
    }
}

/* Before its cut, the change ends. After it, appends must wait for the files,
 * but retention and other logs need not. */
static void change_lack_room(struct log_change *change)
{
    struct log *log = change->log;

    if (log_will_cut(log)) {
        if (change->has_start) {
            change_withdraw_start(change);
        }
        if (!change->has_start) {
            change_stop(change, ERR_FULL);
        }
    } else if (!change->hooks.is_stalled) {
        change->hooks.is_stalled = true;
        barrier_expect(flush_barrier(&log->flush), -1);
    }
}

/* A full disk must not keep the broker from starting, or hide records. */
static void change_recover_now(struct log_change *change)
{
    struct log *log = change->log;

    log->needs_sync =
        change_sync_now(log, NULL) || flush_recovered(&log->flush);
    if (!log->needs_sync) {
        change_stop(change, ERR_NONE);
    }
}

/* False: it must wait. */
static bool change_take_step(struct log_change *change)
{
    struct log *log = change->log;

    if (!flush_is_idle(&log->flush)) {
        if (change->order.kind == LOG_CHANGE_SYNC && log->needs_sync &&
            log->flush.retries) {
            change_recover_now(change);
        } else if (log->flush.awaits_room) {
            change_lack_room(change);
        }
        return *change->step == NULL;
    }
    if (log->state != LOG_OPEN || log->broken) {
        change_stop(change, log->broken ? ERR_DISK : ERR_CANCELLED);
    } else if (flush_take_lost_kept(&log->flush) && log_will_cut(log)) {
        change_stop(change, ERR_FULL);
    } else if ((*change->step)(change)) {
        change->step += *change->step != NULL;
    } else {
        return false;
    }
    return true;
}

static void change_run(struct env_task *task)
{
    struct log_change *change = container_of(task, struct log_change, task);

    change->is_running = true;
    while (change->load.segment == NULL) {
        if (*change->step == NULL) {
            change_end(change);
            return;
        }
        if (!change_take_step(change)) {
            break;
        }
    }
    change->is_running = false;
}

void log_change_start(struct log *log, const struct log_change_order *order)
{
    struct log_change *change = MEM_NEW(struct log_change);

    must(log->state == LOG_OPEN && log->change == NULL);
    log_append_drop(log, ERR_CANCELLED);
    log->change = &change->hooks;
    *change = (struct log_change){
        .hooks = {.wake = change_wake, .forget = change_forget},
        .log = log,
        .order = *order,
        .step = change_steps[order->kind],
        .task = {.run = change_run, .may_wait = true},
        .listed_end = -1};
    flush_begin_steps(&log->flush);
    barrier_expect(flush_barrier(&log->flush), +1);
    change_wake(log);
}

bool log_is_changing(const struct log *log)
{
    return log->change != NULL;
}

bool log_change_holds_start(const struct log *log)
{
    return log_start_is_held(log);
}

bool log_will_cut(const struct log *log)
{
    const struct log_change *change = change_of(log);

    return change != NULL && change->order.kind != LOG_CHANGE_SYNC &&
           !change->is_cut && *change->step != NULL;
}

void log_change_cancel(struct log *log)
{
    struct log_change *change = change_of(log);

    if (log_will_cut(log) && !change->has_start) {
        change_stop(change, ERR_CANCELLED);
    }
}

void log_change_finish(struct log *log)
{
    struct log_change *change = change_of(log);
    char path[NAMES_PATH_BYTES];
    struct why why;

    log_change_cancel(log);
    if (change == NULL || *change->step == NULL || log->broken) {
        return;
    }
    if (log_will_cut(log)) {
        names_join(path, log->folder, NAMES_START);
        point_lock_files(&log->flush.point);
        flush_cancel_file(&log->flush, path);
        point_unlock_files(&log->flush.point);
        change->is_prepared = false;
        (void)change_cut(change);
    } else if (log->needs_sync) {
        change->err = change_sync_now(log, &why);
        point_lock_files(&log->flush.point);
        change->err = change->err ? change->err : log_save_epochs(log, &why);
        point_unlock_files(&log->flush.point);
        if (change->err) {
            log_fail(log, &why);
        }
    }
    if (!change->err) {
        (void)change_store_point(change);
    }
    change_stop(change, change->err);
}

void log_sync_kept(struct log *log, const char *path)
{
    flush_kept(&log->flush, path);
}

bool log_needs_sync(const struct log *log)
{
    return log->needs_sync;
}
