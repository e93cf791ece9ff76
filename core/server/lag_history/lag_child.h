/* lag_child.h - the child that takes a sample or fetches a chain. */
#ifndef LAG_HISTORY_LAG_CHILD_H
#define LAG_HISTORY_LAG_CHILD_H

#include "io/loop/child_run.h"
#include "server/lag_history/lag_history.h"

/* child: has its input, arena, timeout_ms and done. */
void lag_child_start(struct child_run *child,
                     const struct lag_history_options *options);
/* The result, from the arguments of done.
 * Errors: ERR_TIMEOUT (it was killed), ERR_CLOSED (any other failure). */
MUST_USE enum err lag_child_error(const struct child_run *child,
                                  struct str output, const char *failure,
                                  struct why *why);

#endif
