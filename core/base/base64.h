/* base64.h - bytes as text: RFC 4648, the standard's digits. */
#ifndef BASE_BASE64_H
#define BASE_BASE64_H

#include "base/arena.h"
#include <stdio.h>

/* With padding. */
void base64_write(FILE *out, struct str bytes);
/* The same as a NUL-terminated text in the arena. */
struct str base64_text(struct str bytes, struct arena *arena);
/* Decodes text with or without its padding. False: it is not base64. */
MUST_USE bool base64_read(struct str text, struct arena *arena,
                          struct str *out);

#endif
