/* store_secret.h - reads a key or a token of the store. Any thread. */
#ifndef IO_STORE_STORE_SECRET_H
#define IO_STORE_STORE_SECRET_H

#include "base/arena.h"
#include "base/err.h"

/* What the role web-identity takes from the environment. */
#define STORE_ROLE_VARIABLE  "AWS_ROLE_ARN"
#define STORE_TOKEN_VARIABLE "AWS_WEB_IDENTITY_TOKEN_FILE"

/* Gives the secret without the blanks around it, in the arena.
 * reference: "env:NAME", "file:PATH" or the secret itself. env: NULL is
 * getenv(). Errors: ERR_INVALID; why does not have the secret. */
MUST_USE enum err store_secret_read(const char *reference,
                                    const char *(*env)(const char *name),
                                    struct arena *arena, const char **out,
                                    struct why *why);

#endif
