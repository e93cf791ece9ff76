/* planner.c - makes the plan for one generation of a group.
 *
 * A planner that runs counts in coordinator->changes, so the coordinator
 * outlives it. */
#include "coord/planner.h"

#include "base/mem.h"
#include "coord/coordinator_private.h"
#include "plugin/assignor.h"

static void planner_free(struct planner *planner)
{
    runner_unref(planner->runner);
    arena_reset(&planner->round.arena);
    mem_free(planner);
}

void planner_drop(struct planner *planner)
{
    if (planner != NULL && planner->is_done) {
        planner_free(planner);
    } else if (planner != NULL) {
        planner->is_dropped = true;
    }
}

/* One pattern serves many groups, so errors for one group must not switch the
 * assignor off for the others. */
static struct runner_call planner_call(const struct planner *planner,
                                       int64_t now_ms)
{
    return (struct runner_call){.now_ms = MAX(now_ms, (int64_t)1),
                                .group_id = planner->round.seating.group_id,
                                .partition = -1,
                                .records = 1,
                                .failed_record = -1};
}

void planner_report(const struct planner *planner, const char *message)
{
    struct runner_call call =
        planner_call(planner, env_now_ms(planner->coordinator->env));

    call.failures = 1;
    call.message = message;
    runner_report(planner->runner, &call);
}

static void planner_finish(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);
    struct coordinator *coordinator = planner->coordinator;
    struct hosted *hosted = planner->hosted;
    struct group_effects effects = {0};

    planner->is_done = true;
    if (!planner->err && planner->problem.text[0] != '\0') {
        trace_gated(&coordinator->repairs, env_now_ms(coordinator->env), 1,
                    "group \"%.*s\": assignor %s: %s",
                    STR_ARG(planner->round.seating.group_id),
                    runner_attachment(planner->runner)->plugin.ptr,
                    planner->problem.text);
    }
    if (planner->is_dropped) {
        planner_free(planner);
    } else if (coordinator_is_active(coordinator)) {
        group_planned(hosted->group, planner->round.seating.generation,
                      planner->err ? NULL : &planner->round.plan,
                      hosted_now_ms(hosted), &effects);
        hosted_perform(hosted, &effects);
    }
    coordinator_change_done(coordinator);
}

/* On a plugin thread. */
static void planner_count(const struct planner *planner, int32_t repaired)
{
    const struct seating *seating = &planner->round.seating;
    struct runner *runner = planner->runner;

    runner_add(runner, RUNNER_RECORDS, seating->partitions_count);
    runner_add(runner, RUNNER_MOVED, seating_count_moves(seating));
    runner_add(runner, RUNNER_CHANGED, repaired > 0);
}

/* On a plugin thread. */
static enum err planner_ask_script(struct planner *planner)
{
    struct runner *runner = planner->runner;
    struct runner_call call = planner_call(planner, planner->now_ms);
    struct assignor_call ask = {.seating = &planner->round.seating,
                                .allows_unassigned =
                                    (runner_attachment(runner)->flags &
                                     ATTACHMENT_ALLOWS_UNASSIGNED) != 0};
    struct plugin *plugin;
    enum err err;

    call.thread = env_compute_thread();
    plugin = runner_enter(runner, &call, &planner->problem);
    err = plugin == NULL ? ERR_INVALID
                         : assignor_run(plugin, &ask, &planner->problem);
    call.failures = err != ERR_NONE;
    call.timed_out = ask.overruns.count > 0;
    call.ran_away = ask.overruns.runaways > 0;
    call.message = planner->problem.text;
    runner_leave(runner, &call);
    runner_add(runner, RUNNER_BATCHES, 1);
    if (!err) {
        planner_count(planner, ask.repaired);
    }
    return err;
}

/* On a plugin thread. */
static void planner_plan(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);

    if (planner->is_dropped) {
        return;
    }
    if (!round_resume(&planner->round)) {
        planner->err = planner_ask_script(planner);
    }
    if (!planner->err) {
        round_finish(&planner->round);
    }
}

/* All groups of an assignor count as one client of the plugin threads. */
static void planner_compute(struct planner *planner,
                            void (*run)(struct work *work),
                            void (*done)(struct work *work))
{
    planner->now_ms = env_now_ms(planner->coordinator->env);
    planner->work = (struct work){.run = run,
                                  .done = done,
                                  .key = (uintptr_t)planner,
                                  .client = (uintptr_t)planner->runner};
    env_compute(planner->coordinator->env, &planner->work);
}

static void planner_surveyed(struct survey *survey)
{
    planner_compute(container_of(survey, struct planner, survey), planner_plan,
                    planner_finish);
}

static void planner_survey(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);
    enum err err = planner->err;

    if (planner->is_dropped || !coordinator_is_active(planner->coordinator)) {
        planner_finish(work);
        return;
    }
    planner->survey = (struct survey){.node = &planner->coordinator->options,
                                      .seating = &planner->round.seating,
                                      .arena = &planner->round.arena,
                                      .done = planner_surveyed};
    err = err ? err : survey_start(&planner->survey, &planner->problem);
    if (err) {
        planner->err = err;
        planner_report(planner, planner->problem.text);
        planner_finish(work);
    }
}

/* On a plugin thread. */
static void planner_read(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);

    if (!planner->is_dropped) {
        planner->err = round_read(&planner->round, &planner->problem);
    }
}

struct planner *planner_start(struct hosted *hosted, struct runner *runner,
                              const struct planner *before)
{
    struct planner *planner = MEM_NEW(struct planner);

    planner->runner = runner_ref(runner);
    planner->coordinator = hosted->coordinator;
    planner->hosted = hosted;
    round_begin(&planner->round, hosted->group,
                before == NULL ? NULL : &before->round);
    if (before != NULL && before->is_done && before->runner == runner) {
        round_inherit(&planner->round, &before->round);
    }
    planner->coordinator->changes++;
    planner_compute(planner, planner_read, planner_survey);
    return planner;
}
