/* worker_output.c - writes the records of a pipeline, and commits them with its
 * state and its offsets. */
#include "tools/pipeline/worker_private.h"

#include "base/mem.h"
#include "metadata/model/losses_core.h"
#include "base/murmur2.h"
#include "tools/cli/input.h"
#include "tools/pipeline/state_record_core.h"

/* The estimated size of a record without its key, value and headers. */
enum { WORKER_RECORD_BYTES = 40 };

/* A topic has rejected a record. `line` names the source record that caused it,
 * as offset * partitions + partition. It is negative for the state and for the
 * output of on_due. */
static void worker_output_refused(void *arg, int64_t line, struct str reason)
{
    const struct worker_output *output = arg;
    struct worker *worker = output->worker;
    int32_t count = worker->source.partition_count;

    sender_set_discarding(output->sender, true);
    if (worker->err) {
        return;
    }
    if (line >= 0) {
        worker->failed_at =
            (struct worker_place){(int32_t)(line % count), line / count};
    }
    worker->rejected_by = output->topic;
    (void)why_set(&worker->unquoted, ERR_INVALID_RECORD,
                  "topic \"%.*s\" rejects the output", STR_ARG(output->topic));
    worker->err = why_set(
        &worker->why, ERR_INVALID_RECORD,
        "topic \"%.*s\" rejects the output%s: %.*s; change that topic%s",
        STR_ARG(output->topic),
        line < 0 && output != worker->state_output ? " of on_due" : "",
        STR_ARG(reason), worker->program == NULL ? "" : " or the script");
}

/* Returns the first failure. A sender reports a rejected record only to
 * worker_output_refused(), so its own result is not enough. */
static enum err worker_output_result(struct worker *worker, enum err err,
                                     const struct why *why)
{
    if (err && !worker->err) {
        return why_set(&worker->why, err, "%s", why->text);
    }
    return worker->err;
}

enum err worker_output_open(struct worker_output *output)
{
    struct worker *worker = output->worker;

    return sender_open(
        worker->client,
        &(struct sender_options){.topic = output->topic,
                                 .acks = -1,
                                 .partition = -1,
                                 .ignores_keys = true,
                                 .refused = worker_output_refused,
                                 .arg = output,
                                 .transactor = &worker->transactor},
        &output->sender, &worker->why);
}

enum err worker_output_add(struct worker_output *output,
                           const struct batch_record *record, int32_t partition,
                           struct worker_place cause)
{
    struct worker *worker = output->worker;
    enum err err =
        output->sender == NULL ? worker_output_open(output) : ERR_NONE;
    struct why why;

    if (err) {
        return err;
    }
    if (partition < 0) {
        partition = str_is_null(record->key)
                        ? MAX(cause.partition, 0)
                        : murmur2_partition(record->key,
                                            sender_partitions(output->sender));
    }
    output->emitted++;
    worker->output_bytes += record->key.len + record->value.len +
                            record->headers_encoded.len + WORKER_RECORD_BYTES;
    why.text[0] = '\0';
    err = sender_add(output->sender,
                     &(struct sender_record){
                         .record = *record,
                         .line = cause.offset * worker->source.partition_count +
                                 cause.partition,
                         .partition = partition},
                     &why);
    return worker_output_result(worker, err, &why);
}

bool worker_has_changes(const struct worker *worker)
{
    for (int32_t i = 0; i < worker->source.partition_count; i++) {
        if (worker->source.partitions[i].position != worker->committed[i]) {
            return true;
        }
    }
    return worker->output_bytes > 0 ||
           store_changed_bytes(worker->state.store) > 0;
}

/* Sends the last value of each changed key, and all queued records. */
static enum err worker_flush(struct worker *worker)
{
    int64_t now_ms = input_now_ms();
    struct why why = {""};
    struct store_entry entry;
    enum err err = ERR_NONE;

    while (!err && store_take_change(worker->state.store, &entry)) {
        struct state_record stored;

        state_record_write(&entry, now_ms, &stored);
        err = worker_output_add(worker->state_output, &stored.record, 0,
                                WORKER_NOWHERE);
    }
    for (size_t i = 0; !err && i < ARRAY_COUNT(worker->outputs); i++) {
        if (worker->outputs[i].sender != NULL) {
            err = worker_output_result(
                worker, sender_flush(worker->outputs[i].sender, &why), &why);
        }
    }
    return err;
}

/* The table `losses` takes all other offsets of a commit for processed. */
static struct str worker_mark_gap(struct receiver_partition *part,
                                  struct str metadata, struct arena *arena)
{
    long long end = part->gap_end;

    part->gap_end = 0;
    return end == 0 ? metadata
                    : arena_printf(arena, "%.*s" LOSS_GAP_MARK "%lld-%lld",
                                   STR_ARG(metadata),
                                   (long long)part->gap_first, end);
}

static enum err worker_end_transaction(struct worker *worker)
{
    const struct receiver *source = &worker->source;
    struct member_offset *offsets =
        mem_alloc((size_t)source->partition_count * sizeof(*offsets));
    struct arena arena = {0};
    int32_t count = 0;
    enum err err;

    for (int32_t i = 0; i < source->partition_count; i++) {
        if (source->partitions[i].position != worker->committed[i]) {
            worker->committed[i] = source->partitions[i].position;
            offsets[count++] = (struct member_offset){
                .partition = i,
                .offset = worker->committed[i],
                .metadata = worker_mark_gap(&source->partitions[i], STR_LIT(""),
                                            &arena)};
        }
    }
    err = transactor_commit(&worker->transactor, offsets, count, &worker->why);
    mem_free(offsets);
    arena_reset(&arena);
    return err;
}

enum err worker_commit(struct worker *worker)
{
    if (worker_has_changes(worker)) {
        enum err err = worker_flush(worker);

        err = err ? err : worker_end_transaction(worker);
        if (err) {
            return err;
        }
        worker->output_bytes = 0;
        worker->committed_ms = client_now_ms();
        worker->report.counters[WORKER_COMMITS]++;
        worker_report_counters(worker);
    } else if (worker->report.memory_bytes != worker_tables_bytes(worker)) {
        worker_report_counters(worker);
    }
    worker->begun_ms = 0;
    worker_report_script(worker);
    return worker_heartbeat(worker);
}
