/* repartition_checks.h - the invariants of repartition_world.c. */
#ifndef SIM_REPARTITION_CHECKS_H
#define SIM_REPARTITION_CHECKS_H

#include "repartition_model.h"

/* The controller finishes its survey or command, and commits another one. */
enum { REACTION_MS = REPARTITION_SURVEY_MS + 2 * COMMIT_MS_MAX + 100 };

/* Valid until the next call. */
static struct barrier_ends true_ends(void)
{
    static int64_t ends[PARTITIONS_MAX];

    for (int p = 0; p < PARTITIONS_MAX; p++) {
        ends[p] = partitions[p].end;
    }
    return (struct barrier_ends){ends, PARTITIONS_MAX};
}

static bool is_behind(int reader, struct barrier_ends ends)
{
    for (int p = 0; p < ends.count; p++) {
        if (w.readers[reader].cursors[p].committed < ends.items[p]) {
            return true;
        }
    }
    return false;
}

/* The barrier that ends a record's generation holds back all later records of
 * its key, unless it expires or ignores the reader. */
static void check_processing(int reader, int number)
{
    struct record *record = &records[number];
    const struct record *previous = &records[record->previous];
    const struct border *border = &w.borders[previous->generation];
    bool is_excused = previous->generation != record->generation &&
                      (border->phase == BARRIER_EXPIRED ||
                       (border->ignores_audit && reader == AUDIT));

    if (record->previous != 0 && !previous->is_processed[reader] &&
        !is_excused) {
        wrong("%s gets key %d of generation %d before that of generation %d",
              reader_names[reader], record->key, record->generation,
              previous->generation);
    }
    record->is_processed[reader] = true;
}

static bool is_named(const struct order_barrier *barrier, int reader)
{
    for (int32_t i = 0; i < barrier->awaited.count; i++) {
        if (str_eq(barrier->awaited.items[i], str_of(reader_names[reader]))) {
            return true;
        }
    }
    return false;
}

/* The barrier has just entered its phase. */
static void check_reader(const struct order_barrier *barrier, int r)
{
    struct barrier_ends first_ends = {w.begun_ends, PARTITIONS_MAX};
    int64_t lags_ms = w.readers[r].lags_ms;
    bool lacks_leader =
        !str_is_null(barrier->problem) &&
        w.steps - w.resumed_ms >= 2 * WAIT_MS + REPARTITION_GRACE_MS;

    if (barrier->phase == BARRIER_PAUSE && is_behind(r, first_ends)) {
        wrong("%s has not passed the rehearsal", reader_names[r]);
    }
    if (barrier->phase == BARRIER_SWITCH && lags_ms != 0 &&
        lags_ms < w.paused_ms) {
        wrong("the change goes on although %s is stopped", reader_names[r]);
    }
    if (barrier->phase == BARRIER_EXPIRED && is_behind(r, barrier->ends) &&
        !is_named(barrier, r) && !lacks_leader) {
        wrong("the expired barrier does not name %s", reader_names[r]);
    }
}

static void note_beginning(void)
{
    w.begun_ms = w.excused_ms = w.steps;
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        w.begun_ends[p] = partitions[p].end;
    }
}

static void check_pause(const struct order_barrier *barrier)
{
    if (barrier->tries > REPARTITION_TRIES) {
        wrong("the change pauses %d times", barrier->tries);
    }
    if (barrier->tries > 1 && w.steps - w.resumed_ms < REPARTITION_REST_MS) {
        wrong("producers get no time between two pauses");
    }
    w.paused_ms = w.steps;
    w.paused_term = w.term;
}

static void check_ends(const struct order_barrier *barrier)
{
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        if (barrier_end(barrier->ends, p) != partitions[p].end) {
            wrong("the barrier is not at the end of partition %d", p);
        }
    }
}

static void check_entry(const struct entry *before, const struct entry *now)
{
    const struct order_barrier *barrier = now->topic->barrier;

    if (barrier == NULL || barrier->index != (int64_t)w.state.index) {
        return;
    }
    say("change %d: %s", (int)barrier->change,
        barrier_phase_name(barrier->phase));
    if (barrier->change == barrier->index) {
        note_beginning();
    }
    if (barrier->phase == BARRIER_PAUSE) {
        check_pause(barrier);
    }
    if (barrier->phase == BARRIER_DRAIN) {
        check_ends(barrier);
    }
    if (barrier_pauses(before->topic->barrier) && !barrier_pauses(barrier)) {
        w.resumed_ms = w.steps;
    }
    if (barrier->phase == BARRIER_EXPIRED &&
        w.steps - w.resumed_ms < 2 * WAIT_MS) {
        wrong("the barrier expires early");
    }
    if (barrier->phase >= BARRIER_DRAIN && barrier->phase <= BARRIER_EXPIRED) {
        must(now->generation > 0);
        w.borders[now->generation - 1] = (struct border){
            barrier->phase,
            barrier_ignores(barrier, str_of(reader_names[AUDIT]))};
    }
    for (int r = 0; r < READERS; r++) {
        if (!barrier_ignores(barrier, str_of(reader_names[r]))) {
            check_reader(barrier, r);
        }
    }
}

/* A new controller starts the times of the rehearsal and the drain anew. */
static void check_times(void)
{
    enum {
        TRY_MS = REPARTITION_REST_MS + REPARTITION_PAUSE_MS + 2 * REACTION_MS
    };
    const struct order_barrier *barrier = head()->topic->barrier;
    int64_t term_age_ms = w.steps - w.term_ms;

    if (barrier_is_over(barrier)) {
        return;
    }
    if (barrier->phase == BARRIER_DRAIN) {
        if (MIN(w.steps - w.resumed_ms, term_age_ms) >
            2 * WAIT_MS + REPARTITION_GRACE_MS + 2 * REACTION_MS) {
            wrong("the barrier stays");
        }
        return;
    }
    if (barrier_pauses(barrier) &&
        (w.paused_term == w.term
             ? w.steps - w.paused_ms > REPARTITION_PAUSE_MS + REACTION_MS
             : term_age_ms > REACTION_MS)) {
        wrong("the pause stays");
    }
    if (MIN(w.steps - w.begun_ms, term_age_ms) >
        WAIT_MS + REACTION_MS + REPARTITION_TRIES * TRY_MS) {
        wrong("the rehearsal does not end");
    }
    if (w.steps - w.excused_ms > 2 * REACTION_MS) {
        wrong("an abandoned change stays");
    }
}

/* The apply's last command has made the change, or found it made. */
static void check_success(const struct apply *apply)
{
    const struct entry *entry = &w.log[apply->proposal->index];
    const struct border *border = &w.borders[entry[-1].generation];

    if (entry->topic == NULL || rule_of(entry->topic) != apply->rule ||
        entry->topic->partitions_count < apply->partitions) {
        wrong("apply succeeds without its change");
    }
    if (entry->generation != entry[-1].generation &&
        (border->phase != BARRIER_DONE ||
         (border->ignores_audit && !apply->ignores_audit))) {
        wrong("apply succeeds although its readers may lose their order");
    }
}

static void check_cancellation(const struct apply *apply)
{
    int64_t index = apply->proposal->index;

    if (index != 0 && w.log[index].generation != w.log[index - 1].generation) {
        wrong("a cancelled change was made");
    }
    apply->proposal->is_disowned = true;
}

static void check_all_read(void)
{
    for (int i = 1; i <= w.records_count; i++) {
        for (int r = 0; r < READERS; r++) {
            if (!records[i].is_processed[r]) {
                wrong("%s never gets record %d", reader_names[r], i);
            }
        }
    }
}

#endif
