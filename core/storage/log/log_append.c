/* log_append.c - from log_append() to the answer.
 *
 * Happy path:
 * 1. log_append() asks the producers, gives the offsets, queues.
 * 2. At the end of the turn the queue is written with one writev, indexed, and
 *    each append is answered; with flush_commit a sync is asked for.
 * 3. The flushed end passes the batch: whoever waits for the disk goes on.
 *
 * A batch that does not fit begins a new segment: the old one's indexes are
 * completed, its producers' state is stored once it is synced.
 *
 * A full disk refuses: what was queued is answered with ERR_FULL, and the
 * producers are told that it was given back. Any other failed write ends the
 * log.
 *
 * Invariants:
 * 1. What is in the queue, or on its way from it, was taken by the producers
 *    and is not settled; all else is.
 * 2. An append is answered once, in the turn after which it is settled or given
 *    back. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/disk_meter.h"
#include "storage/files/names.h"
#include "storage/log/retain_core.h"
#include "io/loop/volume.h"

enum {
    LOG_PARTS_MAX = 256,
    /* A loop appends so much before it asks the disk again, and only a share of
     * the room and of the reserve: other loops may use that room up meanwhile.
     * A larger batch asks alone. */
    LOG_ROOM_BYTES = 16 << 20,
    LOG_ROOM_SHARES = 16,
    LOG_ROOM_MS = 1000,
};

/* Batches that will be written together, to the active segment; and one more
 * where it comes to nothing, to be refused in its place. */
struct log_gather {
    struct iovec parts[LOG_PARTS_MAX + 1];
    struct log_append *appends[LOG_PARTS_MAX + 1];
    int count;
    uint64_t bytes;
};

static void log_write_queue(struct log *log);

/* At the end of the turn; a duplicate not before what it is one of. */
static void log_answer(struct log *log, struct log_append *append, enum err err)
{
    append->err = err;
    list_push(&log->answered, &append->node);
}

/* The end of the turn: write, then call back. */
static void log_append_run(struct env_task *task)
{
    struct log *log = container_of(task, struct log, task);
    struct list answered;
    struct list *node;

    if (log->state == LOG_OPEN) {
        log_write_queue(log);
    }
    list_init(&answered);
    list_move(&log->answered, &answered);
    while ((node = list_pop(&answered)) != NULL) {
        struct log_append *append = log_append_of(node);

        append->done(append, append->err);
    }
}

static void log_flush_fire(struct env_timer *timer)
{
    log_flush(container_of(timer, struct log, flush_timer));
}

void log_append_init(struct log *log)
{
    list_init(&log->queue);
    list_init(&log->answered);
    log->task.run = log_append_run;
    log->flush_timer.fire = log_flush_fire;
}

/* All logs of a process share a volume, and this: whether appends were refused
 * for want of space, and that was told. */
static _Atomic bool log_volume_is_full;

/* The bytes that all logs of the process have accepted, but not yet written.
 * The volume still counts them as free. */
static _Atomic int64_t log_unwritten_bytes;

static void log_enqueue(struct log *log, struct log_append *append)
{
    log->queued_bytes += append->bytes;
    (void)atomic_fetch_add(&log_unwritten_bytes, append->bytes);
    list_push(&log->queue, &append->node);
}

static void log_note_queue_empty(struct log *log)
{
    (void)atomic_fetch_sub(&log_unwritten_bytes, log->queued_bytes);
    log->queued_bytes = 0;
}

/* An append was refused. Tells the first; clients retry for as long as it
 * takes. */
static void log_tell_full(struct log *log)
{
    disk_meter_set_refusing(true);
    if (atomic_exchange(&log_volume_is_full, true)) {
        return;
    }
    if (volume_lacks_inodes(log->folder)) {
        trace(TRACE_WARN,
              "appends to \"%s\" are refused: " VOLUME_INODES_REMEDY,
              log->folder);
        return;
    }
    trace(TRACE_WARN,
          "appends are refused: \"%s\" is on a volume with %llu KiB left, of "
          "which %llu KiB are kept free; free some space",
          log->folder,
          (unsigned long long)disk_free_bytes(log->env->disk, log->folder) >>
              10,
          (unsigned long long)log->config.reserve_bytes >> 10);
}

/* Asks the disk how much the logs of this loop may append before they have to
 * ask again. */
