/* decide_processor.h - the part of decide that calls a processor. Each call is
 * one decision, and timers run after the last record. */
#ifndef CLI_PLUGIN_DECIDE_PROCESSOR_H
#define CLI_PLUGIN_DECIDE_PROCESSOR_H

#include "tools/plugin/decide.h"

/* For decide_add(). The line is also the record's offset.
 * Errors: ERR_TOO_LARGE, and those of dry_run_open(). */
MUST_USE enum err decide_processor_add(struct decide *decide,
                                       const struct batch_record *record,
                                       int32_t partition, int64_t line,
                                       struct why *why);
/* Whether on_due has an entry left. False without a processor. */
bool decide_processor_has_timer(const struct decide *decide);
/* Runs the first timer, which must exist. */
void decide_processor_run_timer(struct decide *decide);
/* Runs all timers and clears the state. Sets decide->has_timers_left. */
void decide_processor_finish(struct decide *decide);

#endif
