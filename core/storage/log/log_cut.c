/* log_cut.c - what makes a log shorter: at its end by truncation, at its start
 * by retention and deletion.
 *
 * The order that survives a crash:
 * - At the end: the flushed point is lowered first (above it recovery finds
 *   nothing missed), then segments go, newest first, then the last one is cut.
 * - At the start: the start and the producers' state of the first segment that
 *   stays are stored first, then segments go, oldest first.
 * log_remove.c removes the files of these segments. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/cluster_time.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "storage/producer/producer_files_core.h"
#include "storage/log/retain_core.h"
#include "storage/log/log_rebuild.h"
#include "storage/log/log_tier.h"

static void log_set_start(struct log *log, int64_t offset)
{
    atomic_store_explicit(&log->view.start, offset, memory_order_release);
    wakeup_signal(log->start_raised);
}

/* Segments that retention takes in one turn: each is five names, and a disk may
 * take its time for them while a loop waits. */
enum { LOG_RETAIN_TURN = 16 };

/* When retention looks again that found no room for a new segment. */
enum { LOG_RETAIN_RETRY_MS = 1000 };

/* ---- the end ---- */

/* The log ends at mark from now on: what depends on that follows. The folder
 * last: stored state from above mark must not come back. */
static enum err log_cut_done(struct log *log, struct view_mark mark,
                             struct why *why)
{
    uint64_t read_bytes = 0;
    enum err err;

    log_set_end(log, mark.offset);
    log->next_offset = mark.offset;
    log->must_roll = false;
    log->expired_end = 0;
    log->local_expired_end = 0;
    log->stalled_end = 0;
    log_aborts_toggle(log);
    log_publish(log);
    log_damage_trim(log);
    flush_cut(&log->flush, mark);
    atomic_store_explicit(&log->view.flushed, log->flush.flushed.offset,
                          memory_order_release);
    watch_advance(&log->flushed_watch, log->flush.flushed.offset);
    point_lock_files(&log->flush.point);
    err = log_replay(log, &read_bytes, why);
    log_show_stable(log, true);
    log_aborts_toggle(log);
    log->epochs_changed |= log_cut_epochs(log, 0, mark.offset);
    err = err || log->defers_syncs ? err : log_save_epochs(log, why);
    if (!err && log->guessed_end > 0) {
        log_rebuild_complete_epochs(log);
    }
    point_unlock_files(&log->flush.point);
    if (log->defers_syncs) {
        log->needs_sync = true;
        flush_wrote(&log->flush, log_active(log), mark);
        flush_renamed(&log->flush);
        return err;
    }
    if (!err) {
        err = disk_sync_folder(log->env->disk, log->folder, why);
    }
    if (!err && (log->flush.parent_dirty ||
                 (log->flush.busy && log->flush.job.parent))) {
        /* There is a point now: the next life takes the folder for durable. */
        err = disk_sync_parent(log->env->disk, log->folder, why);
    }
    return err;
}

enum err log_cut_mark(struct log *log, int64_t offset, uint32_t *at,
                      struct view_mark *mark, struct why *why)
{
    struct segment *segment;
    struct segment_spot spot;
    struct segment_damage bad;
    enum err err;

    *at = log->segment_count - 1;
    while (*at > 0 && log->segments[*at]->base > offset) {
        (*at)--;
    }
    segment = log->segments[*at];
    *mark = (struct view_mark){.base = segment->base,
                               .position = segment_bytes(segment)};
    err = log_find_batch(log, *at, offset, &spot);
    if (err && err != ERR_NOT_FOUND && err != ERR_DAMAGED) {
        return why_set(why, err, "cannot read segment %lld: %s",
                       (long long)segment->base, err_text(err));
    }
    mark->position = spot.position;
    while (mark->position > 0 &&
           segment_damage_at(segment, mark->position - 1, &bad) &&
           bad.position < mark->position) {
        mark->position = bad.position;
    }
    return segment_end_before(segment, mark->position, &mark->offset, why);
}

/* The cut segment ends in damage, which reaches the log's new end. The next
 * segment begins there, so that these offsets are not given out again. */
static enum err log_cut_roll(struct log *log, int64_t end, struct why *why)
{
    struct segment *fresh = NULL;
    enum err err = segment_seal(log_active(log), why);

