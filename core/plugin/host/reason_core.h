/* reason_core.h - keeps masked data out of the reason of a dead letter.
 *
 * It compares texts, so it misses data that a plugin has encoded, for example
 * as Base64. Pure; any thread. */
#ifndef PLUGIN_REASON_CORE_H
#define PLUGIN_REASON_CORE_H

#include "wire/batch.h"

/* Leaves only the file and line of each reason that quotes data which `masked`
 * has lost. The headers of `masked` may move to the arena. */
void reason_hide(const struct record *whole, struct record *masked,
                 struct arena *arena);

#endif
