/* dry_run.h - a processor without a pipeline. Its state is in memory, and it
 * may emit to any topic. */
#ifndef HOST_DRY_RUN_H
#define HOST_DRY_RUN_H

#include "plugin/host/processor.h"

enum { DRY_RUN_LOOKUPS_MAX = 8 };

/* Zero is closed. It must not move while it is open. */
struct dry_run {
    struct processor *processor;
    struct state_store *state;
    struct plugin_context context;
    /* The owner may name and fill them. */
    struct processor_lookup lookups[DRY_RUN_LOOKUPS_MAX];
};

/* context: its texts are borrowed. Errors: those of processor_open(). */
MUST_USE enum err dry_run_open(struct dry_run *run,
                               struct plugin_program *program,
                               const struct plugin_context *context,
                               struct why *why);
/* run: zero is accepted. */
void dry_run_close(struct dry_run *run);

/* Calls on_record for the one record of a trial_batch(). */
struct processor_result dry_run_process(struct dry_run *run,
                                        const struct plugin_batch *batch,
                                        int64_t offset, int64_t timestamp_ms);

#endif
