/* memtext.h - a text that is printed into memory. Any thread. */
#ifndef BASE_MEMTEXT_H
#define BASE_MEMTEXT_H

#include "base/must.h"
#include "base/str.h"

#include <stdio.h>
#include <stdlib.h>

struct memtext {
    FILE *out;
    char *text; /* open_memstream()'s */
    size_t bytes;
};

/* Returns text->out. The struct must not move until memtext_free(). */
static inline FILE *memtext_open(struct memtext *text)
{
    text->out = open_memstream(&text->text, &text->bytes);
    must(text->out != NULL);
    return text->out;
}

/* All that was printed so far; valid until more is printed. */
static inline struct str memtext_get(struct memtext *text)
{
    must(fflush(text->out) == 0);
    return str_sub(text->text, text->bytes);
}

static inline void memtext_free(struct memtext *text)
{
    must(fclose(text->out) == 0);
    free(text->text);
}

#endif
