/* worker_output.c - writes the records of a pipeline, and commits them with its
 * state and its offsets. */
#include "tools/pipeline/worker_private.h"

#include "metadata/model/losses_core.h"
#include "base/murmur2.h"
#include "base/units.h"
#include "tools/pipeline/state_record_core.h"
#include "wire/checkpoint_record.h"

/* The estimated size of a record without its key, value and headers. */
enum { WORKER_RECORD_BYTES = 40 };

/* The number by which a sender names the record that has caused an output. It
 * is negative for the state and for the output of on_due. */
static int64_t worker_line_of(const struct worker *worker,
                              struct worker_place cause)
{
    const struct merger *merger = &worker->merger;

    return cause.offset < 0
               ? -1
               : cause.offset * merger->count +
                     (worker->sources[cause.source].inputs - merger->inputs) +
                     cause.partition;
}

/* A topic has rejected a record. */
static void worker_output_refused(void *arg, int64_t line, struct str reason)
{
    const struct worker_output *output = arg;
    struct worker *worker = output->worker;
    int32_t count = worker->merger.count;

    sender_set_discarding(output->sender, true);
    if (worker->err) {
        return;
    }
    if (line >= 0) {
        const struct merger_input *input = &worker->merger.inputs[line % count];

        worker->failed_at = (struct worker_place){
            input->source, input->fetched->index, line / count};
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
                                 .compresses_to_fit = true,
                                 .refused = worker_output_refused,
                                 .arg = output,
                                 .transactor = &worker->transactor},
        &output->sender, &worker->why);
}

/* A target would accept an expired record, and then delete it. */
static enum err worker_check_age(const struct worker_output *output,
                                 int64_t timestamp_ms,
                                 struct worker_place cause)
{
    struct worker *worker = output->worker;
    int64_t age_ms = worker->turn_ms - timestamp_ms;

    if (output >= worker->letters_output || output->retention_ms < 0 ||
        timestamp_ms < 0 || age_ms <= output->retention_ms) {
        return ERR_NONE;
    }
    worker->failed_at = cause;
    return why_set(
        &worker->why, ERR_INVALID,
        "the output has a timestamp that is %s old, but topic \"%.*s\" keeps "
        "records for %s, so retention would delete it at once; give that "
        "topic a higher retention.ms, or message.timestamp.type = "
        "\"LogAppendTime\"",
        units_duration_about(&worker->arena, age_ms), STR_ARG(output->topic),
        units_duration_readable(&worker->arena, output->retention_ms));
}

enum err worker_output_add(struct worker_output *output,
                           const struct batch_record *record, int32_t partition,
                           struct worker_place cause)
{
    struct worker *worker = output->worker;
    enum err err = worker_check_age(output, record->timestamp, cause);
    struct why why;

    if (!err && output->sender == NULL) {
        err = worker_output_open(output);
    }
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
    err = sender_add(
        output->sender,
        &(struct sender_record){.record = *record,
                                .line = worker_line_of(worker, cause),
                                .partition = partition},
        &why);
    return worker_output_result(worker, err, &why);
}

enum err worker_output_flush(struct worker_output *output)
{
    struct why why = {""};

    return worker_output_result(output->worker,
                                sender_flush(output->sender, &why), &why);
}

/* After a cut, the same offset can come again in another epoch. */
static bool worker_has_moved(const struct worker *worker,
                             const struct merger_input *input)
{
    struct checkpoint_mark position = worker_position_of(input);
    const struct checkpoint_mark *committed =
        worker_committed_of(worker, input);

    return position.offset != committed->offset ||
           (worker->has_checkpoints && position.epoch != committed->epoch);
}

bool worker_has_changes(const struct worker *worker)
{
    for (int32_t i = 0; i < worker->merger.count; i++) {
        if (worker_has_moved(worker, &worker->merger.inputs[i])) {
            return true;
        }
    }
    return worker->output_bytes > 0 || worker->needs_checkpoint ||
           store_changed_bytes(worker->state.store) > 0;
}

