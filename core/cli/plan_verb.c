/* plan_verb.c - plan: prints what `tidemark apply` would do. */
#include "cli/cli_private.h"
#include "cli/planned.h"

enum { PLAN_VERB_PENDING = 2 };

int plan_verb(const struct args *args)
{
    struct planned planned;
    const struct plan *plan;
    int code = ARGS_DONE;

    if (!planned_open(args, &planned)) {
        return ARGS_FAILED;
    }
    planned_print(&planned, args_has(args, "json"));
    plan = planned.plan;
    if (plan->kinds[PLAN_ERROR] > 0) {
        code = ARGS_FAILED;
    } else if (plan->count > plan->kinds[PLAN_UNMANAGED] || plan->strays > 0) {
        code = PLAN_VERB_PENDING;
    }
    planned_close(&planned);
    return code;
}
