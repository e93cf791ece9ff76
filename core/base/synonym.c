/* synonym.c - see synonym.h. */
#include "base/synonym.h"

#include "base/base.h"
#include <ctype.h>

/* No setting may offer both words of a pair. */
static const char *const synonym_pairs[][2] = {
    {"first", "earliest"}, {"end", "latest"}, {"drop", "skip"}};

static bool synonym_is_separator(char c)
{
    return c == '-' || c == '_';
}

/* Ignores case, and separators inside the word. */
static bool synonym_spells(struct str text, const char *word)
{
    size_t at = 0;

    for (; *word != '\0'; word++) {
        if (synonym_is_separator(*word)) {
            continue;
        }
        at += at > 0 && at < text.len && synonym_is_separator(text.ptr[at]);
        if (at == text.len || tolower((unsigned char)text.ptr[at]) !=
                                  tolower((unsigned char)*word)) {
            return false;
        }
        at++;
    }
    return at == text.len;
}

bool synonym_means(struct str text, const char *word)
{
    for (size_t i = 0; i < ARRAY_COUNT(synonym_pairs); i++) {
        for (size_t side = 0; side < 2; side++) {
            if (strcmp(synonym_pairs[i][side], word) == 0 &&
                synonym_spells(text, synonym_pairs[i][1 - side])) {
                return true;
            }
        }
    }
    return synonym_spells(text, word);
}
