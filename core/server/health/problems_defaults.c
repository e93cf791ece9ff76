/* problems_defaults.c - a config file with other defaults than the cluster. */
#include "server/health/problems.h"

void problems_find_other_defaults(struct problems *problems)
{
    struct str text = controller_defaults_problem(problems->options->controller,
                                                  problems->arena);

    if (!str_is_null(text)) {
        problems_add(
            problems,
            &(struct problem){.kind = PROBLEM_DEFAULTS,
                              .text = text,
                              .remedy = STR_LIT(CONTROLLER_DEFAULTS_REMEDY)});
    }
}
