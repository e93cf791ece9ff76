/* settings_warnings.h - settings that are valid, but probably not meant. */
#ifndef SETTINGS_SETTINGS_WARNINGS_H
#define SETTINGS_SETTINGS_WARNINGS_H

#include "metadata/state/state_core.h"
#include "config/settings/settings.h"

#include <stdio.h>

/* Prints settings->warnings, and a line for each topic whose dead letters have
 * two retentions, or whose min.insync.replicas exceeds its replicas.
 * state: of the cluster; NULL: not known. */
void settings_warn(const struct settings *settings, const struct state *state,
                   FILE *out);

#endif
