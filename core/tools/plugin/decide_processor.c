/* decide_processor.c - the part of decide that calls a processor. */
#include "tools/plugin/decide_processor.h"

#include "base/must.h"
#include "plugin/host/trial.h"
#include "plugin/lua/watchdog.h"
#include "tools/client/client_topic.h"

/* on_due may set timers for ever. The limit grows with the entries. */
enum { DECIDE_TIMERS = 100, DECIDE_ENTRY_TIMERS = 10 };

static void decide_processor_take(struct decide *decide,
                                  const struct processor_result *result,
                                  struct decision *decision)
{
    decision->decoder = &decide->context.decoder;
    decision->emits = result->emits;
    decision->emits_count = result->emits_count;
    if (result->outcome == PROCESSOR_DEAD_LETTER) {
        decision->fate = CHAIN_DEAD_LETTER;
        decision->reason = result->reason.ptr;
    } else if (result->outcome != PROCESSOR_DONE) {
        decision->why = result->reason.ptr;
        decide->failed++;
        decide->overruns +=
            result->timeouts > 0 || result->outcome == PROCESSOR_OVER_LIMIT;
    }
    decide->state_bytes =
        MAX(decide->state_bytes, store_bytes(decide->dry_run.state));
    decide->take(decide->arg, decision);
    arena_reset(&decide->arena);
}

enum err decide_processor_add(struct decide *decide,
                              const struct batch_record *record,
                              int32_t partition, int64_t line, struct why *why)
{
    struct decision decision = {
        .line = line, .given = *record, .from = partition, .to = partition};
    struct plugin_batch batch = {.lane = partition};
    struct processor_result result;
    int64_t begun_ns;

    if (decide->dry_run.processor == NULL) {
        enum err err = dry_run_open(&decide->dry_run, decide->processor,
                                    &decide->context, why);

        if (err) {
            return err;
        }
    }
    if (trial_batch(&decide->arena, record, 1, &batch)) {
        return why_set(why, ERR_TOO_LARGE, "the record is too large");
    }
    if (!str_is_null(decide->record_topic)) {
        decide->dry_run.context.topic = decide->record_topic;
    }
    begun_ns = watchdog_now_ns();
    result = dry_run_process(&decide->dry_run, &batch, line, record->timestamp);
    decide->dry_run.context.topic = decide->context.topic;
    decide->spent_ns += watchdog_now_ns() - begun_ns;
    decide->records++;
    decide_processor_take(decide, &result, &decision);
    return ERR_NONE;
}

bool decide_processor_has_timer(const struct decide *decide)
{
    struct store_entry due;

    /* Without on_due, an entry that expires has nothing to show. */
    return decide->dry_run.processor != NULL &&
           (plugin_program_manifest(decide->processor)->hooks &
            PLUGIN_BIT(PLUGIN_ON_DUE)) != 0 &&
           store_first_due(decide->dry_run.state, &due);
}

void decide_processor_run_timer(struct decide *decide)
{
    struct decision decision = {.is_timer = true};
    struct processor_result result;
    struct store_entry due;
    int64_t begun_ns = watchdog_now_ns();

    must(store_first_due(decide->dry_run.state, &due));
    decision.given.key = arena_str(&decide->arena, due.key);
    decision.due_ms = processor_due_ms(decide->dry_run.processor, due.due_ms);
    result = processor_on_due(decide->dry_run.processor, decision.due_ms);
    decide->spent_ns += watchdog_now_ns() - begun_ns;
    if (result.outcome != PROCESSOR_DONE) {
        store_load(decide->dry_run.state,
                   &(struct store_entry){.key = decision.given.key});
    }
    decide_processor_take(decide, &result, &decision);
}

void decide_processor_finish(struct decide *decide)
{
    size_t left;

    if (decide->dry_run.processor == NULL) {
        return;
    }
    left = DECIDE_TIMERS +
           DECIDE_ENTRY_TIMERS * store_count(decide->dry_run.state);
    for (; left > 0 && !client_stop && decide_processor_has_timer(decide);
         left--) {
        decide_processor_run_timer(decide);
    }
    decide->has_timers_left = left == 0 && decide_processor_has_timer(decide);
    dry_run_close(&decide->dry_run);
}
