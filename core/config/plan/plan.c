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

void plan_free(struct plan *plan)
{
    if (plan != NULL) {
        arena_reset(&plan->arena);
        mem_free(plan);
    }
}
