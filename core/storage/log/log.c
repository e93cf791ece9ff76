/* log.c - opening, closing, and the small questions.
 *
 * Closing goes in steps, each of which log_close_step() finds done or waits
 * for: what is queued is written; it is synced, with the producers' state; the
 * point is stored; jobs on files end; pins are given back; the list of segments
 * is taken away and a fence passed. Then nobody knows the log any more. */
#include "storage/log/log_private.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/producer/producer_state_core.h"
#include "storage/log/log_hurry.h"
#include "storage/log/log_unsynced.h"
#include "storage/log/segment_aborts.h"
#include <stdio.h>

enum {
    LOG_PIN_POLL_MS = 10,
    LOG_HURRY_POLL_MS = 200,
    LOG_NAME_BYTES = 300,
    LOG_SMALL_INDEX_ENTRIES = 42, /* fit into one sector of 512 bytes */
    LOG_SMALL_STATE_BYTES = 1024, /* is stored with each point */
    LOG_STATE_GROWTH = 4, /* the log grows by so many times a larger state */
};

static void log_show_last_epoch(struct log *log);
static void log_advanced(void *arg);
static void log_describe(void *arg, struct small_files_point *point);
static void log_spill(void *arg, int64_t base);
static struct point_file *log_state(void *arg, int64_t offset);
static void log_flush_failed(void *arg, const struct why *why);
static void log_flush_idle(void *arg);

static const struct flush_calls log_flush_calls = {.advanced = log_advanced,
                                                   .describe = log_describe,
                                                   .spill = log_spill,
                                                   .state = log_state,
                                                   .failed = log_flush_failed,
                                                   .idle = log_flush_idle};

const char *log_name(const struct log *log, char text[LOG_NAME_BYTES])
{
    (void)snprintf(text, LOG_NAME_BYTES, "%s-%d", log->topic, log->partition);
    return text;
}

struct view_mark log_end_mark(const struct log *log)
{
    const struct segment *active = log_active(log);

    return (struct view_mark){.offset = log->end_offset,
                              .base = active->base,
                              .position = segment_bytes(active)};
}

bool log_is_tiny(const struct log *log)
{
    struct view_mark end = log_end_mark(log);

    return end.base == 0 && end.position < POINT_REPLAY_BYTES;
}

void log_set_end(struct log *log, int64_t offset)
{
    log->end_offset = offset;
    log->unchanged = false;
    atomic_store_explicit(&log->view.end, offset, memory_order_release);
}

void log_check(const struct log *log)
{
    int64_t start = log_local_start(log);
    int64_t visible = log_visible_end(log);

    must(start <= visible);
    must(visible <= log->end_offset);
    must(log->end_offset <= log->next_offset);
    must(log_flushed_end(log) <= log->end_offset);
    must(log->segment_count > 0);
    must(log_active(log)->base <= log->end_offset);
}

void log_fail(struct log *log, const struct why *why)
{
    if (!log->broken) {
        log->broken = true;
        log->flush.broken = true;
        log->failed(log->failed_arg, why);
    }
}

void log_push_segment(struct log *log, struct segment *segment)
{
    *ARRAY_PUSH(NULL, log->segments, log->segment_count,
                log->segment_capacity) = segment;
}

void log_publish(struct log *log)
{
    view_publish(&log->view, &log->retire, log->segments, log->segment_count);
    log->listed.is_stale = log->damage.is_open;
}

/* Before the segments from base up to end are replaced. If the mark has a
 * position in their files, it gets one that fits both lists. */
static bool log_unplace(struct view_end *it, int64_t base, int64_t end,
                        int64_t fresh_base)
{
    struct view_mark mark = view_end_get(it);

    if (mark.base < base || mark.base >= end) {
        return false;
    }
    view_end_set(it, (struct view_mark){mark.offset, MIN(base, fresh_base), 0});
    return true;
}

void log_replace_segments(struct log *log, uint32_t at, uint32_t count,
                          struct segment *const *fresh, uint32_t fresh_count)
{
    struct segment **old = log->segments;
    uint32_t old_count = log->segment_count;
    int64_t base = old[at]->base;
    int64_t end = old[at + count]->base;
    bool holds_stable =
        log_unplace(&log->view.stable, base, end, fresh[0]->base);
    bool holds_visible =
        log_unplace(&log->view.visible, base, end, fresh[0]->base);

