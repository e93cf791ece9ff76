/* worker_checkpoint.c - finds the last checkpoint, compares the state and the
 * output with it, and makes the next one. history_core.h decides. */
#include "tools/pipeline/worker_private.h"

#include "base/array.h"
#include "base/must.h"
#include "metadata/state/state_checkpoints_core.h"
#include "tools/client/ask.h"

#include <inttypes.h>

/* A record of this size fits into each NAME.state. */
enum { WORKER_STATE_CHECKPOINT_BYTES = 1000000 };

static void worker_take_ids(const struct jsontree *row,
                            struct checkpoint_topic *topic)
{
    must(uuid_parse(jsontree_member(row, "id")->text, &topic->id));
    must(uuid_parse(jsontree_member(row, "origin")->text, &topic->origin));
}

static void worker_take_source(const struct jsontree *row,
                               struct worker_source *source)
{
    worker_take_ids(row, &source->positions);
    for (const struct jsontree *at = jsontree_member(row, "cut_epochs")->first;
         at != NULL; at = at->next) {
        *ARRAY_PUSH_LEAN(&source->worker->arena, source->cut_epochs,
                         source->cut_epochs_count) = (int32_t)at->whole;
    }
}

static void worker_take_facts(void *arg, const struct jsontree *row,
                              struct str line)
{
    struct worker *worker = arg;
    struct str name = jsontree_member(row, "topic")->text;

    (void)line;
    if (jsontree_number(row, "level") >= STATE_SCHEMA_OF_CHECKPOINTS) {
        worker->has_checkpoints = true;
        worker->history.stored = checkpoint_read(
            jsontree_member(row, "checkpoint")->text, &worker->arena);
    }
    for (int32_t i = 0; i < worker->sources_count; i++) {
        if (str_eq(name, worker->source_names[i])) {
            worker_take_source(row, &worker->sources[i]);
        }
    }
    for (struct worker_output *at = worker->outputs; at <= worker->state_output;
         at++) {
        if (str_eq(name, at->topic)) {
            worker_take_ids(row, &at->ends);
            at->has_plugins = jsontree_member(row, "has_plugins")->whole != 0;
            at->is_forced = jsontree_member(row, "cut_epochs")->first != NULL;
            at->ends.count = (int32_t)jsontree_number(row, "partitions");
            at->ends.marks = arena_array(&worker->arena, (size_t)at->ends.count,
                                         sizeof(*at->ends.marks));
        }
    }
}

/* The sync makes the worker's broker apply the predecessor's last commit. */
enum err worker_checkpoint_load(struct worker *worker)
{
    struct str names[ARRAY_COUNT(worker->outputs) + PIPELINE_SOURCES_MAX];
    int32_t count = worker->sources_count;
    enum err err = ask_sync("", &worker->why);

    memcpy(names, worker->source_names, sizeof(worker->source_names));
    for (const struct worker_output *at = worker->outputs;
         at < worker->state_output + worker->has_state; at++) {
        names[count++] = at->topic;
    }
    return err ? err
               : ask("",
                     JSON_PRINT(&worker->arena,
                                JSON_WORD("verb", "pipeline.checkpoint"),
                                JSON_TEXT("pipeline", worker->name),
                                JSON_TEXTS("topics", names, count)),
                     worker_take_facts, worker, &worker->why);
}

/* A pipeline that has no state at present keeps the facts of its former state,
 * because a later script can inherit that. */
static struct checkpoint_state worker_sum_up_state(const struct worker *worker)
{
    const struct checkpoint *last = history_last(&worker->history);

    if (!worker->has_state) {
        return last == NULL ? (struct checkpoint_state){0} : last->state;
    }
    return (struct checkpoint_state){
        .id = worker->state_output->ends.id,
        .keys = (int64_t)store_count(worker->state.store),
        .checksum = (int64_t)(store_checksum(worker->state.store) >> 1),
        .time_ms = store_time_ms(worker->state.store)};
}

bool worker_is_accepted(const struct worker *worker, enum mismatch mismatch)
{
    return (jsontree_number(worker->input, "accepted") & mismatch) != 0;
}

static enum err worker_check_state(struct worker *worker)
{
    struct history *history = &worker->history;
    int64_t keys;

    history->is_forced = worker->state_output->is_forced;
    history->state = worker_sum_up_state(worker);
    history->state_origin = worker->state_output->ends.origin;
    if (history_state_fits(history) ||
        worker_is_accepted(worker, MISMATCH_STATE)) {
        return ERR_NONE;
    }
    keys = history_last(history)->state.keys;
    worker->mismatch = MISMATCH_STATE;
    return why_set(&worker->why, ERR_INVALID,
                   "its state differs from its last checkpoint (keys: %" PRId64
                   " then, %" PRId64
                   " now%s), because topic \"%s\" has lost records or "
                   "a client has written to it",
                   keys, history->state.keys,
                   keys == history->state.keys ? ", with other contents" : "",
                   worker->state_output->topic.ptr);
}

/* The partitions whose logs no longer reach their marks. */
struct worker_cuts {
    int32_t count;
    struct str topic; /* of the first one */
    struct worker_place place;
};

/* Also forgets the marks of these partitions. */
static enum err worker_find_cuts(struct worker_output *output,
                                 struct worker_cuts *cuts)
{
    struct checkpoint_mark *marks = output->ends.marks;
    struct checkpoint_mark *ends = NULL;
    struct arena arena = {0};
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < output->ends.count; i++) {
        if (marks[i].offset < 0) {
            continue;
        }
        if (ends == NULL) {
            err = worker_find_epoch_ends(output->worker, output->topic,
                                         &output->ends, &arena, &ends);
        }
        if (!err && ends[i].offset >= 0 && ends[i].offset < marks[i].offset) {
            marks[i] = CHECKPOINT_NO_MARK;
            if (cuts->count++ == 0) {
                cuts->topic = output->topic;
                cuts->place = (struct worker_place){.partition = i,
                                                    .offset = ends[i].offset};
            }
        }
    }
    arena_reset(&arena);
    return err;
}

