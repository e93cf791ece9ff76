/* plan_verb.c - plan: prints what `tidemark apply` would do. */
#include "cli/cli_private.h"
#include "cli/planned.h"

/* False: the plan was not saved, and stderr says why. */
static bool plan_verb_save(const struct planned *planned, const char *path)
{
    struct why why = {""};

    if (planned->plan->kinds[PLAN_ERROR] > 0) {
        (void)why_set(&why, ERR_INVALID, "it has errors");
    } else if (planned_save(planned, path, &why) == ERR_NONE) {
        return true;
    }
    (void)why_wrap(&why, ERR_INVALID, "the plan was not saved");
    (void)cli_failed(&why);
    return false;
}

int plan_verb(const struct args *args)
{
    struct planned planned;
    int code;

    if (!planned_open(args, &planned)) {
        return ARGS_FAILED;
    }
    planned_print(&planned, args_has(args, "json"));
    code = planned.code;
    if (args_has(args, "out") &&
        !plan_verb_save(&planned, args_value(args, "out"))) {
        code = ARGS_FAILED;
    }
    planned_close(&planned);
    return code;
}
