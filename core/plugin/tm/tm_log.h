/* tm_log.h - lets a process that tries a plugin collect the plugin's log. */
#ifndef TM_TM_LOG_H
#define TM_TM_LOG_H

#include "base/str.h"
#include "base/trace.h"

/* text: valid until it returns. */
typedef void (*tm_log_cb)(void *arg, enum trace_level level, struct str text);

/* From now on, the lines of all plugins go to take() and not to trace(). NULL
 * ends that. Only for a process that runs its plugins on the calling thread. */
void tm_log_divert(tm_log_cb take, void *arg);

#endif
