/* restore_logs.c - see restore_logs.h.
 *
 * The batches go through a real log, as on a follower, so the folders get the
 * segments, indexes and small files of a clean stop. A log needs a loop: each
 * turn copies one block, or closes one log. */
#include "tools/backup/restore_logs.h"

#include "tools/backup/reread.h"
#include "tools/backup/restore_txn_core.h"
#include "metadata/model/mirror_core.h"
#include "base/mem.h"
#include "tools/client/client_topic.h"
#include "storage/log/log.h"
#include "storage/files/small_files.h"
#include "io/loop/loop.h"
#include "wire/batch.h"

enum { RESTORE_PRODUCER_EXPIRATION_MS = 24 * 3600 * 1000 };

struct restorer {
    const struct backup_store *store;
    const struct state *state;
    const char *folder;
    const struct report *report;
    struct loops *loops;
    struct env *env;
    struct disk disk;           /* the real one, without syncs */
    _Atomic enum err close_err; /* disk threads close files too */
    struct env_timer turn;
    int64_t done_bytes;
    int64_t total_bytes;
    enum err err; /* the first one */
    struct why *why;
    size_t topics_at;
    struct recover_age *age; /* of the topic */
    struct topic *topic;     /* the partition that is being written: */
    int32_t index;
    char *path;
    struct manifest_partition files;
    struct reread_cursor reader;
    struct restore_txns txns;
    struct log_producers *producers;
    struct log *log;
    bool has_batches;
};

/* One sync of the finished folder is much faster than several for each log. */
static enum err restorer_skip_sync(struct file *file, struct why *why)
{
    (void)file;
    (void)why;
    return ERR_NONE;
}

static enum err restorer_skip_folder_sync(struct disk *disk, const char *path,
                                          struct why *why)
{
    (void)disk;
    (void)path;
    (void)why;
    return ERR_NONE;
}

/* Without a sync, only this call may report that a write has failed. */
static enum err restorer_close_file(struct file *file, struct why *why)
{
    struct restorer *r = container_of(file->disk, struct restorer, disk);
    enum err err = disk_real()->ops->close(file, why);

    if (err) {
        r->close_err = err;
    }
    return err;
}

static void restorer_note(struct restorer *r, enum err err,
                          const struct why *why)
{
    if (err && !r->err) {
        r->err = err;
        *r->why = *why;
    }
}

static void restorer_log_failed(void *arg, const struct why *why)
{
    restorer_note(arg, ERR_DISK, why);
}

static struct log_config restorer_config(const struct topic_settings *settings)
{
    return (struct log_config){
        .segment_bytes = settings->segment_bytes,
        .segment_ms = settings->segment_ms,
        .segment_index_bytes = settings->segment_index_bytes,
        .index_interval_bytes = settings->index_interval_bytes,
        .retention_ms = -1,
        .retention_bytes = -1,
        .flush_messages = INT64_MAX,
        .flush_ms = INT64_MAX};
}

static void restorer_note_time(struct restorer *r, int64_t time_ms)
{
    if (time_ms >= 0) {
        r->age->oldest_ms = MIN(r->age->oldest_ms, time_ms);
        r->age->newest_ms = MAX(r->age->newest_ms, time_ms);
    }
}

/* A topic that was deleted during the backup has no files. A journal starts
 * empty, because it holds only the state of producers. A log begins behind the
 * records that the store has, also if its files are missing or old. */
static void restorer_choose_files(struct restorer *r, const char *name)
{
    const struct manifest_partition *files =
        manifest_find(&r->store->finished, str_of(name));
    const struct tier_partition *tier = r->topic->partitions[r->index].tier;

    r->files = files != NULL ? *files : (struct manifest_partition){0};
    if (r->topic->is_lanes) {
        r->done_bytes += manifest_partition_bytes(&r->files);
        r->files = (struct manifest_partition){0};
    }
    r->reader =
        (struct reread_cursor){.store = r->store, .partition = &r->files};
    r->has_batches = false;
    r->txns = (struct restore_txns){
        .state = r->state,
        .partition = {r->topic->id, r->index},
        .leader_epoch = r->topic->partitions[r->index].leader_epoch,
        .is_incomplete = r->files.is_incomplete,
        .now_ms = r->store->finished.began_ms};
    r->files.start = MAX(r->files.start, backup_stored_end(r->topic, r->index));
    if (tier != NULL && r->files.start == tier->tiered_end) {
        restore_txns_continue(&r->txns, tier);
    }
    for (int32_t i = 0; tier != NULL && i < tier->objects.count; i++) {
        restorer_note_time(r, tier_partition_at(tier, i)->newest_at_ms);
    }
}

static enum err restorer_open(struct restorer *r, struct why *why)
{
    struct log_recovery recovery;
    struct log_options options = {.topic = r->topic->name,
                                  .partition = r->index,
                                  .topic_id = r->topic->id,
                                  .config =
                                      restorer_config(&r->topic->settings),
                                  .failed = restorer_log_failed,
                                  .failed_arg = r};

    r->path = mem_printf("%s/%s-%d", r->folder, r->topic->name.ptr, r->index);
    restorer_choose_files(r, r->path + strlen(r->folder) + 1);
    r->producers = log_producers_open(RESTORE_PRODUCER_EXPIRATION_MS);
    options.folder = r->path;
    options.producers = r->producers;
    return log_open(r->env, &options, &r->log, &recovery, why);
}

static enum err restorer_begin_at(struct restorer *r, int64_t offset,
                                  struct why *why)
{
    return offset > 0 ? log_restart_at(r->log, offset, why) : ERR_NONE;
}

