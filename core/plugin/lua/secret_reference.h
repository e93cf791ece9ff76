/* secret_reference.h - the secrets that the options of a plugin refer to. */
#ifndef SCRIPT_SECRET_REFERENCE_H
#define SCRIPT_SECRET_REFERENCE_H

#include "base/arena.h"

/* Stored options say only where a secret is: {"$secret":"env:NAME"}. */
#define SECRET_REFERENCE "{\"$secret\":"

/* Finds the next reference in the JSON text, and moves *options behind it.
 * *where: "env:NAME" or "file:PATH", in the arena; NULL if it is not a text.
 * Returns where the reference begins; NULL: there is none. */
const char *secret_next_reference(struct str *options, struct arena *arena,
                                  const char **where);
/* From now on, this process gives plugins a made-up text for each secret, and
 * reads none. For checking a config on a machine that lacks its secrets. */
void secret_use_placeholders(void);

#endif
