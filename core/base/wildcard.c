/* wildcard.c - see wildcard.h.
 *
 * One place to come back to is enough: a later '*' can take over all that an
 * earlier one could. */
#include "base/wildcard.h"

#include <stddef.h>

bool wildcard_matches(const char *pattern, const char *name)
{
    const char *star = NULL;
    const char *again = NULL;

    while (*name != '\0') {
        if (*pattern == '*') {
            star = pattern++;
            again = name;
        } else if (*pattern == '?' || *pattern == *name) {
            pattern++;
            name++;
        } else if (star != NULL) {
            pattern = star + 1;
            name = ++again;
        } else {
            return false;
        }
    }
    while (*pattern == '*') {
        pattern++;
    }
    return *pattern == '\0';
}
