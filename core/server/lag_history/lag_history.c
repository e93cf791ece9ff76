/* lag_history.c - when samples are taken, and how they reach the file.
 *
 * A round is a timer, a child, and a job on a disk thread. It begins shortly
 * before a whole step of the cluster's time, and its sample gets the time of
 * that step. So the samples of all brokers have the same times, and no sample
 * has an offset that was committed after its time.
 *
 * A single broker sets no timer after a step without activity. The steps until
 * the next activity repeat the last sample. In a cluster the timer always runs,
 * because only a sample sees the traffic of the other brokers. */
#include "server/lag_history/lag_history.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/trace.h"
#include "cluster/controller/controller.h"
#include "coordinator/group/member_walk.h"
#include "server/lag_history/lag_fetch.h"
#include "server/lag_history/lag_watch_core.h"
#include "server/metrics/activity.h"

#include <stdlib.h>

enum {
    LAG_LEAD_MS = 2000, /* before the step; at most half of it */
    LAG_CHILD_MS = 30000,
    LAG_TIMES_MS_MIN = 1000, /* for behind_ms: half a step, within these two */
    LAG_TIMES_MS_MAX = 10000,
    LAG_DRIFT_MS = 2000,      /* of the wall clock; more is a jump */
    LAG_FAILURES_TO_WARN = 2, /* an election or a stop can fail one round */
    LAG_QUIET_TO_SLEEP = 2,   /* rounds that begin after the last activity */
};

/* The finished rebalances that are not stored yet. */
struct lag_rebalances {
    struct arena arena;
    struct lag_rebalance *items;
    size_t count;
    uint64_t next; /* for history->next_rebalance, once they are stored */
};

struct lag_round {
    struct arena arena;
    struct child_run child;
    struct work work;
    struct lag_db_update update;
    struct lag_rebalances rebalances;
    int64_t idle_until_ms; /* 0: the broker was not asleep */
    bool is_last;          /* the job closes the file */
    struct lag_cut cut;
    enum err err;
    struct why why;
};

struct lag_history {
    struct lag_history_options options;
    struct env *env;
    char *path;
    struct lag_db db; /* only the jobs use it, one at a time */
    struct env_timer timer;
    int64_t step_ms; /* for which the last round was meant; 0: none */
    struct lag_round round;
    bool has_round;
    uint64_t next_rebalance; /* the first that is unfinished or not stored */
    int failures;            /* of rounds in a row */
    struct why failure;      /* of the last round; empty: it had none */
    struct lag_watch watch;
    struct lag_fetch fetch;

    /* Wall time minus monotonic time: at the start, and at the last sleep. */
    int64_t opened_clock_ms;
    int64_t sleep_clock_ms;

    struct activity_waiter waiter;
    int quiet_rounds; /* that have begun since the last activity */
    bool is_asleep;
    bool had_groups;       /* when the last round began */
    int64_t idle_until_ms; /* the end of the last sleep, until it is written */

    bool is_stopped; /* the controller and the coordinator may be gone */
    int64_t stopped_clock_ms;
    struct lag_rebalances last_rebalances;
    void (*closed)(void *arg); /* NULL: nobody waits yet */
    void *closed_arg;
};

static void lag_begin_round(struct env_timer *timer);
static void lag_start_write(struct lag_history *history);

/* ---- time ---- */

static int64_t lag_lead_ms(const struct lag_history *history)
{
    return MIN(history->options.every_ms / 2, (int64_t)LAG_LEAD_MS);
}

/* The last step whose round was due at this time. */
static int64_t lag_step_due(const struct lag_history *history, int64_t now_ms)
{
    int64_t every_ms = history->options.every_ms;

    return (now_ms + lag_lead_ms(history)) / every_ms * every_ms;
}

static int64_t lag_clock_ms(const struct lag_history *history)
{
    return history->is_stopped
               ? history->stopped_clock_ms
               : controller_agreed_clock_ms(history->options.controller);
}

static int64_t lag_now_ms(const struct lag_history *history)
{
    return env_now_ms(history->env) + lag_clock_ms(history);
}

/* The time, but without a jump ahead since the clock was read. Such a jump must
 * neither delete samples nor repeat one into the future. */
static int64_t lag_steady_ms(const struct lag_history *history,
                             int64_t clock_ms)
{
    return env_now_ms(history->env) +
           MIN(lag_clock_ms(history), clock_ms + LAG_DRIFT_MS);
}

