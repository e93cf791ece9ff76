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
#include "base/jsonscan.h"
#include "base/jsonwrite.h"

/* given: each NAME=VALUE. out: a JSON object, in the arena.
 * Errors: ERR_INVALID; why names the option. */
MUST_USE enum err option_json(const char *const *given, size_t count,
                              struct arena *arena, struct str *out,
                              struct why *why);

/* After option_json(): reports on stderr each name that the JSON of a value or
 * of its file repeats. With is_strict these are errors, and it returns false.
 */
bool option_json_check_repeats(const char *const *given, size_t count,
                               bool is_strict);

/* The JSON object `base`, in which the members of `over` replace those of their
 * name. In the arena. */
struct str option_json_merge(struct arena *arena, struct str base,
                             struct str over);

/* A member that jsonscan_next() has read, with the escapes that it was written
 * with. In the arena. */
struct json_member option_json_member(struct arena *arena,
                                      struct jsonscan_value key,
                                      struct jsonscan_value value);

#endif
