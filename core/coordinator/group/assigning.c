/* assigning.c - which assignor a group has, and when it is asked. */
#include "coordinator/group/assigning.h"

#include "plugin/attach/plugin_set.h"
#include "base/mem.h"
#include "base/must.h"
#include "coordinator/group/coordinator_private.h"
#include "coordinator/group/planner.h"

#define ASSIGNING_LATE "the plan came too late; the plugin threads may be busy"

const struct attachment *
assigning_find_wanted(const struct coordinator *coordinator,
                      struct str group_id)
{
    const struct lineup *all =
        state_assignors(controller_state(coordinator->options.controller));
    int32_t at = lineup_find_assignor(all, group_id);

    return at < 0 || str_is_null(all->items[at].plugin) ? NULL
                                                        : &all->items[at];
}

/* The assignor that is loaded; NULL: none. */
static struct runner *assigning_find_loaded(const struct hosted *hosted)
{
    const struct plugin_set *plugins = hosted->coordinator->assignors;
    int32_t at = plugins == NULL
                     ? -1
                     : lineup_find_assignor(plugins->lineup, hosted_id(hosted));

    return at < 0 ? NULL : plugins->items[at];
}

static uint64_t assigning_index_of(const struct runner *runner)
{
    return runner == NULL ? 0 : runner_attachment(runner)->index;
}

struct str assigning_name(const struct coordinator *coordinator,
                          struct str group_id)
{
    const struct attachment *wanted =
        assigning_find_wanted(coordinator, group_id);

    return wanted == NULL ? STR_NULL : wanted->plugin;
}

/* A stored group has followed every assignor that is older than its store. */
void assigning_init(struct hosted *hosted)
{
    const struct coordinator *coordinator = hosted->coordinator;
    const struct attachment *wanted =
        assigning_find_wanted(coordinator, hosted_id(hosted));
    const struct stored_group *stored =
        groups_find(&controller_state(coordinator->options.controller)->groups,
                    hosted_id(hosted));

    if (wanted != NULL && stored != NULL &&
        wanted->attached_at_ms <= stored->saved_at_ms) {
        hosted->assigning.index = wanted->index;
    }
}

void assigning_fini(struct hosted *hosted)
{
    planner_drop(hosted->assigning.planner);
    planner_drop(hosted->assigning.built_in);
    if (hosted->assigning.waiting != NULL) {
        consumer_plan_close(hosted->assigning.waiting);
    }
    mem_free(hosted->assigning.note);
    hosted->assigning = (struct assigning){0};
}

static char *assigning_note_fallback(const char *reason)
{
    return mem_printf("the leader's assignment stands: %s", reason);
}

/* repair: what was wrong with the plan; may be empty. */
static char *assigning_note_used(const char *repair)
{
    return mem_printf("its plan is in force%s%s", repair[0] == '\0' ? "" : ": ",
                      repair);
}

static void assigning_begin(struct hosted *hosted)
{
    struct runner *runner = assigning_find_loaded(hosted);
    struct assigning next = {.index = assigning_index_of(runner)};
    struct why why;

    if (runner != NULL && (round_check_protocol(hosted->group, &why) ||
                           round_check_rights(hosted->group, &why))) {
        next.note = assigning_note_fallback(why.text);
        if (runner_may_log(runner, hosted_now_ms(hosted))) {
            trace(TRACE_INFO, "group \"%.*s\": assignor %s: %s",
                  STR_ARG(hosted->group->id),
                  runner_attachment(runner)->plugin.ptr, next.note);
        }
    } else if (runner != NULL) {
        group_expect_plan(hosted->group);
        next.planner = planner_start(hosted, runner, hosted->assigning.planner);
    }
    assigning_fini(hosted);
    hosted->assigning = next;
}

/* Words the outcome of a generation that had a planner. Reports the failures
 * that only the group knows. */
static char *assigning_conclude(const struct group *group,
                                const struct planner *planner)
{
    const char *failure = "the plan is too large to store";

    if (group->planning == GROUP_PLAN_NONE) {
        return assigning_note_fallback(planner->problem.text);
    }
    if (group->planning == GROUP_PLAN_USED && group->plan.withheld > 0) {
        return mem_dupz("its plan waits for members to give up partitions");
    }
    if (group->planning == GROUP_PLAN_USED) {
        return assigning_note_used(planner->problem.text);
    }
    if (group->planning == GROUP_PLAN_LATE) {
        failure = ASSIGNING_LATE;
    }
    planner_report(planner, failure);
    return assigning_note_fallback(failure);
}

/* The leader may have seen partitions that are newer than the plan. It would
 * never ask for a rebalance because of them, so the coordinator does. */
static void assigning_settle(struct hosted *hosted,
                             struct group_effects *effects)
{
    struct assigning *assigning = &hosted->assigning;
    struct group *group = hosted->group;
    bool is_used = group->planning == GROUP_PLAN_USED;
    bool is_stale = is_used && !survey_is_current(&assigning->planner->survey);

    assigning->note = assigning_conclude(group, assigning->planner);
    if (!is_used || group->plan.withheld == 0) {
        planner_drop(assigning->planner);
        assigning->planner = NULL;
    }
    if (is_stale) {
        group_reassign(group, GROUP_REASON_TOPICS_CHANGED,
                       hosted_now_ms(hosted), effects);
    }
}

