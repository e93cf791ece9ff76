/* shell_word.h - quotes a name for a command in a remedy. */
#ifndef BASE_SHELL_WORD_H
#define BASE_SHELL_WORD_H

#include "base/arena.h"

/* The name as one word of a command that people paste into a shell, with a NUL
 * behind it. Any client can choose a name, so the shell must not run a part of
 * it. A name with control characters gives the placeholder. */
struct str shell_word(struct arena *arena, struct str name,
                      const char *placeholder);

#endif
