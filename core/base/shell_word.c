/* shell_word.c - see shell_word.h. */
#include "base/shell_word.h"

#include "base/escape.h"
#include <ctype.h>
#include <string.h>

struct str shell_word(struct arena *arena, struct str name,
                      const char *placeholder)
{
    char *quoted = arena_alloc(arena, 4 * name.len + 3);
    bool is_word = name.len > 0;
    char *at = quoted;

    if (escape_safe_bytes(name) < name.len) {
        return str_of(placeholder);
    }
    *at++ = '\'';
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        is_word =
            is_word && (isalnum((uint8_t)c) || strchr("._-:/", c) != NULL);
        at = c == '\'' ? stpcpy(at, "'\\''") : mempcpy(at, &c, 1);
    }
    *at = '\'';
    return is_word ? arena_str(arena, name) : str_of(quoted);
}