/* A round that is a little overdue begins at once. A late sample gets the step
 * after its own, so a slow broker still has a sample for each step. */
static void lag_set_timer(struct lag_history *history)
{
    int64_t every_ms = history->options.every_ms;
    int64_t now_ms = lag_now_ms(history);
    int64_t step_ms = history->step_ms + every_ms;

    if (step_ms + every_ms / 2 <= now_ms || step_ms > now_ms + 3 * every_ms) {
        step_ms = lag_step_due(history, now_ms) + every_ms;
    }
    history->step_ms = step_ms;
    history->timer.fire = lag_begin_round;
    env_timer_set(history->env, &history->timer,
                  MAX(step_ms - lag_lead_ms(history) - now_ms, (int64_t)0));
}

/* ---- sleep ---- */

static bool lag_has_groups(const struct lag_history *history)
{
    const struct state *state = controller_state(history->options.controller);

    return offsets_group_count(&state->offsets) > 0 ||
           groups_count(&state->groups) > 0;
}

static void lag_await_activity(struct lag_history *history)
{
    history->had_groups = lag_has_groups(history);
    history->waiter.ignores_traffic = !history->had_groups;
    activity_await(history->options.activity, &history->waiter);
}

/* The time up to which the last sample is known to hold without a round. */
static int64_t lag_idle_until(const struct lag_history *history)
{
    return history->is_asleep
               ? lag_step_due(history,
                              lag_steady_ms(history, history->sleep_clock_ms))
               : history->idle_until_ms;
}

/* The sleep is stored at once, because a kill would turn it into a gap. */
static void lag_wake(struct lag_history *history)
{
    history->quiet_rounds = 0;
    if (history->is_asleep) {
        history->step_ms = history->idle_until_ms = lag_idle_until(history);
        history->is_asleep = false;
        lag_start_write(history);
    }
}

static void lag_hear_activity(struct activity_waiter *waiter)
{
    struct lag_history *history =
        container_of(waiter, struct lag_history, waiter);

    if (history->had_groups || lag_has_groups(history)) {
        lag_wake(history);
    } else {
        lag_await_activity(history);
    }
}

/* ---- the write ---- */

static void lag_write_run(struct work *work)
{
    struct lag_history *history =
        container_of(work, struct lag_history, round.work);
    const struct lag_history_options *options = &history->options;
    struct lag_round *round = &history->round;
    enum err err;

    lag_db_extend(&history->db, round->idle_until_ms);
    err = disk_free_bytes(history->env->disk, options->data_folder) <
                  options->reserve_bytes
              ? why_set(&round->why, ERR_FULL,
                        "the disk is full down to its reserve")
              : lag_db_write(&history->db, &round->update, &round->why);
    if (err == ERR_DAMAGED) {
        trace(TRACE_WARN, "lag_history: %s", round->why.text);
        err = lag_db_write(&history->db, &round->update, &round->why);
    }
    round->err = err ? err : round->err;
    round->cut = history->db.cut;
    if (round->is_last) {
        lag_db_close(&history->db);
    }
}

static void lag_free_if_closed(void *own)
{
    struct lag_history *history = own;
    void (*closed)(void *arg) = history->closed;
    void *arg = history->closed_arg;

    if (closed == NULL || history->has_round || history->fetch.is_running) {
        return;
    }
    mem_free(history->path);
    mem_free(history);
    closed(arg);
}

static void lag_watch_round(struct lag_history *history)
{
    const struct lag_round *round = &history->round;
    struct lag_outcome outcome = {
        .now_ms = env_now_ms(history->env),
        .has_majority = controller_may_lead(history->options.controller),
        .err = round->err,
        .why = round->why.text,
        .missed = round->update.missed,
        .cut = round->cut};

    lag_watch_note(&history->watch, &outcome);
    if (!round->err) {
        lag_fetch_review(&history->fetch,
                         round->update.is_first || round->update.missed > 1);
    }
}

static void lag_plan_next(struct lag_history *history)
{
    const struct lag_round *round = &history->round;

    lag_watch_round(history);
    history->failures = round->err ? history->failures + 1 : 0;
    history->failure = round->err ? round->why : (struct why){""};
    if (history->failures == LAG_FAILURES_TO_WARN) {
        trace(TRACE_WARN, "lag_history: samples are missing, will retry: %s",
              round->why.text);
    }
    if (!round->err) {
        history->next_rebalance = round->rebalances.next;
    }
    history->is_asleep = !round->err && !str_is_null(round->update.sample) &&
                         !round->update.has_changes &&
                         !round->update.has_excess &&
                         history->quiet_rounds >= LAG_QUIET_TO_SLEEP &&
                         !controller_is_clustered(history->options.controller);
    history->sleep_clock_ms = lag_clock_ms(history);
    if (!history->is_asleep) {
        lag_set_timer(history);
    }
}

