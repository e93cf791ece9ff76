/* worker_script.c - loads and calls the processor, and applies on_error. */
#include "tools/pipeline/worker_private.h"

#include "base/members.h"
#include "base/must.h"
#include "plugin/attach/runner.h"
#include "plugin/host/message.h"
#include "plugin/host/reason_core.h"
#include "plugin/route/letter_core.h"
#include "plugin/tm/tm_log.h"
#include "tools/dlq/dlq_letter_core.h"

#include <stdlib.h>

enum { WORKER_SHOWN_KEY_BYTES = 80 };

static void worker_set_variables(const struct jsontree *list,
                                 struct arena *arena)
{
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        struct str value = jsontree_bytes(at, "value", arena);

        if (!str_is_null(value)) {
            (void)setenv(jsontree_bytes(at, "name", arena).ptr, value.ptr, 1);
        }
    }
}

static enum err worker_script_load(struct worker *worker,
                                   const struct jsontree *given)
{
    struct arena *arena = &worker->arena;
    const struct jsontree *list = jsontree_member(given, "files");
    struct plugin_file *files =
        arena_array(arena, members_count(list), sizeof(*files));
    struct str targets[PIPELINE_TARGETS_MAX];
    struct plugin_spec spec = {
        .files = files,
        .options = jsontree_bytes(given, "options", arena),
        .topic = worker->source_names[0],
        .partitions = worker->receivers[0].partition_count,
        .pipeline = {worker->source_names, targets, worker->sources_count,
                     worker->targets_count},
        .node_id = (int32_t)jsontree_number(given, "node_id"),
        .generation = (int32_t)jsontree_number(given, "generation"),
        .has_legacy_fields =
            jsontree_member(given, "legacy_fields")->whole != 0,
        .logs_load_once = true};

    for (int32_t i = 0; i < worker->lookups_count; i++) {
        worker->lookups[i].rows->has_legacy_fields = spec.has_legacy_fields;
    }
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        files[spec.files_count++] =
            (struct plugin_file){jsontree_bytes(at, "name", arena),
                                 jsontree_bytes(at, "text", arena)};
    }
    for (int32_t i = 0; i < worker->targets_count; i++) {
        targets[i] = worker->outputs[i].topic;
    }
    worker_set_variables(jsontree_member(given, "variables"), arena);
    runner_specify(ATTACHMENT_PROCESSOR,
                   (size_t)jsontree_number(given, "memory_bytes"), &spec);
    spec.time_factor = (int32_t)jsontree_number(given, "time_factor");
    tm_log_divert(worker_report_log, NULL);
    return plugin_program_new(&spec, &worker->program, &worker->why);
}

/* A refusal by the target would come too late to undo the call. */
static enum err worker_check_size(void *arg, const struct processor_emit *emit,
                                  struct why *why)
{
    const struct worker *worker = arg;
    const struct worker_output *output = &worker->outputs[emit->target];

    if (worker->on_error != ATTACHMENT_DEAD_LETTER ||
        sender_can_fit(&emit->record, output->batch_bytes_max)) {
        return ERR_NONE;
    }
    return why_set(
        why, ERR_MESSAGE_TOO_LARGE,
        "even compressed, the output exceeds the %zu bytes that topic \"%.*s\" "
        "takes; raise its max.message.bytes, or emit less",
        output->batch_bytes_max, STR_ARG(output->topic));
}

enum err worker_script_open(struct worker *worker)
{
    const struct jsontree *given = jsontree_member(worker->input, "processor");
    struct processor_target *targets = arena_array(
        &worker->arena, (size_t)worker->targets_count, sizeof(*targets));
    struct processor_lookup *lookups = arena_array(
        &worker->arena, (size_t)worker->lookups_count, sizeof(*lookups));
    enum err err;

    if (given->kind == JSONTREE_NULL) {
        worker->on_error = ATTACHMENT_STOP;
        return ERR_NONE;
    }
    for (int32_t i = 0; i < worker->targets_count; i++) {
        targets[i] = (struct processor_target){
            worker->outputs[i].topic,
            sender_partitions(worker->outputs[i].sender)};
    }
    for (int32_t i = 0; i < worker->lookups_count; i++) {
        lookups[i] = (struct processor_lookup){
            worker->lookups[i].receiver.topic, worker->lookups[i].rows};
    }
    worker->on_error =
        (enum attachment_on_error)jsontree_member(given, "on_error")->whole;
    err = worker_script_load(worker, given);
    if (err) {
        return err;
    }
    return processor_open(
        &(struct processor_options){.program = worker->program,
                                    .context = &worker->context,
                                    .targets = targets,
                                    .lookups = lookups,
                                    .targets_count = worker->targets_count,
                                    .lookups_count = worker->lookups_count,
                                    .state = worker->state.store,
                                    .memory_bytes = worker->memory_bytes,
                                    .check_emit = worker_check_size,
                                    .arg = worker},
        &worker->processor, &worker->why);
}

