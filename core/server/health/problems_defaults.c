/* problems_defaults.c - a broker's config with other defaults than the cluster,
 * or with a change that it has refused. */
#include "server/health/problems.h"

#include "config/settings/settings.h"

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

void problems_find_refused_config(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    struct str text = controller_find_refusal(controller);

    if (!str_is_null(text)) {
        problems_add(
            problems,
            &(struct problem){
                .kind = PROBLEM_CONFIG,
                .text = arena_printf(problems->arena,
                                     "broker %d has refused a change in its "
                                     "config, and keeps the stored state: %s",
                                     (int)problems->options->settings->node.id,
                                     text.ptr),
                .remedy = STR_LIT("see `tidemark plan`; apply the file with "
                                  "the flag that it names, or correct the file "
                                  "and send SIGHUP")});
    }
}