    err = err ? err : segment_sync(log_active(log), true, why);
    err = err && !file_err_passes(err)
              ? err
              : segment_create(log->env->disk, log->folder, end, &fresh, why);
    if (!err) {
        fresh->created_ms = env_wall_ms(log->env);
        log_push_segment(log, fresh);
    }
    return err;
}

/* Removes all bytes from mark on, which lies in the segment at this place. The
 * log goes on at end. */
static enum err log_cut_files(struct log *log, uint32_t at,
                              struct view_mark mark, struct view_mark end,
                              struct why *why)
{
    struct segment *segment = NULL;
    enum err err = log_segments_cut(log, mark.base, why);

    err = err ? err : flush_lower(&log->flush, end, why);
    if (err) {
        return err;
    }
    atomic_store(&log->segments[at]->is_retired, true);
    if (at + 1 < log->segment_count) {
        err = log_drop_segments(log, at + 1, log->segment_count - at - 1, true,
                                why);
    }
    if (!err) {
        err = log_rebuild_cut_segment(log, log->segments[at], mark.position,
                                      &segment, why);
    }
    if (err) {
        return err;
    }
    segment->first_timestamp = log_active(log)->first_timestamp;
    segment->created_ms = log_active(log)->created_ms;
    segment_retire(log_active(log));
    segment_unref(log_active(log));
    log->segments[at] = segment;
    err = end.base == mark.base ? ERR_NONE : log_cut_roll(log, end.base, why);
    return err ? err : log_cut_done(log, end, why);
}

/* Anything that goes wrong half way leaves a log that is not what memory says
 * it is: it ends. */
static enum err log_cut_failed(struct log *log, enum err err,
                               const struct why *why)
{
    if (err) {
        log_fail(log, why);
    }
    return err;
}

enum err log_truncate(struct log *log, int64_t offset, struct why *why)
{
    struct log_damage damage;
    struct view_mark mark;
    struct view_mark end;
    struct why own = {""};
    uint32_t at = 0;
    enum err err;

    why = why == NULL ? &own : why;
    must(log->state == LOG_OPEN);
    log_append_drop(log, ERR_CANCELLED);
    if (offset >= log->end_offset) {
        return ERR_NONE;
    }
    err = log_repair_void(log, why);
    err = err ? err : log_compact_void(log, why);
    if (err) {
        return log_cut_failed(log, err, why);
    }
    if (offset < log_local_start(log)) {
        return log_restart_at(log, offset, why);
    }
    err = log_cut_mark(log, offset, &at, &mark, why);
    if (err) {
        return err;
    }
    end = mark;
    while (log_damage_in(log, end.offset, offset, &damage)) {
        end.offset = end.base = MIN(damage.to, offset);
        end.position = 0;
    }
    if (end.offset < log_local_start(log)) {
        /* The start lies inside the batch that goes. */
        return log_restart_at(log, log_local_start(log), why);
    }
    if (log_visible_end(log) >= end.offset) {
        view_set_visible(&log->view, end);
    }
    return log_cut_failed(log, log_cut_files(log, at, mark, end, why), why);
}

/* Removes the stored states that a log which begins at offset would load. They
 * may be of batches that its leader does not have. */
static void log_forget_state(struct log *log, int64_t offset)
{
    char paths[3][NAMES_PATH_BYTES];

    names_join(paths[0], log->folder, NAMES_STATE);
    names_path(paths[1], log->folder, offset, NAMES_DEEP);
    names_path(paths[2], log->folder, offset, NAMES_SNAPSHOT);
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        enum err err = disk_remove(log->env->disk, paths[i], NULL);

        (void)err; /* it may not be there */
    }
    log->flush.files = point_files_cut(log->flush.files, offset - 1);
    if (log->producers != NULL) {
        log->producers->reset(log->producers);
    }
}

/* Stores the new start, and removes all segments. Meanwhile the flushed point
 * lies before them, so a start takes no part of them for damage. */
static enum err log_restart_drop(struct log *log, struct view_mark mark,
                                 struct why *why)
{
    int64_t base = MIN(log->segments[0]->base, mark.offset);
    struct view_mark lowest = {.offset = base, .base = base};
    struct disk *disk = log->env->disk;
    enum err err = log_segments_cut(log, 0, why);

