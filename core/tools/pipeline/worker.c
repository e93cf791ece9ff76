/* worker.c - the loop of a pipeline: fetch, call the script, run the timers,
 * commit. */
#include "tools/pipeline/worker.h"

#include "io/loop/child.h"
#include "tools/pipeline/worker_private.h"

#include <stdlib.h>

enum {
    WORKER_COMMIT_MS_MIN = 50,  /* from one commit to the next */
    WORKER_COMMIT_MS_MAX = 100, /* from a call to its commit */
    /* Replaces both in a backlog, because a commit waits for several syncs. */
    WORKER_COMMIT_MS_BEHIND = 500,
    WORKER_COMMIT_BYTES = 8 << 20,
    /* A timer can set another timer that is due at once. This limits such calls
     * in one run of the timers, so that the sources are still read. */
    WORKER_CHAINED_TIMERS = 10000,
    /* Timers run after so many records, or this share of `memory`. */
    WORKER_ROUND_RECORDS = 1000,
    WORKER_ROUND_SHARE = 8,
};

bool worker_is_meant(int argc, char **argv)
{
    return argc == 3 && strcmp(argv[1], WORKER_ARGUMENT) == 0 &&
           child_is_self();
}

/* Reads the lookups again after each answer of a source, so that a record finds
 * all lookup rows that were committed before it. */
static enum err worker_update_lookups(struct worker *worker)
{
    int64_t answers = 0;

    for (int32_t i = 0; i < worker->sources_count; i++) {
        answers += worker->receivers[i].answers;
    }
    if (worker->lookups_answers == answers) {
        return ERR_NONE;
    }
    worker->lookups_answers = answers;
    return worker_read_lookups(worker);
}

/* After a call: commits if the transaction is old or large. A long run of
 * timers counts as a backlog. */
static enum err worker_limit_transaction(struct worker *worker, bool is_timer)
{
    int64_t now_ms = client_now_ms();
    size_t bytes =
        worker->output_bytes + store_changed_bytes(worker->state.store);
    int64_t age_ms;

    if (worker->begun_ms == 0) {
        worker->begun_ms = now_ms;
    }
    age_ms = now_ms - worker->begun_ms;
    return bytes >= WORKER_COMMIT_BYTES || age_ms >= WORKER_COMMIT_MS_BEHIND ||
                   (age_ms >= WORKER_COMMIT_MS_MAX && !is_timer &&
                    !merger_is_behind(&worker->merger))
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
static enum err worker_handle(struct worker *worker, struct merger_input *input)
{
    bool is_suspect =
        worker_has_suspect(worker, input) &&
        worker_position_of(input).offset == worker->suspect.offset;
    enum err err = is_suspect ? worker_commit(worker) : ERR_NONE;

    /* A commit during the call must not cover this record, because its output
     * is not queued yet. So the record stays first until the call has ended. */
    err = err ? err : worker_script_record(worker, input);
    if (err) {
        return err;
    }
    merger_pass(&worker->merger, input);
    worker->report.counters[WORKER_RECORDS]++;
    return is_suspect ? worker_pass(worker)
                      : worker_limit_transaction(worker, false);
}

/* Handles the records between two runs of the timers. */
static enum err worker_run_records(struct worker *worker)
{
    size_t state_bytes_max =
        store_bytes(worker->state.store) +
        worker_state_room_bytes(worker) / WORKER_ROUND_SHARE;
    struct merger_input *input;
    enum err err = ERR_NONE;

    for (int left = WORKER_ROUND_RECORDS;
         !err && left > 0 && !worker_is_stopping &&
         store_bytes(worker->state.store) <= state_bytes_max &&
         (input = merger_next(&worker->merger)) != NULL;
         left--) {
        err = worker_handle(worker, input);
    }
    return err;
}

/* The time until the next commit is allowed. */
static int worker_pause_ms(const struct worker *worker)
{
    int pause_ms = merger_is_behind(&worker->merger) ? WORKER_COMMIT_MS_BEHIND
                                                     : WORKER_COMMIT_MS_MIN;

    return (int)MAX(worker->committed_ms + pause_ms - client_now_ms(), 0);
}

static enum err worker_fetch(struct worker *worker)
{
    int wait_ms = worker_merge_prepare_fetch(worker);
    int return_ms = worker_has_changes(worker) ? worker_pause_ms(worker)
                    : worker->merger.bytes > 0 ? CLOCK_WAIT_MS_MIN
                                               : 2 * CLOCK_WAIT_MS_MAX;
    int64_t begun_ms = client_now_ms();
    struct why why = {""};
    enum err err = receiver_follow(worker->receivers, worker->sources_count,
                                   wait_ms, return_ms, &why);

    if (err) {
        return why_set(&worker->why, err, "%s", why.text);
    }
    for (int32_t i = 0; i < worker->merger.count; i++) {
        worker_source_note_losses(worker, &worker->merger.inputs[i]);
    }
    worker_merge_note_fetch(worker, begun_ms);
    return worker_update_lookups(worker);
}

/* Timers wait for clock_find_safe(), unless they must free room. */
static enum err worker_run_timers(struct worker *worker)
{
    int64_t clock_ms = worker_merge_advance(worker);
    int64_t safe_ms =
        clock_find_safe(worker->merger.clocks, worker->merger.count);
    size_t left = store_count(worker->state.store) + WORKER_CHAINED_TIMERS;
    enum err err = ERR_NONE;

    for (; !err && left > 0 && !worker_is_stopping &&
           worker_next_due_ms(worker) <= clock_ms &&
           (worker_next_due_ms(worker) <= safe_ms || worker_is_tight(worker));
         left--) {
        err = worker_script_due(worker);
        err = err ? err : worker_limit_transaction(worker, true);
    }
    return err;
}

/* Whether all partitions have answered, and this worker has read past the
 * record at which the last worker failed. */
static bool worker_is_past_suspect(const struct worker *worker)
{
    for (int32_t i = 0; i < worker->merger.count; i++) {
        const struct merger_input *input = &worker->merger.inputs[i];

        if (input->fetched->asked_ms == 0 ||
            (worker_has_suspect(worker, input) &&
             worker_position_of(input).offset <= worker->suspect.offset)) {
            return false;
        }
    }
    return true;
}

static enum err worker_turn(struct worker *worker)
{
    enum err err;

    err = worker_fetch(worker);
    worker->turn_ms = worker_read_wall_ms(worker);
    /* Timers come first, because a record may need the room that they free. */
    while (!err && !worker_is_stopping) {
        err = worker_run_timers(worker);
        merger_begin_round(&worker->merger, worker_is_tight(worker));
        if (err || merger_next(&worker->merger) == NULL) {
            break;
        }
        err = worker_run_records(worker);
    }
    if (err) {
        return err;
    }
    worker_writers_poll(worker);
    worker_wait_report(worker);
    if (!worker->has_passed && worker_is_past_suspect(worker)) {
        return worker_pass(worker);
    }
    return worker_pause_ms(worker) == 0 ? worker_commit(worker) : ERR_NONE;
}

int worker_main(void)
{
    struct worker worker = {.failed_at = WORKER_NOWHERE};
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