static void lag_write_done(struct work *work)
{
    struct lag_history *history =
        container_of(work, struct lag_history, round.work);
    struct lag_round *round = &history->round;
    bool was_last = round->is_last;

    history->idle_until_ms = 0;
    if (!history->is_stopped) {
        lag_plan_next(history);
    }
    arena_reset(&round->arena);
    arena_reset(&round->rebalances.arena);
    *round = (struct lag_round){0};
    history->has_round = false;
    if (history->is_stopped && !was_last) {
        lag_start_write(history);
    } else {
        lag_free_if_closed(history);
    }
}

static struct lag_rebalances
lag_copy_rebalances(const struct lag_history *history)
{
    const struct rebalances *all =
        coordinator_rebalances(history->options.coordinator);
    struct lag_rebalances copies = {.next = UINT64_MAX};
    uint64_t next = history->next_rebalance;
    const struct rebalance *it;

    while ((it = rebalances_next(all, &next)) != NULL) {
        struct lag_rebalance copy = {next - 1, *it};

        if (it->duration_ms < 0) { /* under way */
            copies.next = MIN(copies.next, copy.number);
        } else {
            copy.it.group_id = arena_str(&copies.arena, it->group_id);
            *ARRAY_PUSH_LEAN(&copies.arena, copies.items, copies.count) = copy;
        }
    }
    copies.next = MIN(copies.next, next);
    return copies;
}

static void lag_start_write(struct lag_history *history)
{
    struct lag_round *round = &history->round;

    history->has_round = true;
    round->is_last = history->is_stopped;
    round->rebalances = round->is_last ? history->last_rebalances
                                       : lag_copy_rebalances(history);
    round->update.rebalances = round->rebalances.items;
    round->update.rebalances_count = round->rebalances.count;
    round->update.clock_ms = lag_clock_ms(history);
    round->update.now_ms = env_expiry_time(
        history->env, lag_steady_ms(history, history->opened_clock_ms));
    round->idle_until_ms = lag_idle_until(history);
    round->work = (struct work){.run = lag_write_run,
                                .done = lag_write_done,
                                .key = (uintptr_t)history,
                                .may_be_slow = true};
    env_work(history->env, &round->work);
}

/* ---- the child ---- */

/* The child keeps to LAG_SAMPLE_BYTES_MAX. */
static void lag_child_ended(struct child_run *child, struct str output,
                            const char *failure)
{
    struct lag_history *history =
        container_of(child, struct lag_history, round.child);
    struct lag_round *round = &history->round;

    round->err = lag_child_error(child, output, failure, &round->why);
    round->update.sample = round->err ? STR_NULL : output;
    lag_start_write(history);
}

static void lag_start_child(struct lag_history *history)
{
    const struct lag_history_options *options = &history->options;
    struct lag_round *round = &history->round;
    int64_t times_ms = MAX(options->every_ms / 2, (int64_t)LAG_TIMES_MS_MIN);

    round->child = (struct child_run){
        .input = JSON_PRINT(
            &round->arena,
            JSON_BYTES("data_folder", str_of(options->data_folder)),
            JSON_BOOL("compact", round->update.is_compact),
            JSON_NUMBER("times_ms", MIN(times_ms, (int64_t)LAG_TIMES_MS_MAX))),
        .arena = &round->arena,
        .timeout_ms = LAG_CHILD_MS,
        .done = lag_child_ended};
    lag_child_start(&round->child, options);
}

/* Without groups the sample is empty, unless this broker's metadata is old. */
static void lag_begin_round(struct env_timer *timer)
{
    struct lag_history *history =
        container_of(timer, struct lag_history, timer);
    struct lag_round *round = &history->round;

    history->has_round = true;
    history->quiet_rounds =
        MIN(history->quiet_rounds + 1, (int)LAG_QUIET_TO_SLEEP);
    lag_await_activity(history);
    round->update.is_compact =
        controller_state(history->options.controller)->schema_version >=
        STATE_SCHEMA_OF_RESTING_LAG;
    if (history->had_groups) {
        lag_start_child(history);
        return;
    }
    if (controller_may_lead(history->options.controller)) {
        struct writer sample;

        writer_init(&sample, &round->arena, 16);
        writer_varlong(&sample, env_now_ms(history->env));
        round->update.sample = writer_output(&sample);
    }
    lag_start_write(history);
}

