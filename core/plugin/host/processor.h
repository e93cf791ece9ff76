/* processor.h - calls the plugin of a pipeline, for a record or a timer.
 *
 * A call is atomic: only PROCESSOR_DONE leaves emits and changes of the state.
 * A call that runs out of time is tried three times. One thread.
 * The options and the emits are declared in tm_pipeline.h. */
#ifndef HOST_PROCESSOR_H
#define HOST_PROCESSOR_H

#include "plugin/host/plugin.h"
#include "plugin/tm/tm_pipeline.h"

struct processor;

struct processor_input {
    const struct record *record;
    int32_t partition;
    int64_t offset;
    int64_t timestamp_ms;
};

enum processor_outcome {
    PROCESSOR_DONE,
    PROCESSOR_DEAD_LETTER, /* the script has returned tm.dead_letter() */
    PROCESSOR_FAILED,      /* on_error decides */
    /* Too many emits, or too much state. This stops a pipeline whatever
     * on_error says, and pcall() does not hide it. */
    PROCESSOR_OVER_LIMIT,
};

/* Valid until the next call, and as long as the input. */
struct processor_result {
    enum processor_outcome outcome;
    const struct processor_emit *emits;
    int32_t emits_count;
    int32_t timeouts;
    struct processor_notes notes;
    struct str reason; /* unless it is done: "plugins/p.lua:12: ..." */
};

/* Errors: those of plugin_open(). */
MUST_USE enum err processor_open(const struct processor_options *options,
                                 struct processor **out, struct why *why);
/* processor: NULL is accepted. */
void processor_close(struct processor *processor);

/* How far the timestamps that on_due gives this target can be before the time
 * of its entry. 0: the script has not declared that. */
int64_t processor_delay_ms(const struct processor *processor, int32_t target);

/* The time of the clock at which an entry with this time is due: later by the
 * script's env.retention and env.grace. The state has only the entries' own
 * times, so new values apply to all of them. store_time_ms() includes the
 * retention, but not the grace. */
int64_t processor_due_ms(const struct processor *processor, int64_t entry_ms);

/* Calls on_record. */
struct processor_result
processor_on_record(struct processor *processor,
                    const struct processor_input *input);
/* Deletes the entry of store_first_due(), which must exist, and calls on_due if
 * the plugin has it. Unless the call is done, the entry stays.
 * now_ms: the timestamp of emits that name none. */
struct processor_result processor_on_due(struct processor *processor,
                                         int64_t now_ms);

#endif
