/* params.h - replaces the parameters of a query, such as :g, with constants.
 *
 * Bound values would be invisible to rewrite.h and to the plan of `records`. A
 * constant gets the conversions and warnings of one that the user has typed. */
#ifndef SQL_PARAMS_H
#define SQL_PARAMS_H

#include "base/arena.h"
#include "base/why.h"

enum { PARAMS_QUERY_BYTES_MAX = 1 << 20 }; /* with the constants */

/* query: one that SQLite has accepted. params: a JSON object. out: the new
 * query, in the arena and NUL-terminated; null if it has no parameter.
 * Errors: ERR_INVALID (a parameter is missing, unused or not a value). */
MUST_USE enum err params_insert(struct str query, struct str params,
                                struct arena *arena, struct str *out,
                                struct why *why);

#endif
