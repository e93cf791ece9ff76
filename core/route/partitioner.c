/* partitioner.c - the plugin that decides where the records of a topic go.
 *
 * A batch: is its client left alone? does the plugin work just now (breaker)?
 * Then the script gives a home for each record, what it did not decide stays,
 * and what it failed at follows on_error. */
#include "route/partitioner.h"

#include "base/murmur2.h"
#include "base/trace.h"

/* Where a record goes that the script failed at. */
static int32_t partitioner_fallback(const struct attachment *partitioner,
                                    const struct partitioner_ask *ask,
                                    struct str key)
{
    if (partitioner->on_error == ATTACHMENT_DEAD_LETTER) {
        return PLUGIN_FAILED;
    }
    return partitioner->on_error == ATTACHMENT_MURMUR2 && !str_is_null(key)
               ? murmur2_partition(key, ask->partitions)
               : ask->lane;
}

/* Whether apply_to names the record with this key. */
static bool partitioner_is_for(const struct attachment *partitioner,
                               struct str key)
{
    return partitioner->apply_to == ATTACHMENT_ALL ||
           (partitioner->apply_to == ATTACHMENT_KEYED) == !str_is_null(key);
}

/* All records have failed that the script would have been asked about. */
static void partitioner_fail(const struct attachment *partitioner,
                             const struct partitioner_ask *ask,
                             struct plugin_batch *batch)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        bool has_failed = partitioner_is_for(partitioner, record.key);

        ask->homes[i] = has_failed ? PLUGIN_FAILED : PLUGIN_KEEP;
        if (has_failed && batch->failures++ == 0) {
            batch->failed_record = i;
        }
    }
}

/* Gives records that failed the home that on_error names. After a timeout,
 * records are among them that the plugin is not for: they stay. */
static void partitioner_settle_failures(const struct attachment *partitioner,
                                        struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (ask->homes[i] == PLUGIN_FAILED) {
            ask->homes[i] =
                partitioner_is_for(partitioner, record.key)
                    ? partitioner_fallback(partitioner, ask, record.key)
                    : ask->lane;
        }
    }
}

/* Replaces what the script left open; gives how many records move. */
static int32_t partitioner_settle(const struct attachment *partitioner,
                                  struct partitioner_ask *ask, bool has_failed)
{
    int32_t moved = 0;

    if (has_failed) {
        partitioner_settle_failures(partitioner, ask);
    }
    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (ask->homes[i] == PLUGIN_KEEP) {
            ask->homes[i] = ask->lane;
        }
        moved += ask->homes[i] != ask->lane;
    }
    return moved;
}

/* Runs the script, or fails for it where it is tripped or cannot be opened. */
static void partitioner_run(struct runner *runner, struct partitioner_ask *ask,
                            struct plugin_batch *batch)
{
    struct runner_call call = {.now_ms = ask->now_ms,
                               .thread = ask->thread,
                               .partition = ask->lane,
                               .context = ask->context,
                               .records = ask->header->record_count,
                               .message = batch->why.text};
    struct plugin *state = runner_enter(runner, &call, &batch->why);

    if (state != NULL) {
        plugin_partition(state, batch);
    } else {
        partitioner_fail(runner_attachment(runner), ask, batch);
    }
    call.failures = batch->failures;
    call.failed_record = batch->failed_record;
    call.timed_out = batch->timeouts > 0;
    runner_leave(runner, &call);
}

/* Counts keyed records that Java's clients would have sent elsewhere. */
static int32_t partitioner_look(const struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;
    int32_t elsewhere = 0;

    record_iter_init(&iter, ask->header, ask->payload);
    while (record_iter_next(&iter, &record)) {
        elsewhere +=
            !str_is_null(record.key) &&
            murmur2_partition(record.key, ask->partitions) != ask->lane;
    }
    return elsewhere;
}

static enum partitioner_verdict
partitioner_guard(struct runner *runner, const struct partitioner_ask *ask)
{
    int32_t elsewhere = partitioner_look(ask);

    runner_add(runner, RUNNER_MOVED, elsewhere);
    if (elsewhere > 0 && runner_may_log(runner, ask->now_ms)) {
        trace(TRACE_WARN,
              "%s: client \"%.*s\" sent %d of %d records to partition %d that "
              "Java's clients send elsewhere: set its partitioner to murmur2",
              runner_subject(runner).ptr, STR_ARG(ask->context->client_id),
              (int)elsewhere, (int)ask->header->record_count, (int)ask->lane);
    }
    return PARTITIONER_STAYS;
}

enum partitioner_verdict partitioner_decide(struct runner *runner,
                                            struct partitioner_ask *ask)
{
    const struct attachment *partitioner = runner_attachment(runner);
    struct plugin_batch batch = {
        .header = ask->header,
        .payload = ask->payload,
        .plain_values = ask->plain_values,
        .context = ask->context,
        .lane = ask->lane,
        .partitions = ask->partitions,
        .available = ask->available,
        .skips_keyed = partitioner->apply_to == ATTACHMENT_UNKEYED,
        .skips_unkeyed = partitioner->apply_to == ATTACHMENT_KEYED,
        .homes = ask->homes};
    int32_t diverted = 0;
    int32_t moved;

    runner_add(runner, RUNNER_BATCHES, 1);
    runner_add(runner, RUNNER_RECORDS, ask->header->record_count);
    if (runner_keeps(runner, ask->context->client_id)) {
        return PARTITIONER_STAYS;
    }
    if (partitioner->mode == ATTACHMENT_GUARD) {
        return partitioner_guard(runner, ask);
    }
    partitioner_run(runner, ask, &batch);
    ask->failed_record = batch.failed_record;
    ask->reason = batch.why;
    if (batch.failures > 0 && partitioner->on_error == ATTACHMENT_REJECT &&
        partitioner->mode == ATTACHMENT_LIVE) {
        return PARTITIONER_REJECTS;
    }
    moved = partitioner_settle(partitioner, ask, batch.failures > 0);
    for (int32_t i = 0; batch.failures > 0 && i < ask->header->record_count;
         i++) {
        diverted += ask->homes[i] == PLUGIN_FAILED;
    }
    runner_add(runner, RUNNER_DEAD_LETTERS, diverted);
    runner_add(runner, RUNNER_MOVED, moved - diverted);
    return moved > 0 && partitioner->mode == ATTACHMENT_LIVE
               ? PARTITIONER_MOVES
               : PARTITIONER_STAYS;
}
