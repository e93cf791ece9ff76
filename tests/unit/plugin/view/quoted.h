/* quoted.h - the arena of a test program, and JSON that is easy to read. */
#ifndef VIEW_QUOTED_H
#define VIEW_QUOTED_H

#include "base/arena.h"
#include "lib/fixture.h"

static struct arena arena;

static inline int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

/* A copy with " in place of each '. */
static inline struct str quoted(const char *text)
{
    struct str copy = arena_str(&arena, str_of(text));

    for (size_t i = 0; i < copy.len; i++) {
        ((char *)copy.ptr)[i] = text[i] == '\'' ? '"' : text[i];
    }
    return copy;
}

static inline void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in: %s", part, text);
    }
}

#endif
