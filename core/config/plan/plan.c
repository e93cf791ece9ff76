/* plan.c - makes and frees plans. */
#include "config/plan/plan.h"

#include "base/mem.h"
#include "config/plan/plan_core.h"

struct plan *plan_new(const struct plan_input *input)
{
    struct plan *plan = MEM_NEW(struct plan);

    plan_compare(input, &input->state->topics.defaults, plan);
    return plan;
}

void plan_guard_policy(struct plan *plan, const struct plan_input *input)
{
    for (const struct policy_warning *at = plan->policy.warnings; at != NULL;
         at = at->next) {
        if (at->reveals && !input->allow_reveal) {
            plan->blocked++;
            plan->blocked_reveals++;
        }
    }
}

void plan_add_subjects(struct plan *plan, const struct plan_input *input,
                       struct subjects_plan subjects)
{
    const size_t *counts = plan->subjects.counts;

    plan->subjects = subjects;
    plan->kinds[PLAN_ERROR] += counts[SUBJECT_ERROR];
    plan->blocked += counts[SUBJECT_BLOCKED];
    plan->blocked_subjects =
        input->settings->strict ? counts[SUBJECT_BLOCKED] : 0;
}

void plan_add_alerts(struct plan *plan, const struct plan_input *input,
                     struct alert_plan alerts)
{
    size_t blocked = alert_plan_count(&alerts, ALERT_BLOCKED);

    plan->alerts = alerts;
    plan->kinds[PLAN_ERROR] += alert_plan_count(&alerts, ALERT_ERROR);
    plan->blocked += blocked;
    if (input->settings->strict) {
        plan->blocked_alerts = blocked;
        plan->strays += alert_plan_count(&alerts, ALERT_UNMANAGED);
    }
}

struct settings_owner plan_item_owner(const struct plan_item *item)
{
    switch (item->resource) {
    case RESOURCE_TOPIC:
        return settings_topic_owner(item->topic.wanted);
    case RESOURCE_VIEW:
        return settings_view_owner(item->view.wanted);
    case RESOURCE_PIPELINE:
        return settings_pipeline_owner(item->pipeline.wanted);
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
    return (struct settings_owner){.resource = item->resource};
}

void plan_free(struct plan *plan)
{
    if (plan != NULL) {
        arena_reset(&plan->arena);
        mem_free(plan);
    }
}