    err = err ? err : log_mark_start(log, -1, why);
    err =
        err || log->defers_syncs ? err : log_save_start(log, mark.offset, why);
    err = err ? err : flush_restart(&log->flush, lowest, why);
    if (err) {
        return err;
    }
    err = log_drop_segments(log, 0, log->segment_count, true, why);
    log_forget_state(log, mark.offset);
    if (err || base == mark.offset) {
        return err;
    }
    if (log->defers_syncs) {
        log->flush.flushed = mark;
        return ERR_NONE;
    }
    err = disk_sync_folder(disk, log->folder, why);
    return err ? err : flush_restart(&log->flush, mark, why);
}

enum err log_restart_at(struct log *log, int64_t offset, struct why *why)
{
    struct view_mark mark = {.offset = offset, .base = offset};
    struct segment *segment = NULL;
    struct why own = {""};
    enum err err;

    why = why == NULL ? &own : why;
    must(log->state == LOG_OPEN && offset >= 0);
    log_append_drop(log, ERR_CANCELLED);
    err = log_repair_void(log, why);
    err = err ? err : log_compact_void(log, why);
    err = err ? err : log_restart_drop(log, mark, why);
    if (!err) {
        err =
            segment_create(log->env->disk, log->folder, offset, &segment, why);
    }
    if (err) {
        return log_cut_failed(log, err, why);
    }
    segment->created_ms = env_wall_ms(log->env);
    log_push_segment(log, segment);
    log_set_start(log, offset);
    view_set_visible(&log->view, mark);
    log->epochs_changed |= log_cut_epochs(log, 0, 0);
    if (!log->defers_syncs) {
        point_lock_files(&log->flush.point);
        err = log_save_epochs(log, why);
        point_unlock_files(&log->flush.point);
        err = err ? err : log_mark_start(log, offset, why);
    }
    if (!err) {
        err = log_cut_done(log, mark, why);
    }
    return log_cut_failed(log, err, why);
}

enum err log_restart_keeping(struct log *log, int64_t offset, int64_t keep_from,
                             struct why *why)
{
    enum err err;

    log->keeps_from = keep_from + 1;
    err = log_restart_at(log, offset, why);
    log->keeps_from = 0;
    return err;
}

/* ---- the start ---- */

/* The oldest segments go; the start follows. */
static void log_drop_oldest(struct log *log, uint32_t count)
{
    struct why why;
    int64_t start;

    if (count == 0) {
        return;
    }
    start = MAX(log->segments[count]->base, log_local_start(log));
    if (log_mark_deletion(log, start, &why)) {
        trace(TRACE_WARN, "old segments stay for now: %s", why.text);
        return;
    }
    if (log_drop_segments(log, 0, count, false, &why)) {
        trace(TRACE_WARN, "%s", why.text);
    }
    log_set_start(log, start);
    log_publish(log);
    log_damage_trim(log);
    if (log_cut_epochs(log, start, INT64_MAX)) {
        log->epochs_changed = true;
    }
}

int64_t log_segment_time(struct log *log, struct segment *segment,
                         int64_t wall_ms)
{
    int64_t time = atomic_load(&segment->max_timestamp);
    char path[NAMES_PATH_BYTES];

    if (time < 0) {
        names_path(path, log->folder, segment->base, NAMES_LOG);
        if (disk_modified_ms(log->env->disk, path, &time, NULL)) {
            return wall_ms;
        }
        /* The machine's clock may be behind now, or may have been behind at the
         * last write. Neither must make the records look old. */
        time += cluster_time_lag_ms();
        time = MAX(time, segment->next_fresh_ms);
    }
    return time;
}

/* Where records are lost, it is no earlier than the next segment that has a
 * time. */
int64_t log_retain_time(struct log *log, uint32_t at, int64_t wall_ms)
{
    struct segment *segment = log->segments[at];

    if (segment_bytes(segment) == 0 ||
        log_damage_in(log, segment->base, log_segment_end(log, at), NULL)) {
        for (uint32_t i = at + 1; i < log->segment_count; i++) {
            int64_t next_ms = atomic_load(&log->segments[i]->max_timestamp);

            if (next_ms >= 0) {
                return MAX(next_ms, atomic_load(&segment->max_timestamp));
            }
        }
    }
    return log_segment_time(log, segment, wall_ms);
}

/* How many of the count oldest segments may go now. Until the state at the base
 * behind them is on disk, only they can tell a recovery of their producers. */
static uint32_t log_count_replaceable(const struct log *log, uint32_t count)
{
    for (; count > 0; count--) {
        const struct point_file *state =
            flush_pending_state(&log->flush, log->segments[count]->base);

        if (state == NULL || state->count == PRODUCER_FILES_EMPTY_BYTES) {
            break;
        }
    }
    return count;
}