    if (log_ledger(log) != NULL) {
        txn_ledger_forget_positions(log_ledger(log));
    }
    log->segments = NULL;
    log->segment_count = 0;
    log->segment_capacity = 0;
    for (uint32_t i = 0; i < old_count; i++) {
        for (uint32_t k = 0; i == at && k < fresh_count; k++) {
            segment_ref(fresh[k]);
            log_push_segment(log, fresh[k]);
        }
        if (i >= at && i < at + count) {
            segment_unref(old[i]);
        } else {
            log_push_segment(log, old[i]);
        }
    }
    mem_free(old);
    log_txn_count_aborts(log);
    log_publish(log);
    if (holds_visible) {
        log_show(log, log_visible_end(log));
    } else if (holds_stable) {
        log_show_stable(log, true);
    }
}

enum err log_save_epochs(struct log *log, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    size_t bytes = 0;
    char *text = epochs_encode(&log->epochs, &bytes);
    enum err err;

    names_join(path, log->folder, NAMES_EPOCHS);
    err = log->no_epochs ? ERR_NONE
                         : disk_replace(log->env->disk, path, text, bytes, why);
    log->epochs_changed = log->epochs_changed && err != ERR_NONE;
    if (!err && !log->no_epochs) {
        log->epochs_crc = crc32c(0, text, bytes);
        flush_cancel_file(&log->flush, path);
    }
    mem_free(text);
    return err;
}

/* Follows each log_publish(). */
static void log_retired(void *arg)
{
    struct log *log = arg;

    /* After a roll the point moves, and that updates the list. */
    if (log->segment_count > 0 &&
        log->flush.stored.base == log_active(log)->base) {
        log_segments_update(log);
    }
    log_close_step(arg);
}

static void log_close_fire(struct env_timer *timer)
{
    log_close_step(container_of(timer, struct log, close_timer));
}

static void log_free(struct log *log)
{
    log_compact_free(log);
    log_aborts_free(log);
    if (log->repair != NULL) {
        log->repair->forget(log->repair);
    }
    log_damage_fini(log);
    log_segments_fini(log);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        segment_unref(log->segments[i]);
    }
    mem_free(log->segments);
    view_fini(&log->view);
    epochs_fini(&log->epochs);
    (void)pthread_mutex_destroy(&log->epochs_lock);
    mem_free(log->folder);
    mem_free(log->gone);
    mem_free(log->cut_path);
    mem_free(log->topic);
    mem_free(log);
}

/* The end of the bytes that recovery knows to be on disk. */
static struct view_mark log_recovered_mark(const struct log *log)
{
    const struct small_files_point *point = &log->loaded;
    int64_t base = log_active(log)->base;

    if (!log->needs_sync) {
        return log_end_mark(log);
    }
    return point->offset < 0
               ? (struct view_mark){base, base, 0}
               : (struct view_mark){point->offset, base, point->position};
}

static void log_open_flush(struct log *log, const struct log_options *options)
{
    struct flush *flush = &log->flush;
    bool was_clean = options->clean && log->loaded.seal != SMALL_FILES_OPEN;

    flush_init(flush, &(struct flush_options){.env = log->env,
                                              .folder = log->folder,
                                              .calls = &log_flush_calls,
                                              .arg = log,
                                              .key = (uint64_t)(uintptr_t)log,
                                              .mark = log_recovered_mark(log),
                                              .point = log->loaded,
                                              .sibling = options->sibling,
                                              .wal = options->wal,
                                              .topic_id = options->topic_id});
    if (log->loaded.offset < 0 || log->needs_sync) {
        flush_created(flush, options->parent);
    } else if (!was_clean && options->wal != NULL) {
        /* A kill may have left a truncation or a new name unsynced, which a
         * sync of the write-ahead log would not store. The first sync is
         * therefore direct, and includes the folder. */
        flush_renamed(flush);
    }
    if (log->needs_sync) {
        flush_wrote(flush, log_active(log), log_end_mark(log));
        flush_sealed(flush, log_active(log));
        flush->stored.offset = -1; /* its seal or its checksums may be old */
        log->loaded.seal = SMALL_FILES_OPEN;
    }
    if (log->needs_sync && log->cut_path != NULL) {
        flush_kept(flush, log->cut_path);
    }
    watch_init(&log->flushed_watch, flush->flushed.offset);
    atomic_store(&log->view.flushed, flush->flushed.offset);
}

static enum err log_open_as(struct env *env, const struct log_options *options,
                            bool defers_syncs, struct log **out,
                            struct log_recovery *report, struct why *why)
{
    struct log *log;
    enum err err;

