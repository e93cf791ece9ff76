/* dry_run.c - a processor without a pipeline. */
#include "plugin/host/dry_run.h"

#include "base/must.h"
#include "plugin/tm/lookup_table.h"

enum { DRY_RUN_MEMORY_BYTES = 256 << 20 }; /* the default of pipelines */

enum err dry_run_open(struct dry_run *run, struct plugin_program *program,
                      const struct plugin_context *context, struct why *why)
{
    const struct processor_options options = {
        .program = program,
        .context = &run->context,
        .lookups = run->lookups,
        .lookups_count = DRY_RUN_LOOKUPS_MAX,
        .state = store_new(),
        .memory_bytes = DRY_RUN_MEMORY_BYTES};
    enum err err;

    *run = (struct dry_run){.state = options.state, .context = *context};
    for (int i = 0; i < DRY_RUN_LOOKUPS_MAX; i++) {
        run->lookups[i].rows = lookup_table_new(context->decoder);
    }
    err = processor_open(&options, &run->processor, why);
    if (err) {
        dry_run_close(run);
    }
    return err;
}

void dry_run_close(struct dry_run *run)
{
    processor_close(run->processor);
    store_free(run->state);
    for (int i = 0; i < DRY_RUN_LOOKUPS_MAX; i++) {
        lookup_table_free(run->lookups[i].rows);
    }
    *run = (struct dry_run){0};
}

struct processor_result dry_run_process(struct dry_run *run,
                                        const struct plugin_batch *batch,
                                        int64_t offset, int64_t timestamp_ms)
{
    struct store_entry change;
    struct record_iter iter;
    struct record record;

    while (store_take_change(run->state, &change)) {
        /* This frees the deleted keys. */
    }
    record_iter_init(&iter, batch->header, batch->payload);
    must(record_iter_next(&iter, &record));
    return processor_on_record(
        run->processor,
        &(struct processor_input){&record, batch->lane, offset, timestamp_ms});
}
