/* problems_plugins.c - attached plugins that do not run on this broker. */
#include "server/health/problems.h"

#include "plugin/attach/plugin_manager.h"

/* plugin_manager_each()'s each */
static void problems_check_plugin(void *arg, struct runner *runner)
{
    struct problems *problems = arg;
    const struct attachment *a = runner_attachment(runner);
    struct problem problem = {.kind = PROBLEM_PLUGIN};
    struct str name;

    if (runner_program(runner) != NULL && runner_tries_at_ms(runner) == 0) {
        return;
    }
    name = arena_printf(problems->arena, "%s \"%s\": the %s %s",
                        str_is_null(a->pattern) ? "topic" : "groups",
                        runner_subject(runner).ptr,
                        attachment_stage_name(a->stage), a->plugin.ptr);
    if (runner_program(runner) == NULL) {
        problem.text = arena_printf(
            problems->arena, "%s is not loaded on broker %d: %s", name.ptr,
            controller_node_id(problems->options->controller),
            runner_problem(runner));
        problem.remedy = STR_LIT("remove the cause, then run `tidemark apply` "
                                 "or send that broker SIGHUP");
    } else {
        problem.text = arena_printf(
            problems->arena,
            "%s is disabled on broker %d, because it keeps running out of time "
            "or memory",
            name.ptr, controller_node_id(problems->options->controller));
        problem.remedy =
            STR_LIT("`tidemark plugin errors` shows where; correct the plugin "
                    "and run `tidemark apply`");
    }
    problems_add(problems, &problem);
}

void problems_find_plugins(struct problems *problems)
{
    plugin_manager_each(problems->options->plugins, problems_check_plugin,
                        problems);
}