/* Drops the count oldest segments, some of them after the next sync. */
static void log_drop_or_wait(struct log *log, uint32_t count, int64_t wall_ms,
                             bool retain)
{
    uint32_t now = log_count_replaceable(log, count);

    if (now < count) {
        log->drop_waits = true;
        log->drop_retains = log->drop_retains || retain;
        log->drop_wall_ms = retain ? wall_ms : log->drop_wall_ms;
    }
    log_drop_oldest(log, now);
}

/* Notes that the count oldest segments have expired. Gives how many of them lie
 * below the start. */
static uint32_t log_note_expired(struct log *log, uint32_t count,
                                 int64_t *next_ms)
{
    log->expired_end = count == 0 ? 0 : log_segment_end(log, count - 1);
    while (count > 0 &&
           log_segment_end(log, count - 1) > log_local_start(log)) {
        count--;
        *next_ms = MIN(*next_ms, (int64_t)LOG_RETAIN_RETRY_MS);
    }
    return count;
}

/* How many of the count oldest segments log_expiry_limit() lets go. If none, it
 * notes their end, and closes the active one so that this end stays. A long
 * hold does not, or a trickle of old records would fill a segment each. */
static uint32_t log_count_allowed(struct log *log, uint32_t count,
                                  int64_t *next_ms)
{
    int64_t limit = MAX(log->expiry.limit, log_local_start(log));
    uint32_t allowed = count;
    struct why why;

    while (allowed > 0 && log_segment_end(log, allowed - 1) > limit) {
        allowed--;
        *next_ms = MIN(*next_ms, (int64_t)LOG_RETAIN_RETRY_MS);
    }
    if (allowed == 0 && count > 0) {
        log->expiry.wanted = log_segment_end(log, count - 1);
        if (count == log->segment_count && !log->expiry.is_held) {
            (void)!log_roll(log, &why); /* the deletion tries again */
        }
    }
    return allowed;
}

/* Whether only the active segment remains, and a trim has deleted its records.
 */
static bool log_is_all_deleted(struct log *log, uint32_t count,
                               const struct retain_limits *limits)
{
    return log->is_trimmed && count + 1 == log->segment_count &&
           segment_bytes(log_active(log)) > 0 &&
           log->end_offset <= MIN(limits->start_offset, limits->safe_end);
}

/* Asks retain_core which of the oldest may go, and lets them. */
static enum err log_retain_some(struct log *log, int64_t wall_ms, bool retain,
                                int64_t *next_ms, struct why *why)
{
    struct retain_limits limits = {
        .retention_ms = log->config.retention_ms,
        .retention_bytes = log->config.retention_bytes,
        .start_offset = log_local_start(log),
        .safe_end = MIN(log_stable_end(log), log_flushed_end(log)),
        .retain = retain && log->config.retain};
    struct retain_segment *list;
    uint32_t count;
    enum err err = ERR_NONE;

    if (log_compact_is_busy(log) || log_repair_holds_segments(log) ||
        log_start_is_held(log)) {
        *next_ms = LOG_RETAIN_RETRY_MS;
        return ERR_NONE;
    }
    list = mem_alloc(sizeof(*list) * log->segment_count);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        list[i] = (struct retain_segment){
            .bytes = segment_bytes(log->segments[i]),
            .end_offset = log_segment_end(log, i),
            .max_timestamp = limits.retain && limits.retention_ms >= 0
                                 ? log_retain_time(log, i, wall_ms)
                                 : 0};
    }
    count = retain_count(list, log->segment_count, &limits, wall_ms, next_ms);
    count += log_is_all_deleted(log, count, &limits);
    if (retain) {
        log->expiry.excess_end =
            retain_excess_end(list, log->segment_count, limits);
    }
    mem_free(list);
    if (retain && *next_ms <= RETAIN_UNSAFE_MS &&
        log_flushed_end(log) < log->end_offset) {
        log_flush(log); /* with flush = "async" perhaps nobody else does */
    }
    if (retain && log->holds_expired) {
        count = log_note_expired(log, count, next_ms);
    } else if (retain && log->expiry.is_limited) {
        count = log_count_allowed(log, count, next_ms);
    }
    if ((retain || log->holds_expired) && count > LOG_RETAIN_TURN) {
        count = LOG_RETAIN_TURN;
        *next_ms = 0;
    }
    if (count == log->segment_count) {
        /* On a full disk the older ones go nevertheless, and make room. */
        err = log_roll(log, why);
        if (err) {
            count--;
            *next_ms = LOG_RETAIN_RETRY_MS;
        }
    }
    log_drop_or_wait(log, count, wall_ms, retain);
    if (log->drop_waits) { /* in case that sync finds no space */
        *next_ms = MIN(*next_ms, (int64_t)LOG_RETAIN_RETRY_MS);
    }
    return err;
}