static enum err restorer_append(struct restorer *r, struct str batches,
                                struct why *why)
{
    enum err err = log_copy(r->log, batches, INT32_MAX);

    return err ? why_set(why, err, "could not write \"%s\": %s", r->path,
                         err_text(err))
               : ERR_NONE;
}

/* Leaves out the batches that lie wholly below the start. */
static enum err restorer_write(struct restorer *r, uint8_t *batches,
                               size_t bytes, struct why *why)
{
    size_t skipped = 0;
    enum err err = ERR_NONE;

    for (size_t at = 0; !err && at < bytes; at += batch_bytes(batches + at)) {
        struct batch_header batch;

        err = batch_header_parse(batches + at, bytes - at, &batch);
        if (!err && batch_last_offset(&batch) < r->files.start) {
            skipped += (size_t)batch.bytes;
        } else if (!err && !r->has_batches) {
            r->has_batches = true;
            err = restorer_begin_at(r, MIN(batch.base_offset, r->files.start),
                                    why);
        }
        if (!err && r->has_batches) {
            restore_txns_note(&r->txns, batches + at, &batch);
            restorer_note_time(r, batch.max_timestamp);
        }
        backup_clear_producer(batches + at);
    }
    return err ? err
               : restorer_append(r, str_sub(batches + skipped, bytes - skipped),
                                 why);
}

/* After the last batch: ends the open transactions, and sets the start. */
static enum err restorer_finish(struct restorer *r, struct why *why)
{
    int64_t start = r->files.start;
    uint8_t marker[MARKER_BYTES];
    enum err err = r->has_batches ? ERR_NONE : restorer_begin_at(r, start, why);

    /* In a mirrored topic, the next offsets and markers are the source's. */
    while (!err && !mirror_is_read_only(r->topic->settings.mirror) &&
           restore_txns_close(&r->txns, marker)) {
        err = restorer_append(r, str_sub(marker, sizeof(marker)), why);
    }
    log_set_visible_end(r->log, log_end_offset(r->log));
    if (!err && start > log_local_start(r->log)) {
        err = log_store_start(r->log, start, why);
        err = err ? err : log_raise_start(r->log, start, why);
    }
    return err;
}

static void restorer_closed(void *arg)
{
    struct restorer *r = arg;
    struct why why;

    if (!r->err && r->has_batches && r->files.compacted > 0) {
        restorer_note(
            r,
            small_files_save_clean(r->env->disk, r->path,
                                   MIN(r->files.compacted, r->files.end), &why),
            &why);
    }
    reread_close(&r->reader);
    restore_txns_fini(&r->txns);
    log_producers_close(r->producers);
    mem_free(r->path);
    r->log = NULL;
    env_timer_set(r->env, &r->turn, 0);
}

static void restorer_copy(struct restorer *r)
{
    struct why why = {"interrupted"};
    uint8_t *batches = NULL;
    size_t bytes = 0;
    enum err err = client_stop
                       ? ERR_CANCELLED
                       : reread_next(&r->reader, &batches, &bytes, &why);

    if (!err) {
        err = bytes > 0 ? restorer_write(r, batches, bytes, &why)
                        : restorer_finish(r, &why);
    }
    restorer_note(r, err, &why);
    r->done_bytes += (int64_t)bytes;
    r->report->progress(r->report->arg, "restoring", r->done_bytes,
                        r->total_bytes);
    if (r->err || bytes == 0) {
        log_close(r->log, restorer_closed, r);
    } else {
        env_timer_set(r->env, &r->turn, 0);
    }
}

/* False: there is no further partition. */
static bool restorer_advance(struct restorer *r)
{
    if (r->topic != NULL && ++r->index < r->topic->partitions_count) {
        return true;
    }
    r->age += r->topic != NULL;
    r->index = 0;
    if (!topics_next(&r->state->topics, &r->topics_at, &r->topic)) {
        return false;
    }
    *r->age = (struct recover_age){r->topic->id, INT64_MAX, -1};
    return true;
}

static void restorer_turn(struct env_timer *timer)
{
    struct restorer *r = container_of(timer, struct restorer, turn);
    struct why why = {{0}};

    if (r->log != NULL) {
        restorer_copy(r);
    } else if (r->err || !restorer_advance(r)) {
        loops_stop(r->loops);
    } else {
        restorer_note(r, restorer_open(r, &why), &why);
        if (r->log == NULL) {
            restorer_closed(r);
        } else {
            restorer_copy(r);
        }
    }
}

static void restorer_start(void *arg)
{
    restorer_turn(&((struct restorer *)arg)->turn);
}

enum err restore_logs(const struct backup_store *store,
                      const struct state *state, const char *folder,
                      const struct report *report, struct recover_age *ages,
                      struct why *why)
{
    struct disk_ops ops = *disk_real()->ops;
    struct restorer r = {.store = store,
                         .state = state,
                         .folder = folder,
                         .report = report,
                         .age = ages,
                         .disk = {&ops},
                         .turn.fire = restorer_turn,
                         .total_bytes = manifest_bytes(&store->finished),
                         .why = why};
    enum err err = loops_open(1, 1, &r.loops, why);

    if (err) {
        return err;
    }
    ops.close = restorer_close_file;
    ops.sync = restorer_skip_sync;
    ops.sync_folder = restorer_skip_folder_sync;
    r.env = loop_env(loops_at(r.loops, 0));
    r.env->disk = &r.disk;
    loops_run(r.loops, restorer_start, &r);
    loops_close(r.loops);
    if (!r.err && r.close_err) {
        return why_set(why, r.close_err, "could not write to \"%s\": %s",
                       folder, err_text(r.close_err));
    }
    return r.err;
}
