/* log_handover.c - producer state for a copy that starts empty above offset 0,
 * or that has lost batches.
 *
 * The leader exports its state as of the copy's end. It takes it from memory if
 * memory still has a batch below that offset for every producer. Otherwise a
 * disk thread loads the state of a segment's base and adds the batches behind
 * it.
 *
 * An empty copy stores it as the state of its first segment, as a roll would.
 * Until that file exists the log lacks its producers, also after a crash.
 *
 * A damaged copy adds the export to its own state. A repair would bring the
 * producers of its lost batches too, but these may be deleted before that.
 * It takes only sequences: a repair needs its open transactions as they are. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_unsynced.h"
#include "storage/producer/producer_files_core.h"
#include "wire/lane_id.h"

/* The address is the key of all exports: they take one disk thread at most. */
static const char log_export_key;

/* Without any stored state, it adds the batches to the state from memory. */
static enum err log_export_replay(const struct log_export *export,
                                  struct producer_state *state)
{
    const struct view_list *list = export->list;
    uint32_t at = view_list_floor(list, export->offset);
    struct log_notes notes = {.log = export->log,
                              .producers = &state->producers,
                              .end = export->offset,
                              .wall_ms = export->wall_ms};
    enum err err = ERR_NONE;

    while (!log_load_producers(export->log, list->segments[at]->base, state)) {
        if (at == 0) {
            /* A replayed marker would end a later transaction in memory. */
            if (state->ledger.markers_end > list->segments[0]->base) {
                producer_state_clear(state);
            }
            break;
        }
        at--;
    }
    for (; !err && at < list->count && list->segments[at]->base < notes.end;
         at++) {
        int64_t high =
            at + 1 < list->count ? list->segments[at + 1]->base : export->end;

        err = log_replay_segment(&notes, list->segments[at], high, NULL);
    }
    return err;
}

/* On a disk thread. */
static void log_export_run(struct work *work)
{
    struct log_export *export = container_of(work, struct log_export, work);
    struct producer_state state;

    producer_state_init(&state, INT64_MAX);
    state.limit = export->producers_max;
    export->err = producer_files_decode_deep(
        &state, str_sub(export->bytes, export->count));
    if (!export->err && export->list != NULL) {
        export->err = log_export_replay(export, &state);
    }
    txn_ledger_fini(&state.ledger); /* the copy will have none of its markers */
    mem_free(export->bytes);
    export->bytes =
        producer_files_encode_deep(&state, export->offset, &export->count);
    producer_state_fini(&state);
}

static void log_export_done(struct work *work)
{
    struct log_export *export = container_of(work, struct log_export, work);
    struct log *log = export->log;

    if (export->list != NULL) {
        /* The stored state of a deleted segment may have been missed. */
        if (log->state != LOG_OPEN || log->broken ||
            log->segments[0]->base != export->list->segments[0]->base) {
            export->err = ERR_BUSY;
        }
        view_list_unref(export->list);
    }
    log_unpin(log);
    export->done(export);
}

void log_export_producers(struct log_export *export)
{
    struct log *log = export->log;
    char *kafka = NULL;
    size_t kafka_bytes = 0;

    must(log->state == LOG_OPEN && export->offset <= log->end_offset);
    log->producers->save(log->producers, export->offset, &kafka, &kafka_bytes,
                         &export->bytes, &export->count);
    mem_free(kafka);
    export->list = log_remembers_producers(log, export->offset)
                       ? NULL
                       : view_take(&log->view);
    export->end = log->end_offset;
    export->wall_ms = env_stamp_now(log->env);
    export->work = (struct work){.run = log_export_run,
                                 .done = log_export_done,
                                 .key = (uint64_t)(uintptr_t)&log_export_key};
    log_pin(log);
    env_work(log->env, &export->work);
}

/* Stores the producers as of the log's end, now or with the next sync. */
static enum err log_import_store(struct log *log)
{
    struct point_file *file = log_state_file(log, NULL, log->end_offset, true);
    enum err err;

    if (log->defers_syncs) {
        file->is_needed = true;
        flush_file(&log->flush, file);
        flush_renamed(&log->flush);
        return ERR_NONE;
    }
    point_lock_files(&log->flush.point);
    err = point_file_save(log->env->disk, file, NULL);
    point_unlock_files(&log->flush.point);
    point_files_free(file);
    return err ? err : disk_sync_folder(log->env->disk, log->folder, NULL);
}

/* Whether a later marker has made the entry's batches obsolete. It ends a lane
 * id. A client keeps its sequence, unless the marker has a higher epoch. */