/* Rebalances a stable group if its new assignor is loaded. */
static void assigning_renew(struct hosted *hosted,
                            struct group_effects *effects)
{
    struct group *group = hosted->group;
    const struct attachment *wanted =
        assigning_find_wanted(hosted->coordinator, group->id);
    uint64_t loaded = assigning_index_of(assigning_find_loaded(hosted));
    struct why why;

    if (group->state != GROUP_STABLE || loaded == hosted->assigning.index ||
        loaded != (wanted == NULL ? 0 : wanted->index)) {
        return;
    }
    if (round_check_protocol(group, &why)) {
        assigning_begin(hosted); /* only notes why it is not asked */
    } else {
        group_reassign(group, GROUP_REASON_ASSIGNOR_CHANGED,
                       hosted_now_ms(hosted), effects);
    }
}

void assigning_follow(struct hosted *hosted, struct group_effects *effects)
{
    if (effects->generation_begun) {
        assigning_begin(hosted);
    } else if (hosted->group->state == GROUP_STABLE &&
               !hosted->assigning.is_settled) {
        hosted->assigning.is_settled = true;
        if (hosted->assigning.planner != NULL) {
            assigning_settle(hosted, effects);
        }
        assigning_renew(hosted, effects);
    }
}

/* Takes the note, which may be NULL. */
static void assigning_set_note(struct hosted *hosted, char *note)
{
    mem_free(hosted->assigning.note);
    hosted->assigning.note = note;
}

/* A plugin's plan that the group has not used came too late. */
static void assigning_planned(struct planner *planner)
{
    struct hosted *hosted = planner->hosted;
    struct consumer_group *group = hosted->consumer;
    const char *problem = planner->problem.text;
    struct consumer_effects effects = {0};
    bool is_plugin = planner == hosted->assigning.planner;

    if (is_plugin && !planner->err && group->fallback != NULL) {
        planner_report(planner, ASSIGNING_LATE);
    } else if (is_plugin && !planner->err) {
        assigning_set_note(hosted, assigning_note_used(problem));
    }
    *(is_plugin ? &hosted->assigning.planner : &hosted->assigning.built_in) =
        NULL;
    consumer_group_planned(group, planner->plan, planner->err ? problem : NULL,
                           hosted_now_ms(hosted), &effects);
    planner_drop(planner);
    hosted_consumer_perform(hosted, &effects);
}

/* Starts the plan that waits for its plugin, if that is loaded by now. If the
 * load took so long that `uniform` has planned, the group rebalances. */
static void assigning_resume(struct hosted *hosted)
{
    struct assigning *assigning = &hosted->assigning;
    const struct attachment *wanted =
        assigning_find_wanted(hosted->coordinator, hosted_id(hosted));
    struct runner *runner =
        wanted == NULL ? NULL : assigning_find_loaded(hosted);
    struct consumer_plan *plan = assigning->waiting;
    struct consumer_effects effects = {0};

    if (plan == NULL ||
        (wanted != NULL && wanted->index != assigning_index_of(runner))) {
        return;
    }
    assigning->waiting = NULL;
    if (consumer_group_replace_late(hosted->consumer, plan,
                                    hosted_now_ms(hosted), &effects)) {
        consumer_plan_close(plan);
        hosted_consumer_perform(hosted, &effects);
    } else {
        assigning->planner =
            planner_run(hosted, plan, runner, assigning_planned);
    }
}

/* The group has at most one plan of a plugin, and one of a built-in assignor.
 */
void assigning_run_plan(struct hosted *hosted, struct consumer_plan *plan)
{
    struct assigning *assigning = &hosted->assigning;
    const char *fallback = hosted->consumer->fallback;

    if (plan->assignor == CONSUMER_PLUGIN) {
        must(assigning->waiting == NULL && assigning->planner == NULL);
        assigning->waiting = plan;
        assigning_resume(hosted);
        return;
    }
    must(assigning->built_in == NULL);
    assigning_set_note(
        hosted,
        fallback == NULL
            ? NULL
            : mem_printf("%s planned instead: %s",
                         plan->assignor == CONSUMER_RANGE ? "range" : "uniform",
                         fallback));
    assigning->built_in = planner_run(hosted, plan, NULL, assigning_planned);
}

/* A stable group has no parked request, so the map does not change here. */
void coordinator_set_assignors(struct coordinator *coordinator,
                               struct plugin_set *plugins)
{
    struct str id;
    void *found;

    if (plugins == coordinator->assignors || coordinator->stopping) {
        return;
    }
    plugin_set_unref(coordinator->assignors);
    coordinator->assignors = plugin_set_ref(plugins);
    for (size_t at = 0; map_next(&coordinator->groups, &at, &id, &found);) {
        struct hosted *hosted = found;
        struct group_effects effects = {0};

        if (hosted->consumer != NULL) {
            assigning_resume(hosted);
            continue;
        }
        assigning_renew(hosted, &effects);
        if (effects.rebalance_begun) {
            hosted_perform(hosted, &effects);
        }
    }
}