    *report =
        (struct log_recovery){.cut_from_offset = -1, .damaged_offset = -1};
    if (strlen(options->folder) > NAMES_FOLDER_BYTES_MAX) {
        return why_set(why, ERR_TOO_LARGE, "path is too long: \"%.60s...\"",
                       options->folder);
    }
    log = MEM_NEW(struct log);
    log->env = env;
    log->defers_syncs = defers_syncs;
    log->folder = mem_dupz(options->folder);
    log->topic = str_dup(options->topic);
    log->partition = options->partition;
    log->config = options->config;
    log->producers = options->producers;
    log->no_epochs = options->no_epochs;
    log->failed = options->failed;
    log->start_raised = options->start_raised;
    log->failed_arg = options->failed_arg;
    retire_init(&log->retire, env, log_retired, log);
    log->close_timer.fire = log_close_fire;
    list_init(&log->doomed);
    must(pthread_mutex_init(&log->epochs_lock, NULL) == 0);
    view_init(&log->view);
    log_append_init(log);
    log_damage_init(log, options);
    log_segments_init(log);
    err = log_recover(log, options, report, why);
    if (err) {
        char name[LOG_NAME_BYTES];

        err = why_wrap(why, err, "could not open partition \"%s\"",
                       log_name(log, name));
        log_free(log);
        return err;
    }
    log->defers_syncs = false;
    log_open_flush(log, options);
    log_publish(log);
    log_show(log, log_local_start(log));
    log_show_last_epoch(log);
    log_check(log);
    log_damage_open(log);
    report->visible_end = MIN(log->loaded.visible, log->end_offset);
    *out = log;
    return ERR_NONE;
}

enum err log_open(struct env *env, const struct log_options *options,
                  struct log **out, struct log_recovery *report,
                  struct why *why)
{
    return log_open_as(env, options, false, out, report, why);
}

enum err log_open_unsynced(struct env *env, const struct log_options *options,
                           struct log **out, struct log_recovery *report,
                           struct why *why)
{
    return log_open_as(env, options, true, out, report, why);
}

static void log_advanced(void *arg)
{
    struct log *log = arg;

    atomic_store_explicit(&log->view.flushed, log->flush.flushed.offset,
                          memory_order_release);
    log_drop_waiting(log);
    if (log->listed.point_base != log->flush.stored.base) {
        log_segments_update(log);
    }
    watch_advance(&log->flushed_watch, log->flush.flushed.offset);
}

/* NULL: it was cut. */
static struct segment *log_segment_of(struct log *log, int64_t base)
{
    for (uint32_t i = log->segment_count; i > 0; i--) {
        if (log->segments[i - 1]->base == base) {
            return log->segments[i - 1];
        }
    }
    return NULL;
}

static void log_describe(void *arg, struct small_files_point *point)
{
    struct log *log = arg;
    struct segment *segment = log_segment_of(log, point->base);

    point->visible = log_visible_end(log);
    /* A recovery stores its point before the owner sets the visible end. */
    if ((log->change != NULL || log->needs_sync) &&
        point_cuts(&log->flush.point) == 0) {
        point->visible = MAX(point->visible, log->loaded.visible);
    }
    point->epochs_crc = log_vouched_epochs(log);
    if (segment != NULL) {
        point->indexes_crc = point->seal == SMALL_FILES_SEALED
                                 ? segment_indexes_crc(segment)
                                 : 0;
        point->first_timestamp = segment->first_timestamp;
        point->created_ms = segment->created_ms;
    }
}

static void log_spill(void *arg, int64_t base)
{
    struct log *log = arg;
    struct segment *segment = log_segment_of(log, base);
    struct why why;
    enum err err = segment == NULL ? ERR_NONE : segment_spill(segment, &why);

    if (err && !file_err_passes(err)) {
        log_fail(log, &why);
    }
}

uint64_t log_state_interval(const struct log *log)
{
    return log->state_bytes <= LOG_SMALL_STATE_BYTES
               ? 0
               : LOG_STATE_GROWTH * (uint64_t)log->state_bytes;
}

/* A start replays the batches behind the state, so a large state can wait until
 * they outweigh it. It also waits a second for each MiB, as the loop encodes
 * it.
 */
static bool log_state_is_due(const struct log *log, int64_t now_ms)
{
    struct view_mark from = log->state_mark;
    struct view_mark to = log->flush.synced;

    return now_ms - log->state_saved_ms >= (int64_t)(log->state_bytes >> 10) &&
           (to.base != from.base || to.position < from.position ||
            to.position - from.position >= log_state_interval(log));
}

