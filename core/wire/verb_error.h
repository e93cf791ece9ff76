/* verb_error.h - the line that ends a failed verb:
 *
 *   {"error":"the reason, for people","code":"UNKNOWN_VERB"}
 *
 * "error" is always the first member, and the code is an err_name(). */
#ifndef WIRE_VERB_ERROR_H
#define WIRE_VERB_ERROR_H

#include "base/jsontree.h"

#include <stdio.h>

/* The start of the reason for ERR_UNKNOWN_VERB. Older brokers and command lines
 * search for it, so it must not be reworded. */
#define VERB_ERROR_UNKNOWN "no such verb"

void verb_error_write(FILE *out, enum err err, struct str reason);
/* Returns ERR_UNKNOWN_VERB, ERR_DENIED, ERR_UNSUPPORTED_VERSION (the feature
 * level is too low), or ERR_INVALID for any other code. why: may be NULL. */
enum err verb_error_read(const struct jsontree *line, struct why *why);

#endif
