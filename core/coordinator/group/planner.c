/* planner.c - makes the plan for one generation or epoch of a group.
 *
 * A planner that runs counts in coordinator->changes, so the coordinator
 * outlives it. */
#include "coordinator/group/planner.h"

#include "base/mem.h"
#include "coordinator/group/coordinator_private.h"
#include "plugin/host/assignor.h"

enum { PLANNER_SURVEY_MS = 200 };

static void planner_free(struct planner *planner)
{
    runner_unref(planner->runner);
    arena_reset(&planner->round.arena);
    if (planner->plan != NULL) {
        consumer_plan_close(planner->plan);
    }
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
                                .group_id = planner->seating->group_id,
                                .partition = -1,
                                .records = 1};
}

void planner_report(const struct planner *planner, const char *message)
{
    struct runner_call call =
        planner_call(planner, env_now_ms(planner->coordinator->env));

    call.failures = 1;
    call.message = message;
    runner_report(planner->runner, &call);
}

static void planner_tell_classic(struct planner *planner)
{
    struct hosted *hosted = planner->hosted;
    struct group_effects effects = {0};

    group_planned(hosted->group, planner->round.seating.generation,
                  planner->err ? NULL : &planner->round.plan,
                  hosted_now_ms(hosted), &effects);
    hosted_perform(hosted, &effects);
}

static void planner_finish(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);
    struct coordinator *coordinator = planner->coordinator;

    planner->is_done = true;
    if (!planner->err && planner->problem.text[0] != '\0') {
        trace_gated(&coordinator->repairs, env_now_ms(coordinator->env), 1,
                    "group \"%.*s\": assignor %s: %s",
                    STR_ARG(planner->seating->group_id),
                    runner_attachment(planner->runner)->plugin.ptr,
                    planner->problem.text);
    }
    if (planner->is_dropped) {
        planner_free(planner);
    } else {
        planner->done(planner);
    }
    coordinator_change_done(coordinator);
}

/* On a plugin thread. */
static void planner_count(const struct planner *planner, int32_t repaired)
{
    const struct seating *seating = planner->seating;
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
    struct assignor_call ask = {.seating = planner->seating,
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
static void planner_plan_consumer(struct planner *planner)
{
    consumer_plan_prepare(planner->plan);
    planner->err = planner_ask_script(planner);
    if (!planner->err) {
        consumer_plan_finish(planner->plan);
    }
}

/* On a plugin thread. */
static void planner_plan(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);

    if (planner->is_dropped || planner->err) {
        return;
    }
    if (planner->plan != NULL) {
        planner_plan_consumer(planner);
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

    if (planner->is_dropped) {
        planner_finish(work);
        return;
    }
    planner->survey = (struct survey){.node = &planner->coordinator->options,
                                      .seating = planner->seating,
                                      .arena = planner->arena,
                                      .wait_ms = PLANNER_SURVEY_MS,
                                      .done = planner_surveyed};
    err = err ? err : survey_start(&planner->survey, &planner->problem);
    if (err) {
        planner->err = err;
        planner_report(planner, planner->problem.text);
        planner_surveyed(&planner->survey); /* so that it ends later */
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

static struct planner *planner_new(struct hosted *hosted, struct runner *runner,
                                   void (*done)(struct planner *planner))
{
    struct planner *planner = MEM_NEW(struct planner);

    planner->runner = runner == NULL ? NULL : runner_ref(runner);
    planner->coordinator = hosted->coordinator;
    planner->hosted = hosted;
    planner->done = done;
    planner->coordinator->changes++;
    return planner;
}

struct planner *planner_start(struct hosted *hosted, struct runner *runner,
                              const struct planner *before)
{
    struct planner *planner = planner_new(hosted, runner, planner_tell_classic);

    planner->seating = &planner->round.seating;
    planner->arena = &planner->round.arena;
    round_begin(&planner->round, hosted->group,
                before == NULL ? NULL : &before->round);
    if (before != NULL && before->is_done && before->runner == runner) {
        round_inherit(&planner->round, &before->round);
    }
    planner_compute(planner, planner_read, planner_survey);
    return planner;
}

/* On a disk thread. */
static void planner_plan_built_in(struct work *work)
{
    struct planner *planner = container_of(work, struct planner, work);

    if (planner->plan->assignor == CONSUMER_PLUGIN) {
        planner->err =
            why_set(&planner->problem, ERR_INVALID, "the plugin was detached");
    } else if (!planner->is_dropped) {
        consumer_plan_run(planner->plan);
    }
}

/* Built-in plans share a key, so they take only one thread from the disks. */
struct planner *planner_run(struct hosted *hosted, struct consumer_plan *plan,
                            struct runner *runner,
                            void (*done)(struct planner *planner))
{
    struct planner *planner = planner_new(hosted, runner, done);

    planner->plan = plan;
    planner->seating = &plan->seating;
    planner->arena = &plan->arena;
    if (runner != NULL) {
        planner_survey(&planner->work);
        return planner;
    }
    planner->work =
        (struct work){.run = planner_plan_built_in,
                      .done = planner_finish,
                      .key = (uintptr_t)&planner->coordinator->context,
                      .may_be_slow = true};
    env_work(planner->coordinator->env, &planner->work);
    return planner;
}