/* ---- reads ---- */

static void lag_read_run(struct work *work)
{
    struct lag_history_read *read =
        container_of(work, struct lag_history_read, work);
    struct lag_db *db = &read->history->db;

    lag_db_extend(db, read->idle_until_ms);
    read->err = read->select(db, &read->it, &read->why);
    read->has_period = db->period.every_ms > 0;
    if (read->err == ERR_DAMAGED) {
        trace(TRACE_WARN, "lag_history: %s", read->why.text);
    }
}

/* A sleeping broker has no sample to repeat if the file is gone, or if the
 * clock has jumped. */
static void lag_read_done(struct work *work)
{
    struct lag_history_read *read =
        container_of(work, struct lag_history_read, work);
    struct lag_history *history = read->history;

    if (history->is_asleep &&
        (!read->has_period || llabs(lag_clock_ms(history) -
                                    history->sleep_clock_ms) > LAG_DRIFT_MS)) {
        lag_wake(history);
    }
    if (read->err == ERR_NONE) {
        read->why = history->failure;
    }
    read->done(read);
}

void lag_history_read(struct lag_history *history,
                      struct lag_history_read *read)
{
    read->history = history;
    read->idle_until_ms = lag_idle_until(history);
    read->now_ms = lag_now_ms(history);
    read->it.since_ms =
        read->now_ms - history->options.keep_ms - history->options.every_ms;
    read->work = (struct work){.run = lag_read_run,
                               .done = lag_read_done,
                               .key = (uintptr_t)history,
                               .may_be_slow = true};
    env_work(history->env, &read->work);
}

/* ---- life ---- */

struct lag_history *lag_history_open(const struct lag_history_options *options)
{
    struct lag_history *history;

    if (options->keep_ms == 0) {
        return NULL;
    }
    history = MEM_NEW(struct lag_history);
    history->options = *options;
    history->env = loop_env(controller_loop(options->controller));
    history->path = mem_printf("%s/history.db", options->data_folder);
    history->db = (struct lag_db){.path = history->path,
                                  .every_ms = options->every_ms,
                                  .keep_ms = options->keep_ms,
                                  .bytes_max = options->bytes_max};
    env_random(history->env, &history->db.run, sizeof(history->db.run));
    history->opened_clock_ms = history->sleep_clock_ms = lag_clock_ms(history);
    history->watch = (struct lag_watch){.keep_ms = options->keep_ms,
                                        .bytes_max = options->bytes_max};
    history->fetch = (struct lag_fetch){.options = &history->options,
                                        .db = &history->db,
                                        .key = (uintptr_t)history,
                                        .ended = lag_free_if_closed,
                                        .arg = history};
    lag_fetch_review(&history->fetch, true);
    history->waiter.notify = lag_hear_activity;
    list_init(&history->waiter.node);
    lag_await_activity(history);
    history->is_asleep =
        !history->had_groups && !controller_is_clustered(options->controller);
    if (history->is_asleep) {
        lag_db_begin_empty(&history->db,
                           lag_idle_until(history) + options->every_ms);
    } else {
        lag_set_timer(history);
    }
    return history;
}

const struct lag_report *lag_history_report(const struct lag_history *history)
{
    return history == NULL ? NULL : &history->watch.report;
}

struct lag_fetch *lag_history_fetch(struct lag_history *history)
{
    return &history->fetch;
}

void lag_history_stop(struct lag_history *history)
{
    if (history == NULL) {
        return;
    }
    history->last_rebalances = lag_copy_rebalances(history);
    history->stopped_clock_ms = lag_clock_ms(history);
    history->is_stopped = true;
    lag_fetch_stop(&history->fetch);
    list_remove(&history->waiter.node);
    env_timer_stop(history->env, &history->timer);
    if (!child_run_kill(&history->round.child) && !history->has_round) {
        lag_start_write(history);
    }
}

void lag_history_close(struct lag_history *history, void (*done)(void *arg),
                       void *arg)
{
    if (history == NULL) {
        done(arg);
        return;
    }
    history->closed = done;
    history->closed_arg = arg;
    lag_free_if_closed(history);
}