/* If unsynced batches have displaced the state as of the point, the next sync
 * stores the state as of the log's end. */
static struct point_file *log_state(void *arg, int64_t offset)
{
    struct log *log = arg;
    struct point_file *file = NULL;
    int64_t now_ms = env_now_ms(log->env);
    bool is_known;

    if (log->state != LOG_OPEN || !log_state_is_due(log, now_ms)) {
        return NULL;
    }
    is_known = log_remembers_producers(log, offset);
    file = log_state_file(log, NAMES_STATE, is_known ? offset : log->end_offset,
                          true);
    if (file != NULL) {
        log->state_bytes = file->count;
        log->state_saved_ms = now_ms;
        log->state_mark = log->flush.synced;
    }
    if (!is_known) {
        flush_file(&log->flush, file);
        return NULL;
    }
    return file;
}

static void log_flush_failed(void *arg, const struct why *why)
{
    log_fail(arg, why);
}

static void log_flush_idle(void *arg)
{
    struct log *log = arg;

    log_segments_update(log);
    if (log->change != NULL) {
        log->change->wake(log);
    }
    log_close_step(log);
}

void log_flush_epochs(struct log *log)
{
    char path[NAMES_PATH_BYTES];
    struct point_file *file;

    if (!log->epochs_changed) {
        return;
    }
    log->epochs_changed = false;
    names_join(path, log->folder, NAMES_EPOCHS);
    file = MEM_NEW(struct point_file);
    *file = (struct point_file){.path = mem_dupz(path),
                                .offset = epochs_last_start(&log->epochs) + 1,
                                .is_kafka = true,
                                .is_synced = true,
                                .is_needed = true};
    file->bytes = epochs_encode(&log->epochs, &file->count);
    log->epochs_crc = crc32c(0, file->bytes, file->count);
    flush_file(&log->flush, file);
    flush_renamed(&log->flush);
}

void log_flush(struct log *log)
{
    log->unflushed_records = 0;
    log->flush_timer_set = false;
    env_timer_stop(log->env, &log->flush_timer);
    log_flush_epochs(log);
    flush_now(&log->flush);
}

/* Whether a start can tell that the active segment's indexes were lost. The
 * sealed point has their lengths and last entries, which prove all of a single
 * sector. Older programs do not check them. */
static bool log_can_check_indexes(const struct log *log)
{
    const struct segment *active = log_active(log);
    const struct wal *wal = log->flush.wal.member.wal;

    return wal != NULL && wal_is_allowed(wal) &&
           segment_aborts_summary(active).end == 0 &&
           index_count(&active->offsets) <= LOG_SMALL_INDEX_ENTRIES &&
           index_count(&active->times) <= LOG_SMALL_INDEX_ENTRIES;
}

/* Stores the last state of the producers, under the names that recovery looks
 * for. Small indexes and the new names get no sync: if the power fails, a start
 * finds what a crash would have left, and reads the segment. */
static void log_close_files(struct log *log)
{
    struct point_file *states[] = {
        log_state_file(log, NULL, log->end_offset, true),
        log_state_file(log, NULL, log->end_offset, false)};

    if (states[0] == NULL || !log_can_check_indexes(log)) {
        flush_sealed(&log->flush, log_active(log));
        flush_renamed(&log->flush);
    }
    for (size_t i = 0; i < ARRAY_COUNT(states); i++) {
        if (states[i] != NULL) {
            states[i]->is_optional = log_is_tiny(log);
            flush_file(&log->flush, states[i]);
        }
    }
}

/* Writes the indexes and producers' states that spare a start its recovery. */
static void log_close_seal(struct log *log)
{
    struct why why;
    enum err err = segment_seal(log_active(log), &why);

    if (err && !file_err_passes(err)) {
        log_fail(log, &why);
    }
    flush_close(&log->flush, err == ERR_NONE);
    log_close_files(log);
}

void log_close(struct log *log, void (*done)(void *arg), void *arg)
{
    must(log->state == LOG_OPEN);
    log_append_stop(log);
    log->state = LOG_CLOSING;
    log->closed = done;
    log->closed_arg = arg;
    log_compact_stop(log);
    log_repair_stop(log);
    log_doomed_stop(log);
    flush_close(&log->flush, false);
    if (!log->broken && !log->unchanged) {
        if (!log_hurries()) {
            log_close_seal(log);
        }
        log_flush_epochs(log);
        /* A close in a hurry does not wait for the write-ahead log's sync. */
        flush_direct(&log->flush);
    }
    /* Never from inside the call. */
    env_timer_set(log->env, &log->close_timer, 0);
}

