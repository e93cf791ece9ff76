/* lag_child.c - see lag_child.h. */
#include "server/lag_history/lag_child.h"

#include "cluster/controller/controller.h"

void lag_child_start(struct child_run *child,
                     const struct lag_history_options *options)
{
    child->loop = controller_loop(options->controller);
    child->argument = LAG_HISTORY_ARGUMENT;
    child->serve = options->serve;
    child->serve_arg = options->arg;
    child_run_start(child);
}

/* After exit code 1, the output is the reason. */
enum err lag_child_error(const struct child_run *child, struct str output,
                         const char *failure, struct why *why)
{
    if (failure == NULL) {
        return ERR_NONE;
    }
    if (child->is_late) {
        return why_set(why, ERR_TIMEOUT,
                       "the process that reads `lag` took more than %d s",
                       (int)(child->timeout_ms / 1000));
    }
    return strcmp(failure, "exit code 1") == 0 && output.len > 0
               ? why_set(why, ERR_CLOSED, "%.*s", STR_ARG(output))
               : why_set(why, ERR_CLOSED,
                         "the process that reads `lag` has ended (%s)",
                         failure);
}
