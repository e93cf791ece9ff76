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

void plan_add_subjects(struct plan *plan, const struct plan_input *input)
{
    const size_t *counts = plan->subjects.counts;

    plan->subjects = subjects_compare(
        &(struct subjects_input){.settings = input->settings,
                                 .registry = input->state->registry,
                                 .level = (int)input->state->schema_version,
                                 .allow_delete = input->allow_delete},
        &plan->arena);
    plan->kinds[PLAN_ERROR] += counts[SUBJECT_ERROR];
    plan->blocked += counts[SUBJECT_BLOCKED];
    plan->blocked_subjects =
        input->settings->strict ? counts[SUBJECT_BLOCKED] : 0;
}

void plan_free(struct plan *plan)
{
    if (plan != NULL) {
        arena_reset(&plan->arena);
        mem_free(plan);
    }
}
