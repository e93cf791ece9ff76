/* wildcard.h - matches names against patterns with * and ?. Any thread. */
#ifndef BASE_WILDCARD_H
#define BASE_WILDCARD_H

#include <stdbool.h>

/* Whether the whole name matches, where '*' is any text and '?' any byte. */
bool wildcard_matches(const char *pattern, const char *name);

#endif