void log_free_done(struct log *log)
{
    void (*closed)(void *arg) = log->closed;
    void *arg = log->closed_arg;

    env_timer_stop(log->env, &log->close_timer);
    env_timer_stop(log->env, &log->damage.retry);
    watch_wake_all(&log->flushed_watch);
    if (wal_holds(&log->flush.wal.member)) {
        log->is_left = true;
    } else {
        flush_fini(&log->flush);
        log_free(log);
    }
    if (closed != NULL) {
        closed(arg);
    }
}

void log_abandon(struct log *log)
{
    list_each_safe(node, &log->doomed)
    {
        list_remove(node);
        mem_free(container_of(node, struct log_doomed, node));
    }
    if (log->change != NULL) {
        log->change->forget(log);
    }
    view_abandon(&log->view);
    retire_abandon(&log->retire);
    flush_abandon(&log->flush);
    flush_fini(&log->flush);
    log_free(log);
}

/* In a hurry, the write-ahead log keeps the records, and its checkpoint may
 * never end. So a log that waits for it looks again whether the hurry has
 * begun. */
static bool log_leave_wal(struct log *log)
{
    if (log_hurries() && !log->removing) {
        log->flush.broken = true;
    } else if (!flush_leave_wal(&log->flush, log->removing)) {
        env_timer_set(log->env, &log->close_timer, LOG_HURRY_POLL_MS);
        return false;
    }
    return true;
}

void log_close_step(struct log *log)
{
    if (log->state == LOG_OPEN || log->is_left || log->change != NULL ||
        !flush_is_idle(&log->flush) || log_compact_is_busy(log) ||
        log->repair != NULL) {
        return;
    }
    if (!log->broken && !log->removing && !log->unchanged) {
        flush_point_now(&log->flush);
    }
    if (!flush_is_idle(&log->flush) || !log_leave_wal(log)) {
        return;
    }
    log_segments_update(log);
    if (log->listed.job != NULL) {
        return;
    }
    list_each(node, &log->doomed)
    {
        if (container_of(node, struct log_doomed, node)->working) {
            return;
        }
    }
    if (atomic_load(&log->pins) > 0) {
        env_timer_set(log->env, &log->close_timer, LOG_PIN_POLL_MS);
        return;
    }
    if (log->state == LOG_CLOSING) {
        flush_stop(&log->flush);
        log_doomed_stop(log);
        log->state = LOG_FENCED;
        view_publish(&log->view, &log->retire, NULL, 0);
    }
    if (!retire_is_idle(&log->retire) || log->remove_work.run != NULL) {
        return;
    }
    if (log->removing) {
        log_remove_folder(log);
        return;
    }
    log_free_done(log);
}

void log_remove(struct log *log, void (*done)(void *arg), void *arg)
{
    uint8_t random[16];

    must(log->state == LOG_OPEN);
    log_append_stop(log);
    log->state = LOG_CLOSING;
    log->removing = true;
    log->closed = done;
    log->closed_arg = arg;
    log->flush.broken = true; /* nobody waits for what goes */
    log_compact_stop(log);
    log_repair_stop(log);
    log_doomed_stop(log);
    env_random(log->env, random, sizeof(random));
    log->removed_as = uuid_v4(random);
    env_timer_set(log->env, &log->close_timer, 0);
}

void log_configure(struct log *log, const struct log_config *config)
{
    log->config = *config;
    log->expired_end = 0;
    log->local_expired_end = 0;
}

struct watch *log_flushed_watch(struct log *log)
{
    return &log->flushed_watch;
}

int64_t log_end_offset(const struct log *log)
{
    return atomic_load_explicit(&log->view.end, memory_order_acquire);
}

int64_t log_visible_end(const struct log *log)
{
    return view_visible_offset(&log->view);
}

int64_t log_flushed_end(const struct log *log)
{
    return atomic_load_explicit(&log->view.flushed, memory_order_acquire);
}

int64_t log_segment_base(const struct log *log, int64_t offset)
{
    uint32_t at = log->segment_count - 1;

    while (at > 0 && log->segments[at]->base > offset) {
        at--;
    }
    return log->segments[at]->base;
}

void log_pin(struct log *log)
{
    (void)atomic_fetch_add_explicit(&log->pins, 1, memory_order_relaxed);
}

void log_unpin(struct log *log)
{
    must(atomic_fetch_sub_explicit(&log->pins, 1, memory_order_release) > 0);
}

