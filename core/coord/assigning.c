/* assigning.c - which assignor a group has, and when it is asked. */
#include "coord/assigning.h"

#include "attach/plugin_set.h"
#include "base/mem.h"
#include "coord/coordinator_private.h"
#include "coord/planner.h"

/* The assignor that the metadata names; NULL: none. */
static const struct attachment *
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
                     : lineup_find_assignor(plugins->lineup, hosted->group->id);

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
        assigning_find_wanted(coordinator, hosted->group->id);
    const struct stored_group *stored =
        groups_find(&controller_state(coordinator->options.controller)->groups,
                    hosted->group->id);

    if (wanted != NULL && stored != NULL &&
        wanted->attached_at_ms <= stored->saved_at_ms) {
        hosted->assigning.index = wanted->index;
    }
}

void assigning_fini(struct hosted *hosted)
{
    planner_drop(hosted->assigning.planner);
    mem_free(hosted->assigning.note);
    hosted->assigning = (struct assigning){0};
}

static char *assigning_note_fallback(const char *reason)
{
    return mem_printf("the leader's assignment stands: %s", reason);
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
        return mem_printf("its plan is in force%s%s",
                          planner->problem.text[0] == '\0' ? "" : ": ",
                          planner->problem.text);
    }
    if (group->planning == GROUP_PLAN_LATE) {
        failure = "the plan came too late; the plugin threads may be busy";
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
    if (!coordinator_is_active(hosted->coordinator)) {
        return;
    }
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

/* A stable group has no parked request, so the map does not change here. */
void coordinator_set_assignors(struct coordinator *coordinator,
                               struct plugin_set *plugins)
{
    struct str id;
    void *hosted;

    if (plugins == coordinator->assignors || coordinator->stopping) {
        return;
    }
    plugin_set_unref(coordinator->assignors);
    coordinator->assignors = plugin_set_ref(plugins);
    for (size_t at = 0; map_next(&coordinator->groups, &at, &id, &hosted);) {
        struct group_effects effects = {0};

        assigning_renew(hosted, &effects);
        if (effects.rebalance_begun) {
            hosted_perform(hosted, &effects);
        }
    }
}
