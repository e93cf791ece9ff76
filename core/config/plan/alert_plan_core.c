/* alert_plan_core.c - see alert_plan_core.h. */
#include "config/plan/alert_plan_core.h"

#include "base/array.h"
#include "metadata/model/feature_core.h"

/* False: the cluster has the alert as it is declared. */
static bool alert_plan_judge(const struct settings_alert *wanted,
                             const struct state *state, bool allow_delete,
                             struct alert_item *out)
{
    const struct alert *now = alerts_find(&state->alerts, wanted->rule.name);

    *out = (struct alert_item){
        .rule = wanted->rule, .file = wanted->file, .line = wanted->line};
    if (now != NULL) {
        out->now = now->rule;
        out->index = now->index;
    }
    if (str_is_null(out->rule.sql)) {
        out->action = allow_delete ? ALERT_DELETE : ALERT_BLOCKED;
        return !str_is_null(out->now.sql);
    }
    out->action = str_is_null(out->now.sql) ? ALERT_CREATE : ALERT_CHANGE;
    return !alert_rule_eq(&out->rule, &out->now);
}

/* Makes an error of each new alert that the cluster cannot take. */
static void alert_plan_refuse(struct alert_plan *plan,
                              const struct state *state, struct arena *arena)
{
    size_t count = (size_t)alerts_count(&state->alerts) -
                   alert_plan_count(plan, ALERT_DELETE);

    for (size_t i = 0; i < plan->count; i++) {
        struct alert_item *item = &plan->items[i];
        struct why why;
        enum err err;

        if (item->action != ALERT_CREATE) {
            continue;
        }
        err = feature_require(state->schema_version, STATE_SCHEMA_OF_ALERTS,
                              &why, "alerts need");
        if (!err && ++count > ALERTS_MAX) {
            err = why_set(&why, ERR_POLICY_VIOLATION,
                          "a cluster can have %d alerts: merge some, or "
                          "delete some with state = \"absent\"",
                          ALERTS_MAX);
        }
        if (err) {
            item->action = ALERT_ERROR;
            item->error = arena_str(arena, str_of(why.text));
        }
    }
}

struct alert_plan alert_plan_compare(const struct settings *settings,
                                     const struct state *state,
                                     bool allow_delete, struct arena *arena)
{
    struct alert_plan plan = {0};
    struct map declared = {0};
    const struct alert *stored;
    struct alert_item item;

    for (size_t i = 0; i < settings->alert_count; i++) {
        map_put(&declared, settings->alerts[i].rule.name, &plan);
        if (alert_plan_judge(&settings->alerts[i], state, allow_delete,
                             &item)) {
            *ARRAY_PUSH_LEAN(arena, plan.items, plan.count) = item;
        }
    }
    for (int32_t at = 0; (stored = alerts_next(&state->alerts, &at)) != NULL;) {
        if (map_find(&declared, stored->rule.name) == NULL) {
            *ARRAY_PUSH_LEAN(arena, plan.items, plan.count) =
                (struct alert_item){.action = ALERT_UNMANAGED,
                                    .rule.name = stored->rule.name};
        }
    }
    map_fini(&declared);
    alert_plan_refuse(&plan, state, arena);
    return plan;
}

bool alert_plan_compare_one(const struct settings_alert *wanted,
                            const struct state *state, struct arena *arena,
                            struct alert_item *out)
{
    bool differs = alert_plan_judge(wanted, state, false, out);

    alert_plan_refuse(&(struct alert_plan){out, 1}, state, arena);
    return differs;
}

size_t alert_plan_count(const struct alert_plan *plan, enum alert_action action)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->count; i++) {
        count += plan->items[i].action == action;
    }
    return count;
}

size_t alert_plan_count_steps(const struct alert_plan *plan)
{
    return alert_plan_count(plan, ALERT_DELETE) +
           alert_plan_count(plan, ALERT_CREATE) +
           alert_plan_count(plan, ALERT_CHANGE);
}

struct command alert_plan_command(const struct alert_item *item)
{
    return (struct command){.type = COMMAND_SET_ALERT,
                            .set_alert = {.name = item->rule.name,
                                          .index = item->index,
                                          .sql = item->rule.sql,
                                          .every_ms = item->rule.every_ms,
                                          .after_ms = item->rule.after_ms}};
}
