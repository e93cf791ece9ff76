/* worker_tables.c - reads the state and the lookups into memory. */
#include "tools/pipeline/worker_private.h"

#include "base/mem.h"
#include "base/units.h"
#include "tools/pipeline/state_record_core.h"
#include "wire/checkpoint_record.h"
#include <inttypes.h>

/* A topic's history may hold keys that its later records delete. So the limit
 * is exact only at the end, and until then this much more is allowed. */
enum { WORKER_HISTORY_BYTES = 256 << 20 };

static bool worker_table_has_room(const struct worker_table *table)
{
    return worker_tables_bytes(table->worker) <=
           table->worker->memory_bytes + WORKER_HISTORY_BYTES;
}

size_t worker_state_room_bytes(const struct worker *worker)
{
    size_t lookups_bytes =
        worker_tables_bytes(worker) - store_bytes(worker->state.store);

    return worker->memory_bytes - MIN(worker->memory_bytes, lookups_bytes);
}

static bool worker_take_state(void *arg, const struct receiver_record *record)
{
    struct store_entry entry = state_record_read(record->record);
    struct worker_table *table = arg;

    if (str_eq(entry.key, STR_LIT(""))) {
        struct str text = checkpoint_record_text(record->record);

        mem_free(table->checkpoint);
        table->checkpoint = str_dup(str_is_null(text) ? STR_LIT("") : text);
        return true;
    }
    if (!str_is_null(entry.key)) {
        store_load(table->store, &entry);
    }
    return worker_table_has_room(table);
}

static bool worker_take_row(void *arg, const struct receiver_record *record)
{
    struct worker_table *table = arg;

    if (worker_is_old_null(table->worker, record->record)) {
        table->has_old_null = true;
        return false;
    }
    lookup_table_load(
        table->rows,
        &(struct lookup_row){record->record->key, record->record->value,
                             record->partition, record->timestamp_ms,
                             record->record->headers});
    return worker_table_has_room(table);
}

/* Reads each partition up to its `end`. If that is not set, the last stable
 * offset of the first answer becomes the end, so that a busy topic is not read
 * for ever. */
static enum err worker_table_read(struct worker_table *table)
{
    struct worker *worker = table->worker;
    struct receiver *receiver = &table->receiver;

    for (int wait_ms = 0; !receiver_is_done(receiver);
         wait_ms = CLOCK_WAIT_MS_MAX) {
        enum err err = wait_ms > 0 && worker_is_stopping
                           ? why_set(&worker->why, ERR_CANCELLED,
                                     "its worker has got SIGTERM")
                           : receiver_poll(receiver, wait_ms, &worker->why);

        err = err ? err : worker_heartbeat(worker);
        if (err) {
            return err;
        }
        for (int32_t i = 0; i < receiver->partition_count; i++) {
            struct receiver_partition *part = &receiver->partitions[i];

            if (part->end == RECEIVER_NO_END && part->asked_ms != 0) {
                part->end = part->stable_end;
            }
        }
    }
    if (table->has_old_null) {
        return why_set(
            &worker->why, ERR_INVALID,
            "a plugin of the lookup \"%.*s\" fails for a record, and "
            "a broker before 0.12 sends null for it: correct that "
            "plugin, or finish the upgrade",
            STR_ARG(receiver->topic));
    }
    /* Without room, the reading has ended early and must fail. */
    if (table->rows != NULL && worker_table_has_room(table)) {
        lookup_table_settle(table->rows);
    }
    if (worker_tables_bytes(worker) > worker->memory_bytes) {
        return why_set(
            &worker->why, ERR_TOO_LARGE,
            "with topic \"%.*s\", its state and lookups take more than %s: "
            "raise `memory` of the pipeline",
            STR_ARG(receiver->topic),
            units_size_readable(&worker->arena, (int64_t)worker->memory_bytes));
    }
    return ERR_NONE;
}

static enum err worker_table_open(struct worker_table *table, receiver_cb take)
{
    table->receiver.take = take;
    table->receiver.arg = table;
    return worker_open_receiver(table->worker, &table->receiver);
}

/* Writes a mark to the state topic, and reads up to that mark, which follows
 * all earlier state. Asking for the end offset is not safe: a replaced leader
 * could report too low an end, and the newest state would be missed.
 *
 * The mark has the key of the checkpoints. So a worker with checkpoints aborts
 * it. Another worker commits it, which voids a mirrored checkpoint. */
enum err worker_restore_state(struct worker *worker)
{
    struct batch_record mark = {.timestamp = worker_read_wall_ms(worker),
                                .key = STR_LIT("")};
    struct sender_partition_totals written;
    enum err err =
        worker_output_add(worker->state_output, &mark, 0, WORKER_NOWHERE);

    err = err ? err : worker_output_flush(worker->state_output);
    err = err ? err
              : transactor_end(&worker->transactor, !worker->has_checkpoints,
                               &worker->why);
    worker->output_bytes = 0;
    err = err ? err : worker_table_open(&worker->state, worker_take_state);
    if (err) {
        return err;
    }
    if (!sender_partition_totals(worker->state_output->sender, 0, &written) ||
        written.first_offset < 0) {
        return why_set(
            &worker->why, ERR_INVALID,
            "topic \"%s\" has moved a record of the state: remove its plugins",
            worker->state_output->topic.ptr);
    }
    worker->state.receiver.partition_count = 1;
    worker->state.receiver.partitions[0].end = written.first_offset + 1;
    err = worker_table_read(&worker->state);
    worker->history.has_empty_key = worker->state.checkpoint != NULL;
    worker->history.in_state =
        checkpoint_read(str_of(worker->state.checkpoint), &worker->arena);
    if (worker->history.in_state != NULL) {
        store_advance(worker->state.store,
                      worker->history.in_state->state.time_ms);
    }
    return err;
}

enum err worker_read_lookups(struct worker *worker)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < worker->lookups_count; i++) {
        struct worker_table *table = &worker->lookups[i];

        if (table->receiver.partitions == NULL) {
            err = worker_table_open(table, worker_take_row);
        }
        for (int32_t p = 0; p < table->receiver.partition_count; p++) {
            table->receiver.partitions[p].end = RECEIVER_NO_END;
            table->receiver.partitions[p].asked_ms = 0;
        }
        err = err ? err : worker_table_read(table);
    }
    if (!err) {
        worker_report_lookups(worker);
    }
    return err;
}
