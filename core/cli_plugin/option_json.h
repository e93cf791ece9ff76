/* option_json.h - options of a plugin, as a command line gives them.
 *
 * "regions.eu=0,1" and "field=country" become
 * {"regions":{"eu":[0,1]},"field":"country"}. A value is text, but for numbers,
 * true, false, numbers with commas between them, and JSON. "@FILE" is the
 * content of that file; without such a file it is text, with a warning on
 * stderr. */
#ifndef CLI_PLUGIN_OPTION_JSON_H
#define CLI_PLUGIN_OPTION_JSON_H

#include "base/arena.h"
#include "base/err.h"

/* given: each NAME=VALUE. out: a JSON object, in the arena.
 * Errors: ERR_INVALID; why names the option. */
MUST_USE enum err option_json(const char *const *given, size_t count,
                              struct arena *arena, struct str *out,
                              struct why *why);

/* The JSON object `base`, in which the members of `over` replace those of their
 * name. In the arena. */
struct str option_json_merge(struct arena *arena, struct str base,
                             struct str over);

#endif