static enum err worker_fail_for_cuts(struct worker *worker,
                                     const struct worker_cuts *cuts)
{
    struct str more = arena_printf(
        &worker->arena, " (%" PRId32 " partitions are affected)", cuts->count);

    return why_set(&worker->why, ERR_INVALID,
                   "partition \"%.*s-%" PRId32 "\" has lost output that the "
                   "pipeline had committed, from offset %" PRId64 " on%s",
                   STR_ARG(cuts->topic), cuts->place.partition,
                   cuts->place.offset, cuts->count > 1 ? more.ptr : "");
}

enum err worker_checkpoint_check(struct worker *worker)
{
    struct worker_cuts cuts = {0};
    enum err err = worker->has_state ? worker_check_state(worker) : ERR_NONE;
    const struct checkpoint *last = history_last(&worker->history);

    worker->checkpoint_number = last == NULL ? 0 : last->number;
    for (struct worker_output *at = worker->outputs; at <= worker->state_output;
         at++) {
        history_find_ends(&worker->history, &at->ends);
    }
    if (!err && !worker_is_accepted(worker, MISMATCH_FORCED)) {
        err = worker_check_forced(worker);
    }
    for (struct worker_output *at = worker->outputs;
         !err && at <= worker->state_output; at++) {
        err = worker_find_cuts(at, &cuts);
    }
    if (err || cuts.count == 0 || worker_is_accepted(worker, MISMATCH_OUTPUT) ||
        worker_is_accepted(worker, MISMATCH_FORCED)) {
        return err;
    }
    worker->mismatch = MISMATCH_OUTPUT;
    return worker_fail_for_cuts(worker, &cuts);
}

/* A log can be cut only between two leader epochs. After a cut, the next worker
 * finds out which mismatch it has caused. */
enum err worker_checkpoint_note_output(struct worker_output *output)
{
    struct sender_partition_totals sent;
    struct worker_cuts cuts = {0};
    bool is_checked = false;
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < output->ends.count &&
                        sender_partition_totals(output->sender, i, &sent);
         i++) {
        struct checkpoint_mark *mark = &output->ends.marks[i];

        if (sent.last_base_offset < 0) {
            continue;
        }
        if (!is_checked && mark->offset >= 0 &&
            mark->epoch != sent.last_epoch) {
            is_checked = true;
            err = worker_find_cuts(output, &cuts);
        }
        /* Plugins may have dropped all but one record of the batch. */
        *mark = (struct checkpoint_mark){sent.last_base_offset + 1,
                                         sent.last_epoch};
    }
    return err || cuts.count == 0 ? err
                                  : worker_fail_for_cuts(output->worker, &cuts);
}

/* Until the script is loaded, the time of the last checkpoint stands. */
static int64_t worker_pending_ms(const struct worker *worker, int32_t output)
{
    struct store_entry first;
    int64_t delay_ms;

    if (output >= worker->targets_count ||
        !store_first_due(worker->state.store, &first)) {
        return 0;
    }
    if (worker->processor == NULL) {
        return worker->outputs[output].ends.pending_ms;
    }
    delay_ms = processor_delay_ms(worker->processor, output);
    if (delay_ms == 0) {
        return 0;
    }
    return first.due_ms > delay_ms ? first.due_ms - delay_ms : 1;
}

void worker_checkpoint_note_script(struct worker *worker)
{
    for (int32_t i = 0; worker->has_checkpoints && i < worker->targets_count;
         i++) {
        worker->needs_checkpoint |=
            worker_pending_ms(worker, i) != worker->outputs[i].ends.pending_ms;
    }
}

struct str worker_checkpoint_text(struct worker *worker, bool is_for_state,
                                  struct arena *arena)
{
    struct checkpoint_topic outputs[ARRAY_COUNT(worker->outputs)];
    struct checkpoint_topic sources[PIPELINE_SOURCES_MAX];
    struct checkpoint next = {.number = worker->checkpoint_number,
                              .state = worker_sum_up_state(worker),
                              .sources = sources,
                              .sources_count = worker->sources_count,
                              .outputs = outputs};

    for (int32_t i = 0; i < worker->sources_count; i++) {
        sources[i] = worker->sources[i].positions;
        for (int32_t p = 0; p < sources[i].count; p++) {
            sources[i].marks[p] =
                worker_position_of(&worker->sources[i].inputs[p]);
        }
    }
    for (const struct worker_output *at = worker->outputs;
         at < worker->state_output; at++) {
        if (at->ends.count > 0) {
            outputs[next.outputs_count] = at->ends;
            outputs[next.outputs_count++].pending_ms =
                worker_pending_ms(worker, (int32_t)(at - worker->outputs));
        }
    }
    return checkpoint_write(&next, is_for_state,
                            is_for_state ? WORKER_STATE_CHECKPOINT_BYTES
                                         : PIPELINE_CHECKPOINT_BYTES,
                            arena);
}

bool worker_checkpoint_is_stored(struct worker *worker)
{
    const struct history *history = &worker->history;

    return history->stored != NULL &&
           (!worker->has_state || history_last(history) == history->in_state) &&
           str_eq(worker_checkpoint_text(worker, false, &worker->arena),
                  checkpoint_write(history->stored, false,
                                   PIPELINE_CHECKPOINT_BYTES, &worker->arena));
}
