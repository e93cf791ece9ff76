/* plan_verb.c - plan: prints what `tidemark apply` would do. */
#include "tools/cli/cli_private.h"
#include "tools/plan/planned.h"

static enum err plan_verb_save(const struct planned *planned, const char *path,
                               struct why *why)
{
    enum err err = planned->plan->kinds[PLAN_ERROR] > 0
                       ? why_set(why, ERR_INVALID, "it has errors")
                       : planned_save(planned, path, why);

    return err ? why_wrap(why, err, "the plan was not saved") : ERR_NONE;
}

int plan_verb(const struct args *args)
{
    const char *path = args_value(args, "out");
    struct cli cli = {.args = args};
    struct planned planned;

    if (planned_open(&cli, &planned)) {
        planned_print(&planned, args_has(args, "json"));
        if (path != NULL) {
            cli_check(&cli, plan_verb_save(&planned, path, &cli.why));
        }
        cli_take_code(&cli, planned.code);
        planned_close(&planned);
    }
    return cli_end(&cli);
}
