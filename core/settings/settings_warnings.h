/* settings_warnings.h - settings that are valid, but probably not meant. */
#ifndef SETTINGS_SETTINGS_WARNINGS_H
#define SETTINGS_SETTINGS_WARNINGS_H

#include "settings/settings.h"

#include <stdio.h>

/* Prints a line for each topic whose masked fields are readable in its dead
 * letters. */
void settings_warn(const struct settings *settings, FILE *out);

#endif