static void log_measure_room(struct log *log, uint32_t bytes, int64_t now_ms)
{
    struct env *env = log->env;
    int64_t wanted = MAX((int64_t)bytes, (int64_t)LOG_ROOM_BYTES);
    int64_t unwritten = atomic_load(&log_unwritten_bytes);
    uint64_t left = disk_free_bytes(env->disk, log->folder);
    int64_t room = (int64_t)MIN(left, (uint64_t)INT64_MAX) -
                   log->config.reserve_bytes - unwritten;
    int64_t share =
        MIN(MIN(room, log->config.reserve_bytes) / LOG_ROOM_SHARES, wanted);

    env->free_bytes = MIN(MAX(share, (int64_t)bytes), room);
    env->free_until_ms = now_ms + LOG_ROOM_MS;
    env->was_short = left < log_short_bytes(log);
    if (room >= wanted &&
        atomic_load_explicit(&log_volume_is_full, memory_order_relaxed) &&
        !volume_lacks_inodes(log->folder) &&
        atomic_exchange(&log_volume_is_full, false)) {
        disk_meter_set_refusing(false);
        trace(TRACE_INFO, "appends are accepted: there is space again");
    }
}

/* Whether so many bytes may be appended. If so, it counts them. */
static bool log_take_room(struct log *log, uint32_t bytes)
{
    struct env *env = log->env;
    int64_t now_ms = env_now_ms(env);

    if (log->config.reserve_bytes == 0) {
        return true;
    }
    if (env->free_bytes < (int64_t)bytes || now_ms >= env->free_until_ms) {
        log_measure_room(log, bytes, now_ms);
    }
    if (env->free_bytes < (int64_t)bytes) {
        return false;
    }
    env->free_bytes -= bytes;
    return true;
}

/* Whether the log has room. Whoever it has none for comes again, with this
 * batch first. */
static enum err log_append_fits(struct log *log, struct log_append *append,
                                const struct batch_header *batch)
{
    enum err err = ERR_NONE;

    if (append->bytes > (uint64_t)log->config.segment_bytes) {
        err = ERR_RECORD_LIST_TOO_LARGE;
    } else if (append->from_client && !log_take_room(log, append->bytes)) {
        err = ERR_FULL;
        log_tell_full(log);
    }
    if (err && append->from_client && log->producers != NULL) {
        log->producers->refuse(log->producers, batch, env_stamp_now(log->env));
    }
    return err;
}