uint64_t log_bytes(struct log *log)
{
    const struct view_list *list = view_list(&log->view);
    uint64_t bytes = 0;

    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        bytes += segment_bytes(list->segments[i]);
    }
    return bytes;
}

int64_t log_newest_ms(struct log *log)
{
    const struct view_list *list = view_list(&log->view);
    int64_t newest_ms = -1;

    for (uint32_t i = list == NULL ? 0 : list->count; i > 0 && newest_ms == -1;
         i--) {
        newest_ms = atomic_load_explicit(&list->segments[i - 1]->max_timestamp,
                                         memory_order_relaxed);
    }
    return log_tier_newest_ms(log, newest_ms);
}

/* After each change of the epochs. */
static void log_show_last_epoch(struct log *log)
{
    atomic_store_explicit(&log->last_epoch, epochs_last(&log->epochs),
                          memory_order_release);
}

bool log_assign_epoch(struct log *log, int32_t epoch, int64_t offset)
{
    int32_t last = epochs_last(&log->epochs);
    bool changed;

    if (log->no_epochs || epoch == last ||
        (epoch < last && offset != epochs_last_start(&log->epochs))) {
        return false;
    }
    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    changed = epochs_assign(&log->epochs, epoch, offset);
    log->epochs_changed = log->epochs_changed || changed;
    log_show_last_epoch(log);
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    return changed;
}

bool log_cut_epochs(struct log *log, int64_t start, int64_t end)
{
    bool changed;

    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    changed = epochs_cut_end(&log->epochs, end);
    changed = epochs_cut_start(&log->epochs, start) || changed;
    log_show_last_epoch(log);
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    return changed;
}

enum err log_begin_epoch(struct log *log, int32_t leader_epoch, struct why *why)
{
    if (log->broken) {
        return why_set(why, ERR_DISK, "the log cannot go on");
    }
    (void)log_assign_epoch(log, leader_epoch, log->next_offset);
    return ERR_NONE;
}

void log_end_epoch(struct log *log)
{
    log_append_drop(log, ERR_CANCELLED);
    if (log_cut_epochs(log, 0, log->end_offset)) {
        log->epochs_changed = true;
    }
}

const struct epochs *log_epochs(const struct log *log)
{
    return &log->epochs;
}

int64_t log_guessed_end(const struct log *log)
{
    return log->guessed_end;
}

int64_t log_next_offset(const struct log *log)
{
    return log->next_offset;
}

int32_t log_last_epoch(const struct log *log)
{
    return epochs_last(&log->epochs);
}

void log_epoch_end(struct log *log, int32_t leader_epoch, int32_t *found_epoch,
                   int64_t *end_offset)
{
    int64_t end = atomic_load_explicit(&log->view.end, memory_order_acquire);

    /* Who reads at the end knows the last one: no fetch of theirs locks. The
     * end was read before: no later epoch had begun below it. */
    if (leader_epoch >= 0 &&
        leader_epoch ==
            atomic_load_explicit(&log->last_epoch, memory_order_acquire)) {
        *found_epoch = leader_epoch;
        *end_offset = end;
        return;
    }
    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    epochs_end(&log->epochs, leader_epoch, end, found_epoch, end_offset);
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    log_tier_epoch_end(log, leader_epoch, found_epoch, end_offset);
}

int32_t log_local_epoch_of(struct log *log, int64_t offset)
{
    int32_t epoch;

    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    epoch = epochs_of(&log->epochs, offset);
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    return epoch;
}

int32_t log_epoch_of(struct log *log, int64_t offset)
{
    return log_tier_epoch_of(log, offset, log_local_epoch_of(log, offset));
}

static int32_t log_scan_epoch(void *arg, int64_t offset)
{
    return log_local_epoch_of(arg, offset);
}

void log_scan_init(struct log *log, struct scan *scan,
                   const struct lazy_handle *handle, uint64_t from,
                   uint64_t end)
{
    scan_init(scan, handle->file, from, end);
    scan->epoch_of = log_scan_epoch;
    scan->epoch_arg = log;
}

struct log_producers *log_producers_open(int64_t expiration_ms)
{
    struct producer_state *state = MEM_NEW(struct producer_state);

    producer_state_init(state, expiration_ms);
    return &state->producers;
}

void log_producers_close(struct log_producers *producers)
{
    struct producer_state *state;

    if (producers != NULL) {
        state = container_of(producers, struct producer_state, producers);
        producer_state_fini(state);
        mem_free(state);
    }
}