/* Lets the next call see this source. Timers see the first one. */
static void worker_choose_source(struct worker *worker, int32_t source)
{
    worker->called_source = source;
    worker->context.topic = worker->source_names[source];
    worker->context.decoder =
        schema_lookup_decoder(&worker->sources[source].schemas);
}

static struct worker_place worker_place_of(const struct worker *worker,
                                           const struct processor_input *input)
{
    return (struct worker_place){worker->called_source, input->partition,
                                 input->offset};
}

static enum err worker_add_letter(struct worker *worker,
                                  const struct processor_input *input,
                                  struct str reason)
{
    const struct jsontree *given = jsontree_member(worker->input, "processor");
    enum plugin_hook hook =
        input->offset < 0 ? PLUGIN_ON_DUE : PLUGIN_ON_RECORD;
    struct letter_single single = {
        .record = input->record,
        .cause = {.stage = str_of(plugin_hook_name(hook)),
                  .plugin = jsontree_member(given, "plugin")->text,
                  .version = plugin_program_manifest(worker->program)->version,
                  .reason = reason},
        .topic = worker->context.topic,
        .partition = input->partition,
        .offset = input->offset,
        .timestamp_ms = input->timestamp_ms,
        .now_ms = worker_read_wall_ms(worker),
        .client_id = worker->context.client_id,
        .principal = worker->context.principal};
    struct arena arena = {0};
    struct batch_record letter = letter_make(&single, &arena);
    enum err err = worker_output_add(worker->letters_output, &letter,
                                     MAX(input->partition, 0),
                                     worker_place_of(worker, input));

    worker->report.counters[WORKER_DEAD_LETTERS]++;
    arena_reset(&arena);
    return err;
}

bool worker_is_old_null(const struct worker *worker,
                        const struct record *record)
{
    return reason_is_old_null(record) &&
           jsontree_member(worker->input, "may_get_old_nulls")->whole != 0;
}

/* Leaders before 0.10 do not add their own mark to such a null, so any last
 * mark counts beside them. */
static bool worker_is_withheld(const struct worker *worker,
                               const struct record *record)
{
    return worker_is_old_null(worker, record) ||
           (dlq_letter_is_withheld(record) &&
            jsontree_member(worker->input, "may_have_older_leaders")->whole !=
                0);
}

/* A text can pose as a place, so only the script's own files count. */
static void worker_note_unquoted(struct worker *worker, struct str reason)
{
    struct message message = message_split(reason);
    const struct plugin_file *files;
    int32_t count = plugin_program_files(worker->program, &files);
    size_t len = 0;

    for (int32_t i = 0; i < count; i++) {
        if (str_eq(message.file, files[i].name)) {
            len = reason.len - message.text.len;
        }
    }
    (void)why_set(&worker->unquoted, ERR_INVALID, "%.*sthe script fails",
                  (int)len, reason.ptr);
}

/* Fails the pipeline at this input. The failed call has changed neither the
 * state nor the output, so all earlier calls are committed first. */
static enum err worker_stop_at(struct worker *worker,
                               const struct processor_input *input,
                               const struct processor_result *result)
{
    struct str key = input->record->key;
    enum err err = worker_commit(worker);

    if (err) {
        return err;
    }
    worker_report_counters(worker);
    worker->failed_at = worker_place_of(worker, input);
    err = why_set(&worker->why, ERR_INVALID, "%.*s%s", STR_ARG(result->reason),
                  result->outcome == PROCESSOR_FAILED &&
                          !worker_is_withheld(worker, input->record)
                      ? "; correct the script, or set on_error = "
                        "\"dead_letter\" beside its name"
                      : "");
    if (!worker_is_withheld(worker, input->record)) {
        worker_note_unquoted(worker, result->reason);
    }
    key.len = MIN(key.len, (size_t)WORKER_SHOWN_KEY_BYTES);
    return input->offset < 0
               ? why_wrap(&worker->why, err, "in on_due for the key \"%.*s\"",
                          STR_ARG(key))
               : err;
}

static enum err worker_check_schemas(struct worker *worker)
{
    enum err err = schema_lookup_check(
        &worker->sources[worker->called_source].schemas, &worker->why);