/* What refuses a batch before it has an offset. */
static enum err log_append_check(struct log *log, struct log_append *append,
                                 const struct batch_header *batch)
{
    if (log->state != LOG_OPEN) {
        return ERR_CLOSED;
    }
    if (log->broken) {
        return ERR_DISK;
    }
    if (append->from_client && !append->is_in_order && log->producers != NULL) {
        enum err err = log->producers->check(
            log->producers, batch, &append->duplicate, &append->base_offset);

        if (err || append->duplicate) {
            append->last_offset =
                append->base_offset + batch->last_offset_delta;
            return err;
        }
    }
    if (append->as_given && batch->base_offset < log->next_offset) {
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    return log_append_fits(log, append, batch);
}

/* The batch takes its place at the log's end. */
static void log_place(struct log *log, struct log_append *append,
                      struct batch_header *batch)
{
    int64_t base = append->as_given ? batch->base_offset : log->next_offset;

    if (!append->as_given) {
        batch_set_base_offset(append->batch, base);
        batch_set_leader_epoch(append->batch, epochs_for(&log->epochs, base,
                                                         append->leader_epoch));
    }
    batch->base_offset = base;
    append->base_offset = base;
    append->last_offset = base + batch->last_offset_delta;
    log->next_offset = append->last_offset + 1;
    if (list_is_empty(&log->queue)) {
        log->queued_wall_ms = env_wall_ms(log->env);
    }
    if (log->producers != NULL) {
        log->producers->take(log->producers, batch,
                             env_stamp_time(log->env, log->queued_wall_ms));
    }
}

void log_append(struct log *log, struct log_append *append)
{
    struct batch_header batch;
    enum err err = batch_header_parse(append->batch, append->bytes, &batch);

    must(err == ERR_NONE && (uint32_t)batch.bytes == append->bytes);
    append->duplicate = false;
    append->base_offset = -1;
    append->last_offset = -1;
    err = log_append_check(log, append, &batch);
    if (err || append->duplicate) {
        log_answer(log, append, err);
    } else {
        log_place(log, append, &batch);
        log_enqueue(log, append);
    }
    log->task.may_wait = append->from_client;
    env_soon(log->env, &log->task);
}

/* State of the producers as of offset, as a file to be: our own (deep) or
 * Kafka's. name: NULL for <offset>.producers or .snapshot. NULL: there is
 * none. */
struct point_file *log_state_file(struct log *log, const char *name,
                                  int64_t offset, bool deep)
{
    const struct wal *wal = log->flush.wal.member.wal;
    struct point_file *file = NULL;
    char path[NAMES_PATH_BYTES];
    char *kafka = NULL;
    char *ours = NULL;
    size_t kafka_bytes = 0;
    size_t our_bytes = 0;

    if (log->producers == NULL || log_lacks_producers(log)) {
        return NULL;
    }
    log->producers->saves_runs = wal != NULL && wal_is_allowed(wal);
    log_aborts_prove(log, offset);
    log->producers->save(log->producers, offset, &kafka, &kafka_bytes, &ours,
                         &our_bytes);
    mem_free(deep ? kafka : ours);
    if ((deep ? ours : kafka) == NULL) {
        return NULL;
    }
    if (name != NULL) {
        names_join(path, log->folder, name);
    } else {
        names_path(path, log->folder, offset,
                   deep ? NAMES_DEEP : NAMES_SNAPSHOT);
    }
    file = MEM_NEW(struct point_file);
    *file = (struct point_file){.path = mem_dupz(path),
                                .bytes = deep ? ours : kafka,
                                .count = deep ? our_bytes : kafka_bytes,
                                .offset = offset,
                                .is_kafka = !deep,
                                .is_synced = deep && name == NULL};
    return file;
}

/* A failed roll may leave an empty file. If the old segment grew beyond that
 * file's base, a start would report damage, so the log ends instead. */
static enum err log_create_segment(struct log *log, struct segment **out,
                                   struct why *why)
{
    struct disk *disk = log->env->disk;
    enum err err = segment_create(disk, log->folder, log->end_offset, out, why);
    char path[NAMES_PATH_BYTES];
    int64_t wall_ms;

    names_path(path, log->folder, log->end_offset, NAMES_LOG);
    if (err == ERR_DISK &&
        disk_modified_ms(disk, path, &wall_ms, NULL) != ERR_NOT_FOUND) {
        log_fail(log, why);
    }
    return err;
}

/* Begins a segment at the log's end. The old one's indexes are complete before
 * it ends: a start takes a sealed segment's as they are. Errors: ERR_FULL,
 * ERR_LIMIT, ERR_DISK: nothing has changed. */
enum err log_roll(struct log *log, struct why *why)
{
    struct segment *old = log_active(log);
    struct segment *fresh = NULL;
    int64_t base = log->end_offset;
    enum err err = segment_seal(old, why);

    if (!err) {
        err = log_create_segment(log, &fresh, why);
    } else if (!file_err_passes(err)) {
        log_fail(log, why);
    }
    if (err) {
        return err;
    }
    fresh->created_ms = env_wall_ms(log->env);
    log->queued_wall_ms = fresh->created_ms; /* or its age would be negative */
    log->unchanged = false;
    log->must_roll = false;
    err = log_mark_start(log, log_local_start(log), NULL);
    (void)err; /* the next roll tries again */
    log_push_segment(log, fresh);
    log_publish(log);
    flush_sealed(&log->flush, old);
    flush_moved(&log->flush, log_end_mark(log));
    flush_renamed(&log->flush);
    /* Ours first: Kafka's, which knows less, is never there alone. */
    flush_file(&log->flush, log_state_file(log, NULL, base, true));
    flush_file(&log->flush, log_state_file(log, NULL, base, false));
    log_flush(log);
    return ERR_NONE;
}

static bool log_must_roll(struct log *log, const struct log_gather *gather,
                          const struct batch_header *batch)
{
    const struct segment *active = log_active(log);
    uint64_t offsets = index_count(&active->offsets) + (uint64_t)gather->count;
    uint64_t times = index_count(&active->times) + (uint64_t)gather->count;
    struct retain_roll roll = {
        .base = active->base,
        .bytes = segment_bytes(active) + gather->bytes,
        .first_timestamp = active->first_timestamp,
        .created_ms = active->created_ms,
        .index_bytes = MAX((offsets + 1) * index_entry_bytes(INDEX_OFFSETS),
                           (times + 2) * index_entry_bytes(INDEX_TIMES)),
        .batch_bytes = (uint32_t)batch->bytes,
        .batch_last_offset = batch_last_offset(batch),
        .batch_max_timestamp = batch->max_timestamp,
        .wall_ms = log->queued_wall_ms,
        .segment_bytes =
            log->config.roll_bytes > 0
                ? MIN(log->config.roll_bytes, log->config.segment_bytes)
                : log->config.segment_bytes,
        .segment_ms = log->config.segment_ms,
        .segment_index_bytes = log->config.segment_index_bytes};

    return log->must_roll || retain_must_roll(&roll);
}

/* Fails all gathered and queued appends, in their order. */
static void log_refuse_queue(struct log *log, struct log_gather *gather,
                             enum err err)
{
    struct list *node;

    if (err == ERR_FULL && log->config.reserve_bytes > 0) {
        log_tell_full(log); /* the quorum speaks for its own log */
    }
    for (int i = 0; i < gather->count; i++) {
        log_answer(log, gather->appends[i], err);
    }
    gather->count = 0;
    while ((node = list_pop(&log->queue)) != NULL) {
        log_answer(log, log_append_of(node), err);
    }
    log_note_queue_empty(log);
    /* A duplicate of a failed append fails too. */
    list_each(answered, &log->answered)
    {
        struct log_append *append = log_append_of(answered);

        if (append->duplicate && append->base_offset >= log->end_offset) {
            append->duplicate = false;
            append->err = err;
        }
    }
    log->next_offset = log->end_offset;
    if (log->producers != NULL) {
        log->producers->give_back(log->producers);
    }
}

/* One append is in the file: indexes it, moves the end. */
static void log_wrote(struct log *log, struct log_append *append)
{
    struct batch_header batch;
    struct why why;
    enum err err = batch_header_parse(append->batch, append->bytes, &batch);

    must(err == ERR_NONE);
    log_txn_wrote(log, &batch, append->batch);
    err = segment_note(log_active(log), &batch,
                       log->config.index_interval_bytes, &why);
    if (err && !file_err_passes(err)) {
        log_fail(log, &why);
    }
    (void)log_assign_epoch(log, batch.leader_epoch, batch.base_offset);
    flush_for(&log->flush, append->client);
    log_set_end(log, append->last_offset + 1);
    log->unflushed_records += batch.record_count;
    log_answer(log, append, ERR_NONE);
}

/* Removes what a write left on a full disk. Any other failure ends the log. */
static void log_undo_write(struct log *log, enum err err, struct why *why)
{
    if (err == ERR_LIMIT) {
        return; /* the file was not even open */
    }
    if (err != ERR_FULL || segment_take_back(log_active(log), why)) {
        log_fail(log, why);
        return;
    }
    /* Only a direct sync stores the new length. Without it, a power cut could
     * leave refused batches behind those that the write-ahead log restores. */
    flush_wrote(&log->flush, log_active(log), log_end_mark(log));
    flush_bar_wal(&log->flush);
}

static enum err log_write_gathered(struct log *log, struct log_gather *gather)
{
    struct segment *active = log_active(log);
    int64_t from = log->end_offset;
    struct why why;
    enum err err;

    if (gather->count == 0) {
        return ERR_NONE;
    }
    err = segment_write(active, gather->parts, gather->count, &why);
    if (err) {
        log_undo_write(log, err, &why);
        return err;
    }
    segment_note_fresh(active, segment_bytes(active), env_wall_ms(log->env));
    for (int i = 0; i < gather->count; i++) {
        log_wrote(log, gather->appends[i]);
    }
    if (log->producers != NULL) {
        log->producers->settle(log->producers, log->end_offset);
    }
    segment_make_room(active, (uint64_t)log->config.room_bytes);
    flush_wrote(&log->flush, active, log_end_mark(log));
    log_flush_epochs(log);
    if (log->config.flush_commit) {
        flush_offer(&log->flush, from, gather->parts, gather->count);
    }
    gather->count = 0;
    gather->bytes = 0;
    return ERR_NONE;
}

/* Asks for a sync where the settings want one. */
static void log_write_flush(struct log *log)
{
    const struct log_config *config = &log->config;

    if (flush_is_clean(&log->flush)) {
        return;
    }
    if (config->flush_commit || open_files_are_scarce() ||
        log->unflushed_records >= config->flush_messages) {
        log_flush(log);
    } else if (config->flush_ms < INT64_MAX && !log->flush_timer_set) {
        log->flush_timer_set = true;
        env_timer_set(log->env, &log->flush_timer, config->flush_ms);
    }
}

/* Once, until one is begun: while a disk is full each append finds out. */
static void log_tell_roll(struct log *log, enum err err, const struct why *why)
{
    if (err && !log->roll_failed) {
        trace(TRACE_WARN, "cannot begin a segment: %s", why->text);
    }
    log->roll_failed = err != ERR_NONE;
}

/* One more is to be written: what was gathered goes first where it does not
 * fit, or belongs to a segment that ends. */
static enum err log_gather_add(struct log *log, struct log_gather *gather,
                               struct log_append *append)
{
    struct batch_header batch;
    struct why why;
    enum err err = batch_header_parse(append->batch, append->bytes, &batch);

    must(err == ERR_NONE);
    if (gather->count == LOG_PARTS_MAX || log_must_roll(log, gather, &batch)) {
        err = log_write_gathered(log, gather);
        if (!err && log_must_roll(log, gather, &batch)) {
            err = log_roll(log, &why);
            log_tell_roll(log, err, &why);
        }
    }
    gather->parts[gather->count] = (struct iovec){append->batch, append->bytes};
    gather->appends[gather->count++] = append;
    gather->bytes += append->bytes;
    return err;
}

/* Somebody may have deleted, replaced or shortened the active segment's file.
 * Reports that, and lets the next batch begin a new segment. */
static void log_check_active(struct log *log)
{
    struct segment *active = log_active(log);
    int64_t now_ms = env_now_ms(log->env);
    struct lazy_handle *handle = NULL;
    struct segment_spot spot;
    struct file_info info;
    enum err err;

    if (now_ms == log->looked_ms) {
        return;
    }
    log->looked_ms = now_ms;
    err = segment_take(active, &handle, NULL);
    err = err ? err : file_stat(handle->file, &info, NULL);
    lazy_handle_unref(handle);
    if (err || (!info.is_unlinked && info.bytes >= segment_bytes(active))) {
        return;
    }
    log->must_roll = active->base < log->end_offset;
    if (!log->must_roll) {
        lazy_file_reset(&active->log); /* the write creates it again */
        flush_renamed(&log->flush);
    } else if (info.is_unlinked) {
        err = segment_hold(active, NULL); /* a scan copies it from there */
        (void)err;
        log_damage_report(log,
                          &(struct log_damage){.from = active->base,
                                               .to = log->end_offset,
                                               .base = active->base,
                                               .cause = LOG_DAMAGE_MISSING},
                          "the segment file was deleted or replaced");
    } else {
        err = log_find_batch(log, log->segment_count - 1, log->end_offset - 1,
                             &spot);
        (void)err; /* the search has reported the lost offsets */
    }
}

static void log_write_queue(struct log *log)
{
    struct log_gather gather;
    struct list *node;
    enum err err = ERR_NONE;

    gather.count = 0;
    gather.bytes = 0;
    if (!list_is_empty(&log->queue)) {
        log_check_active(log);
    }
    while (!err && (node = list_pop(&log->queue)) != NULL) {
        err = log_gather_add(log, &gather, log_append_of(node));
    }
    if (!err) {
        err = log_write_gathered(log, &gather);
    }
    if (err) {
        log_refuse_queue(log, &gather, err);
    } else {
        log_note_queue_empty(log);
    }
    log_write_flush(log); /* of what was written before */
}

static bool log_fits_half_reserve(const struct log *log, uint32_t bytes)
{
    return disk_free_bytes(log->env->disk, log->folder) >=
           (uint64_t)(log->config.reserve_bytes / 2 +
                      atomic_load(&log_unwritten_bytes) + bytes);
}

enum err log_append_now(struct log *log, struct log_append *appends, int count,
                        bool is_urgent)
{
    uint32_t bytes = 0;

    must(log->state == LOG_OPEN && list_is_empty(&log->queue) && count > 0);
    for (int i = 0; i < count; i++) {
        bytes += appends[i].bytes;
    }
    if (!log_take_room(log, bytes) &&
        !(is_urgent && log_fits_half_reserve(log, bytes))) {
        log_tell_full(log);
        return ERR_FULL;
    }
    for (int i = 0; i < count; i++) {
        struct batch_header batch;

        must(!batch_header_parse(appends[i].batch, appends[i].bytes, &batch));
        log_place(log, &appends[i], &batch);
        log_enqueue(log, &appends[i]);
    }
    log_write_queue(log);
    for (int i = 0; i < count; i++) {
        list_remove(&appends[i].node);
    }
    return appends[count - 1].err;
}

void log_append_drop(struct log *log, enum err err)
{
    struct log_gather none = {.count = 0};

    if (!list_is_empty(&log->queue)) {
        log_refuse_queue(log, &none, err);
        env_soon(log->env, &log->task);
    }
}

void log_append_write_queued(struct log *log)
{
    /* An empty queue asks for no sync either: of a log that nobody wrote to. */
    if (!log->broken && !log->removing && !list_is_empty(&log->queue)) {
        log_write_queue(log);
    }
}

void log_append_stop(struct log *log)
{
    log_append_write_queued(log);
    log_append_drop(log, ERR_CLOSED);
    env_timer_stop(log->env, &log->flush_timer);
    env_soon(log->env, &log->task);
}
