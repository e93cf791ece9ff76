/* worker.c - the loop of a pipeline: fetch, call the script, run the timers,
 * commit. */
#include "tools/pipeline/worker.h"

#include "base/mem.h"
#include "io/loop/child.h"
#include "tools/pipeline/worker_private.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    WORKER_COMMIT_MS_MIN = 50,  /* from one commit to the next */
    WORKER_COMMIT_MS_MAX = 100, /* from a call to its commit */
    WORKER_COMMIT_BYTES = 8 << 20,
    /* A timer can set another timer that is due at once. This limits such calls
     * between two fetches, so that the source is still read. */
    WORKER_CHAINED_TIMERS = 10000,
};

bool worker_is_meant(int argc, char **argv)
{
    return argc == 3 && strcmp(argv[1], WORKER_ARGUMENT) == 0 &&
           child_is_self();
}

/* Reads the lookups again after each answer of the source, so that a record
 * finds all lookup rows that were committed before it. */
static enum err worker_update_lookups(struct worker *worker)
{
    if (worker->lookups_answers == worker->source.answers) {
        return ERR_NONE;
    }
    worker->lookups_answers = worker->source.answers;
    return worker_read_lookups(worker);
}

/* After a call: commits if the transaction is old or large. */
static enum err worker_limit_transaction(struct worker *worker)
{
    int64_t now_ms = client_now_ms();
    size_t bytes =
        worker->output_bytes + store_changed_bytes(worker->state.store);

    if (worker->begun_ms == 0) {
        worker->begun_ms = now_ms;
    }
    return now_ms - worker->begun_ms >= WORKER_COMMIT_MS_MAX ||
                   bytes >= WORKER_COMMIT_BYTES
               ? worker_commit(worker)
               : ERR_NONE;
}

/* Commits, and tells the broker that an earlier failure is over. */
static enum err worker_pass(struct worker *worker)
{
    enum err err = worker_commit(worker);

    if (!err) {
        worker->has_passed = true;
        worker_report_event("passed");
    }
    return err;
}

/* The record at which the last worker has failed gets a transaction of its own.
 * If a target rejects its output again, all records before it are committed. */
static enum err worker_handle(struct worker *worker,
                              const struct receiver_record *record)
{
    int64_t *position = &worker->source.partitions[record->partition].position;
    int64_t *newest_ms = &worker->clock[record->partition].newest_ms;
    bool is_suspect = record->offset == worker->suspect.offset &&
                      record->partition == worker->suspect.partition;
    enum err err = worker_update_lookups(worker);

    /* A commit during the call must not cover this record, because its output
     * is not queued yet. */
    *position = record->offset;
    if (!err && is_suspect) {
        err = worker_commit(worker);
    }
    err = err ? err : worker_script_record(worker, record);
    if (err) {
        return err;
    }
    *position = record->offset + 1;
    *newest_ms = MAX(*newest_ms, record->timestamp_ms);
    worker->report.counters[WORKER_RECORDS]++;
    return is_suspect ? worker_pass(worker) : worker_limit_transaction(worker);
}

static bool worker_take(void *arg, const struct receiver_record *record)
{
    struct worker *worker = arg;

    worker->err = worker_handle(worker, record);
    return !worker->err && !worker_is_stopping &&
           store_bytes(worker->state.store) <= worker->state_bytes_mark;
}

static void worker_note_missed(struct worker *worker,
                               struct receiver_partition *part)
{
    char *text =
        mem_printf("%" PRId64 " offsets of \"%.*s-%" PRId32
                   "\" were deleted before they were read; if retention did "
                   "that, raise the topic's retention.ms or retention.bytes",
                   part->missed, STR_ARG(worker->source.topic), part->index);

    worker_report_log(NULL, TRACE_WARN, str_of(text));
    worker->report.counters[WORKER_MISSED] += part->missed;
    part->missed = 0;
    mem_free(text);
}

/* The time until the next commit is allowed. */
static int worker_pause_ms(const struct worker *worker)
{
    return (int)MAX(
        worker->committed_ms + WORKER_COMMIT_MS_MIN - client_now_ms(), 0);
}

static enum err worker_fetch(struct worker *worker)
{
    int wait_ms = worker_clock_pace(worker);
    int return_ms = worker_has_changes(worker) ? worker_pause_ms(worker)
                                               : 2 * CLOCK_WAIT_MS_MAX;
    struct why why = {""};
    enum err err = receiver_follow(&worker->source, wait_ms, return_ms, &why);

    /* A failure in worker_take() has already set worker->why: keep it. */
    if (worker->err) {
        return worker->err;
    }
    if (err) {
        return why_set(&worker->why, err, "%s", why.text);
    }
    for (int32_t i = 0; i < worker->source.partition_count; i++) {
        worker_source_note_cut(worker, &worker->source.partitions[i]);
        if (worker->source.partitions[i].missed > 0) {
            worker_note_missed(worker, &worker->source.partitions[i]);
        }
    }
    return worker_update_lookups(worker);
}

static enum err worker_run_timers(struct worker *worker)
{
    int64_t clock_ms = worker_clock_advance(worker);
    size_t left = store_count(worker->state.store) + WORKER_CHAINED_TIMERS;
    enum err err = ERR_NONE;

    for (; !err && left > 0 && !worker_is_stopping &&
           worker_next_due_ms(worker) <= clock_ms;
         left--) {
        err = worker_script_due(worker);
        err = err ? err : worker_limit_transaction(worker);
    }
    return err;
}

/* Whether all partitions have answered, and this worker has read past the
 * record at which the last worker failed. */
static bool worker_is_past_suspect(const struct worker *worker)
{
    for (int32_t i = 0; i < worker->source.partition_count; i++) {
        const struct receiver_partition *part = &worker->source.partitions[i];

        if (part->asked_ms == 0 || (i == worker->suspect.partition &&
                                    part->position <= worker->suspect.offset)) {
            return false;
        }
    }
    return true;
}

static enum err worker_turn(struct worker *worker)
{
    enum err err = worker_fetch(worker);

    err = err ? err : worker_run_timers(worker);
    if (err) {
        return err;
    }
    if (!worker->has_passed && worker_is_past_suspect(worker)) {
        return worker_pass(worker);
    }
    return worker_pause_ms(worker) == 0 ? worker_commit(worker) : ERR_NONE;
}

int worker_main(void)
{
    struct worker worker = {.source = {.take = worker_take, .arg = &worker},
                            .failed_at = WORKER_NOWHERE};
    enum err err = worker_start(&worker);

    while (!err && !worker_is_stopping) {
        err = worker_turn(&worker);
    }
    err = err ? err : worker_commit(&worker);
    worker_report_end(&worker, err);
    if (err && worker.member != NULL) {
        transactor_abandon(&worker.transactor);
    }
    worker_close(&worker);
    return err ? EXIT_FAILURE : EXIT_SUCCESS;
}