static bool log_merge_is_obsolete(const struct log *log,
                                  const struct producer_entry *entry)
{
    const struct txn_ledger *ledger = log_ledger(log);
    const struct batch_header batch = {.producer_id = entry->producer_id,
                                       .producer_epoch = entry->epoch};
    bool is_duplicate;
    int64_t offset;

    if (entry->txn_first_offset < 0 && entry->coordinator_epoch < 0) {
        return false;
    }
    if (lane_id_is(entry->producer_id)) {
        return ledger == NULL ||
               open_txns_find(&ledger->open, entry->producer_id) == NULL;
    }
    return log->producers->check(log->producers, &batch, &is_duplicate,
                                 &offset) == ERR_INVALID_PRODUCER_EPOCH;
}

/* Notes the remembered batches of one producer. */
static void log_merge_producer(struct log_producers *producers,
                               const struct producer_entry *entry)
{
    for (uint8_t i = 0; i < entry->count; i++) {
        const struct producer_batch *it = &entry->batches[i];
        uint32_t sequence =
            (uint32_t)it->last_sequence - (uint32_t)it->offset_delta;
        const struct batch_header batch = {
            .base_offset = it->last_offset - it->offset_delta,
            .last_offset_delta = it->offset_delta,
            .max_timestamp = it->timestamp,
            .producer_id = entry->producer_id,
            .producer_epoch = entry->epoch,
            .base_sequence = (int32_t)(sequence & INT32_MAX)};

        producers->note(producers, &batch, entry->seen_ms);
    }
}

void log_merge_producers(struct log *log, const struct producer_state *more)
{
    const struct producer_entry *entry = NULL;
    int64_t base = log_active(log)->base;

    while ((entry = producer_state_next(more, entry)) != NULL) {
        if (!log_merge_is_obsolete(log, entry)) {
            log_merge_producer(log->producers, entry);
        }
    }
    if (base < log->end_offset && log_remembers_producers(log, base)) {
        flush_file(&log->flush, log_state_file(log, NULL, base, true));
    }
    flush_file(&log->flush, log_state_file(log, NULL, log->end_offset, true));
    flush_file(&log->flush,
               log_state_file(log, NAMES_STATE, log->end_offset, true));
    flush_renamed(&log->flush);
    log_flush(log);
}

bool log_doubts_producers(const struct log *log)
{
    return log->doubts_state;
}

/* Parts count from 0 in each transaction. If the log has lost a lane id's
 * marker, it would take the next transaction's parts for retries. */
static void log_forget_ended_parts(struct log *log,
                                   const struct producer_state *leader)
{
    const struct txn_ledger *ledger = log_ledger(log);

    for (uint32_t i = 0; ledger != NULL && i < ledger->open.count; i++) {
        int64_t id = ledger->open.items[i].producer_id;

        if (lane_id_is(id)) {
            const struct open_txn *open =
                open_txns_find(&leader->ledger.open, id);

            log->producers->forget(log->producers, id,
                                   open == NULL ? log->end_offset
                                                : open->first_offset);
        }
    }
}

static enum err log_import_missing(struct log *log, struct str bytes)
{
    struct producer_state state;
    enum err err;

    producer_state_init(&state, INT64_MAX);
    err = producer_files_decode_deep(&state, bytes);
    if (!err) {
        log_forget_ended_parts(log, &state);
        log_merge_producers(log, &state);
        log->doubts_state = false;
    }
    producer_state_fini(&state);
    return err;
}

enum err log_import_producers(struct log *log, struct str bytes)
{
    enum err err;

    must(log->state == LOG_OPEN);
    if (!log_lacks_producers(log)) {
        return log_import_missing(log, bytes);
    }
    err = log->producers->load(log->producers, STR_NULL, bytes,
                               env_stamp_now(log->env));
    if (err) {
        return err;
    }
    log->has_no_state = false;
    err = log_import_store(log);
    if (err) {
        log->has_no_state = true;
        log->producers->reset(log->producers);
    }
    return err;
}

enum err log_import_unsynced(struct log *log, struct str bytes)
{
    enum err err;

    log->defers_syncs = true;
    err = log_import_producers(log, bytes);
    log->defers_syncs = false;
    return err;
}

enum err log_rewind(struct log *log, int64_t offset)
{
    struct point_file *state = log_state_file(log, NULL, offset, true);
    enum err err;

    must(log_local_start(log) == log->end_offset && offset < log->end_offset);
    err = log_restart_at(log, offset, NULL);
    if (!err && state != NULL && log_lacks_producers(log)) {
        err = log_import_producers(log, str_sub(state->bytes, state->count));
    }
    point_files_free(state);
    return err;
}