void log_drop_waiting(struct log *log)
{
    bool retain = log->drop_retains;
    int64_t next_ms;
    struct why why;

    if (!log->drop_waits || log->state != LOG_OPEN || log->broken) {
        return;
    }
    log->drop_waits = false;
    log->drop_retains = false;
    if (log_retain_some(log, log->drop_wall_ms, retain, &next_ms, &why)) {
        trace(TRACE_WARN, "old segments stay for now: %s", why.text);
    }
}

void log_drop_unreachable(struct log *log)
{
    int64_t next_ms;
    struct why why;

    if (log_retain_some(log, 0, false, &next_ms, &why)) {
        trace(TRACE_WARN, "old segments stay for now: %s", why.text);
    }
}

enum err log_store_start(struct log *log, int64_t offset, struct why *why)
{
    enum err err;

    if (offset <= log_local_start(log)) {
        return ERR_NONE;
    }
    if (offset > log_visible_end(log)) {
        return why_set(why, ERR_OFFSET_OUT_OF_RANGE,
                       "a log cannot start at %lld, behind its end",
                       (long long)offset);
    }
    atomic_store(&log->listed.asked_start,
                 MAX(offset, atomic_load(&log->listed.asked_start)));
    err = log_save_start(log, offset, why);
    /* A full disk needs the deletion most, and the mark overrules that file. */
    err = err && err != ERR_FULL ? err : log_mark_start(log, offset, why);
    return err ? err : disk_sync_folder(log->env->disk, log->folder, why);
}

/* After a crash, a start learns the producers from the active segment. Nothing
 * finds or repairs damage in its deleted batches, so a roll stores their state.
 */
static void log_keep_trimmed_producers(struct log *log)
{
    struct point_file *state =
        log_local_start(log) > log_active(log)->base
            ? log_state_file(log, NULL, log->end_offset, true)
            : NULL;
    struct why why;

    if (state != NULL && state->count > PRODUCER_FILES_EMPTY_BYTES &&
        segment_bytes(log_active(log)) > 0) {
        (void)!log_roll(log, &why); /* a full disk must not stop a trim */
    }
    point_files_free(state);
}

enum err log_raise_start(struct log *log, int64_t offset, struct why *why)
{
    int64_t next_ms;
    enum err err;

    if (offset <= log_local_start(log)) {
        return ERR_NONE;
    }
    must(offset <= log_visible_end(log));
    log_set_start(log, offset);
    log_damage_trim(log);
    log_keep_trimmed_producers(log);
    err = log_retain_some(log, 0, false, &next_ms, why);
    return file_err_passes(err) ? ERR_NONE : err; /* retention rolls later */
}

int64_t log_retain(struct log *log, int64_t retention_wall_ms)
{
    bool is_tiered = log_tiered_end(log) >= 0;
    int64_t next_ms = INT64_MAX;
    struct why why;

    if (log->state != LOG_OPEN || log->broken) {
        return next_ms;
    }
    if (log->producers != NULL && log->producers->expire != NULL) {
        log->producers->expire(log->producers, retention_wall_ms);
    }
    if (log_retain_some(log, retention_wall_ms, !is_tiered, &next_ms, &why)) {
        trace(TRACE_WARN, "retention: %s", why.text);
    }
    return next_ms;
}

void log_hold_expired(struct log *log, bool holds)
{
    log->holds_expired = holds;
    log->expired_end = holds ? log->expired_end : 0;
}

int64_t log_expired_end(const struct log *log)
{
    return log->expired_end;
}

bool log_close_idle(struct log *log)
{
    bool is_open;

    if (log->state != LOG_OPEN || log->broken) {
        return false;
    }
    if (log_active(log)->dirty) {
        log_flush(log); /* async: what was not synced stays open */
    }
    /* A point that is still to be stored opens files. */
    is_open =
        point_close_idle(&log->flush.point) || !flush_is_at_rest(&log->flush);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        is_open = segment_close_idle(log->segments[i]) || is_open;
    }
    return is_open;
}