    for (int32_t i = 0; !err && i < worker->lookups_count; i++) {
        err = schema_lookup_check(&worker->lookups[i].schemas, &worker->why);
    }
    return err;
}

static enum err worker_apply(struct worker *worker,
                             const struct processor_input *input,
                             const struct processor_result *result)
{
    int64_t *counters = worker->report.counters;
    enum err err = worker_check_schemas(worker);

    /* A schema could not be fetched, so the script may have treated a valid id
     * as unknown. Its result must not be used. */
    if (err) {
        return err;
    }
    counters[WORKER_TIMEOUTS] += result->timeouts;
    counters[WORKER_LATE] +=
        result->notes.is_late && (result->outcome == PROCESSOR_DONE ||
                                  result->outcome == PROCESSOR_DEAD_LETTER);
    worker->report.has_called_script = worker->program != NULL;
    if (result->outcome == PROCESSOR_DONE) {
        for (int32_t i = 0; !err && i < result->emits_count; i++) {
            const struct processor_emit *emit = &result->emits[i];

            err = worker_output_add(&worker->outputs[emit->target],
                                    &emit->record, emit->partition,
                                    worker_place_of(worker, input));
        }
        return err;
    }
    if (result->outcome == PROCESSOR_DEAD_LETTER) {
        return worker_add_letter(worker, input, result->reason);
    }
    counters[WORKER_FAILED]++;
    worker_report_error(worker, worker_place_of(worker, input),
                        input->record->key, result->reason);
    if (result->outcome == PROCESSOR_OVER_LIMIT ||
        worker->on_error == ATTACHMENT_STOP) {
        return worker_stop_at(worker, input, result);
    }
    if (worker->on_error == ATTACHMENT_DEAD_LETTER) {
        return worker_add_letter(worker, input, result->reason);
    }
    counters[WORKER_SKIPPED]++;
    return ERR_NONE;
}

static enum err worker_copy(struct worker *worker,
                            const struct processor_input *input)
{
    struct batch_record copy = {.timestamp = input->timestamp_ms,
                                .key = input->record->key,
                                .value = input->record->value,
                                .headers_count = input->record->headers_count,
                                .headers_encoded = input->record->headers};
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < worker->targets_count; i++) {
        err = worker_output_add(&worker->outputs[i], &copy, -1,
                                worker_place_of(worker, input));
    }
    return err;
}

enum err worker_script_record(struct worker *worker,
                              const struct merger_input *from)
{
    const struct prefetched *next = prefetch_first(&from->queue);
    struct processor_input input = {.record = &next->record,
                                    .partition = from->fetched->index,
                                    .offset = next->offset,
                                    .timestamp_ms =
                                        prefetch_times(&from->queue)[0]};
    struct processor_result result;

    worker_choose_source(worker, from->source);
    /* A record with a withheld value looks like a tombstone. If it were passed
     * on, it would delete its key in a compacted target. */
    if (worker_is_withheld(worker, input.record)) {
        result = (struct processor_result){
            .outcome = PROCESSOR_FAILED,
            .reason = STR_LIT(
                "a plugin of the source has withheld the value; `tidemark "
                "consume --headers` shows why. Correct that plugin, or read "
                "through a view, which hides such records")};
        return worker_apply(worker, &input, &result);
    }
    if (worker->processor == NULL) {
        return worker_copy(worker, &input);
    }
    result = processor_on_record(worker->processor, &input);
    return worker_apply(worker, &input, &result);
}

/* If on_due fails, on_error treats the due entry like a failed record. Unless
 * the pipeline stops, the entry is then deleted, or it would be due again at
 * once. */
enum err worker_script_due(struct worker *worker)
{
    struct processor_result result;
    struct record record = {0};
    struct processor_input input = {
        .record = &record, .partition = -1, .offset = -1};
    struct arena arena = {0};
    struct store_entry entry;
    enum err err;

    worker_choose_source(worker, 0);
    result = processor_on_due(worker->processor, worker_read_wall_ms(worker));
    if (result.outcome == PROCESSOR_DONE) {
        return worker_apply(worker, &input, &result);
    }
    must(store_first_due(worker->state.store, &entry));
    record.key = arena_str(&arena, entry.key);
    record.value = entry.value;
    input.timestamp_ms = entry.due_ms;
    err = worker_apply(worker, &input, &result);
    if (!err) {
        store_set(
            worker->state.store,
            &(struct store_entry){.key = record.key, .due_ms = STORE_NEVER});
    }
    arena_reset(&arena);
    return err;
}
