/* stray_core.h - tells stray timestamps from those that a pipeline's clock may
 * follow. The worker and the plan's trial share this rule. Pure. */
#ifndef PLUGIN_STRAY_CORE_H
#define PLUGIN_STRAY_CORE_H

#include "base/base.h"

enum { STRAY_LOOKAHEAD = 1000 }; /* records that can show a stray timestamp */

/* Whether a partition has reached the first of these timestamps.
 * newest_ms: the highest that it has reached so far.
 * times: `count` of them, in the order of their offsets; -1 stands for none. */
bool stray_is_new_time(int64_t newest_ms, const int64_t *times, size_t count);

#endif
