/* script_paths.h - the paths that a plugin's source and options spell out.
 *
 * It needs no records, and also sees branches that no stored record takes. It
 * misses a path that the script computes or passes through a function. */
#ifndef TRIAL_SCRIPT_PATHS_H
#define TRIAL_SCRIPT_PATHS_H

#include "config/settings/settings.h"

enum script_input { SCRIPT_VALUE, SCRIPT_KEY, SCRIPT_LOOKUP };

struct script_paths {
    struct str *items; /* each ends in a NUL */
    size_t count;
};

/* Adds a copy of the path, unless the list has it. */
void script_paths_add(struct script_paths *paths, struct str path,
                      struct arena *arena);
/* The paths that the plugin reads or masks in that input. In the arena. */
struct script_paths script_paths_of(const struct settings_plugin *plugin,
                                    enum script_input input,
                                    struct arena *arena);

#endif
