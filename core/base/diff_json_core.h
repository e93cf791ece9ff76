/* diff_json_core.h - the differences between two JSON values. Pure. */
#ifndef DIFF_DIFF_JSON_CORE_H
#define DIFF_DIFF_JSON_CORE_H

#include "base/jsonscan.h"
#include "base/diff_core.h"

/* Adds a change for each member or item that differs, with its values as JSON
 * without blanks. The order of members does not count. Two strings are compared
 * as JSON if both hold an object or an array, else by lines if one has several.
 * Arrays count from 1, as in Lua. from, to: NULL if the value does not exist.
 */
void diff_json(struct diff *diff, struct str path,
               const struct jsonscan_value *from,
               const struct jsonscan_value *to);

/* Whether two objects or arrays differ at most in blanks and in the order of
 * members. Each may also be a string that holds such a value. */
bool diff_json_is_same(const struct jsonscan_value *from,
                       const struct jsonscan_value *to);

#endif
