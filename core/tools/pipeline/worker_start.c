/* worker_start.c - opens and closes the parts of a worker.
 * server/workers/workers_input.c writes its input. */
#include "tools/pipeline/worker_private.h"

#include "base/mem.h"
#include "io/loop/child.h"
#include "tools/client/ask.h"

volatile sig_atomic_t worker_is_stopping;

static void worker_terminated(int number)
{
    (void)number;
    worker_is_stopping = 1;
}

static struct schema_lookup worker_schemas_of(const struct receiver *receiver)
{
    return (struct schema_lookup){.place = "",
                                  .topic = receiver->topic,
                                  .fetches = &receiver->answers,
                                  .is_required = true,
                                  .syncs = true};
}

static void worker_add_lookup(struct worker *worker, struct str topic)
{
    struct worker_table *table = &worker->lookups[worker->lookups_count++];

    *table = (struct worker_table){.worker = worker, .receiver.topic = topic};
    table->schemas = worker_schemas_of(&table->receiver);
    table->rows = lookup_table_new(schema_lookup_decoder(&table->schemas));
}

static void worker_add_source(struct worker *worker, struct str topic)
{
    int32_t place = worker->sources_count++;
    struct receiver *receiver = &worker->receivers[place];

    worker->source_names[place] = receiver->topic = topic;
    worker->sources[place] =
        (struct worker_source){.worker = worker,
                               .receiver = receiver,
                               .schemas = worker_schemas_of(receiver)};
}

static void worker_name_topics(struct worker *worker)
{
    const struct jsontree *input = worker->input;
    struct worker_output *output = worker->outputs;

    for (const struct jsontree *at = jsontree_member(input, "sources")->first;
         at != NULL; at = at->next) {
        worker_add_source(worker, at->text);
    }
    for (const struct jsontree *at = jsontree_member(input, "lookups")->first;
         at != NULL; at = at->next) {
        worker_add_lookup(worker, at->text);
    }
    for (const struct jsontree *at = jsontree_member(input, "targets")->first;
         at != NULL; at = at->next) {
        *output++ = (struct worker_output){
            .worker = worker,
            .topic = jsontree_member(at, "name")->text,
            .batch_bytes_max = (size_t)jsontree_number(at, "batch_bytes"),
            .retention_ms = jsontree_member(at, "retention_ms")->whole};
        worker->targets_count++;
    }
    output[1] = (struct worker_output){
        .worker = worker,
        .topic = arena_printf(&worker->arena, "%.*s" PIPELINE_STATE_SUFFIX,
                              STR_ARG(worker->name))};
    output[0] =
        (struct worker_output){.worker = worker,
                               .topic = arena_printf(&worker->arena, "%.*s.dlq",
                                                     STR_ARG(worker->name))};
    worker->state_output = &output[1];
    worker->letters_output = &output[0];
    worker->state = (struct worker_table){.worker = worker,
                                          .receiver.topic = output[1].topic,
                                          .store = store_new()};
}

static void worker_read_input(struct worker *worker)
{
    struct arena *arena = &worker->arena;
    const struct jsontree *input = child_enter("tidemark-worker", arena);
    struct str name = jsontree_member(input, "name")->text;
    struct str id =
        arena_printf(arena, PIPELINE_ID_PREFIX "%.*s", STR_ARG(name));

    worker->input = input;
    worker->name = name;
    worker->context = (struct plugin_context){
        .client_id = id, .principal = arena_printf(arena, "User:%s", id.ptr)};
    worker->memory_bytes = (size_t)jsontree_number(input, "memory_bytes");
    worker->has_state = jsontree_member(input, "has_state")->whole != 0;
    worker->suspect = (struct worker_place){
        (int32_t)jsontree_number(input, "failed_source"),
        (int32_t)jsontree_number(input, "failed_partition"),
        jsontree_number(input, "failed_offset")};
    worker_name_topics(worker);
}

/* Takes over the transactional id, so that no earlier worker can commit. This
 * must precede reading the offsets and the state, which such a commit would
 * change. */
static enum err worker_fence(struct worker *worker)
{
    ask_as_job();
    worker->client =
        client_open_route(&(struct connection_route){ask_dial, mem_dupz("")},
                          STR_LIT("the worker's broker"));
    client_set_id(worker->client, worker->context.client_id);
    worker->transactor =
        (struct transactor){.client = worker->client,
                            .id = worker->context.client_id,
                            .timeout_ms = (int32_t)jsontree_number(
                                worker->input, "transaction_ms")};
    return transactor_init(&worker->transactor, &worker->why);
}

/* Commits nothing unless offsets, state and output belong together. */
static enum err worker_resume(struct worker *worker)
{
    enum err err = worker_source_open(worker);

    err = err ? err : worker_checkpoint_load(worker);
    if (!err && worker->has_state) {
        err = worker_restore_state(worker);
    }
    if (!err && worker->has_checkpoints) {
        err = worker_checkpoint_check(worker);
    }
    err = err ? err : worker_source_seek(worker);
    if (err) {
        return err;
    }
    worker->needs_checkpoint =
        worker->has_checkpoints && !worker_checkpoint_is_stored(worker);
    /* Stores the offsets of a first start at once. With start = "end", a
     * restart would otherwise skip the records that have arrived since. */
    err = worker_commit(worker);
    if (!err) {
        worker_report_event("checked");
    }
    return err;
}

enum err worker_start(struct worker *worker)
{
    enum err err;

    child_ignore_signals();
    (void)sigaction(SIGTERM,
                    &(struct sigaction){.sa_handler = worker_terminated}, NULL);
    mem_keep_freed();
    worker_read_input(worker);
    err = worker_fence(worker);
    err = err ? err : worker_resume(worker);
    for (int32_t i = 0; !err && i < worker->targets_count; i++) {
        err = worker_output_open(&worker->outputs[i]);
    }
    err = err ? err : worker_script_open(worker);
    err = err ? err : worker_read_lookups(worker);
    if (!err) {
        worker_checkpoint_note_script(worker);
        worker_writers_open(worker);
        worker_report_counters(worker);
        worker_report_event("restored");
    }
    return err;
}

void worker_close(struct worker *worker)
{
    member_close(worker->member);
    processor_close(worker->processor);
    plugin_program_unref(worker->program);
    for (size_t i = 0; i < ARRAY_COUNT(worker->outputs); i++) {
        sender_close(worker->outputs[i].sender);
    }
    for (int32_t i = 0; i < worker->lookups_count; i++) {
        lookup_table_free(worker->lookups[i].rows);
        schema_lookup_fini(&worker->lookups[i].schemas);
    }
    store_free(worker->state.store);
    mem_free(worker->state.checkpoint);
    merger_fini(&worker->merger);
    worker_writers_close(worker);
    for (int32_t i = 0; i < worker->sources_count; i++) {
        schema_lookup_fini(&worker->sources[i].schemas);
        receiver_fini(&worker->receivers[i]);
    }
    client_close(worker->client);
    arena_reset(&worker->arena);
}