static enum err worker_queue_checkpoint(struct worker *worker,
                                        struct arena *arena)
{
    struct record_header header = {STR_LIT(CHECKPOINT_HEADER),
                                   worker_checkpoint_text(worker, true, arena)};

    return worker_output_add(
        worker->state_output,
        &(struct batch_record){.timestamp = worker_read_wall_ms(worker),
                               .key = STR_LIT(""),
                               .headers = &header,
                               .headers_count = 1},
        0, WORKER_NOWHERE);
}

/* Sends the last value of each changed key, and all queued records. The state
 * comes last, because its checkpoint has the ends of the other outputs. */
static enum err worker_flush(struct worker *worker, struct arena *arena)
{
    int64_t now_ms = worker_read_wall_ms(worker);
    struct store_entry entry;
    enum err err = ERR_NONE;

    while (!err && store_take_change(worker->state.store, &entry)) {
        struct state_record stored;

        state_record_write(&entry, now_ms, &stored);
        err = worker_output_add(worker->state_output, &stored.record, 0,
                                WORKER_NOWHERE);
    }
    for (struct worker_output *at = worker->outputs;
         !err && at <= worker->state_output; at++) {
        if (at->sender == NULL) {
            continue;
        }
        if (worker->has_checkpoints && at == worker->state_output) {
            err = worker_queue_checkpoint(worker, arena);
        }
        err = err ? err : worker_output_flush(at);
        if (!err && worker->has_checkpoints) {
            err = worker_checkpoint_note_output(at);
        }
    }
    return err;
}

/* The table `losses` takes all other offsets of a commit for processed. A fetch
 * can find a gap before the worker has come to it. */
static void worker_mark_gap(struct receiver_partition *part,
                            struct member_offset *offset, struct arena *arena)
{
    if (part->gap_end == 0 || offset->offset <= part->gap_first) {
        return;
    }
    offset->metadata = arena_printf(
        arena, "%.*s" LOSS_GAP_MARK "%lld-%lld", STR_ARG(offset->metadata),
        (long long)part->gap_first, (long long)part->gap_end);
    if (offset->offset >= part->gap_end) {
        part->gap_end = 0;
    }
}

/* The offset of the first source's partition 0 carries the checkpoint, so each
 * commit has that offset. */
static enum err worker_end_transaction(struct worker *worker,
                                       struct arena *arena)
{
    const struct merger *merger = &worker->merger;
    struct member_offset *offsets =
        arena_array(arena, (size_t)merger->count, sizeof(*offsets));
    int32_t count = 0;

    for (int32_t i = 0; i < merger->count; i++) {
        const struct merger_input *input = &merger->inputs[i];
        struct checkpoint_mark position = worker_position_of(input);
        struct member_offset offset = {.topic =
                                           worker->source_names[input->source],
                                       .partition = input->fetched->index,
                                       .offset = position.offset,
                                       .leader_epoch = -1,
                                       .metadata = STR_LIT("")};

        if (worker->has_checkpoints) {
            offset.leader_epoch = position.epoch;
            offset.metadata = i == 0
                                  ? worker_checkpoint_text(worker, false, arena)
                                  : STR_LIT(PIPELINE_CHECKPOINT);
        }
        if (worker_has_moved(worker, input) ||
            (i == 0 && worker->has_checkpoints)) {
            *worker_committed_of(worker, input) = position;
            worker_mark_gap(input->fetched, &offset, arena);
            offsets[count++] = offset;
        }
    }
    return transactor_commit(&worker->transactor, offsets, count, &worker->why);
}

enum err worker_commit(struct worker *worker)
{
    if (worker_has_changes(worker)) {
        struct arena arena = {0};
        enum err err;

        worker->checkpoint_number++;
        worker->needs_checkpoint = false;
        err = worker_flush(worker, &arena);
        err = err ? err : worker_end_transaction(worker, &arena);
        arena_reset(&arena);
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
