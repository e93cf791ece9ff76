/* feature_core.c - see feature_core.h. */
#include "metadata/model/feature_core.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum err feature_require(int32_t level, int32_t needed, struct why *why,
                         const char *format, ...)
{
    struct why subject;
    va_list args;

    if (level >= needed) {
        return ERR_NONE;
    }
    va_start(args, format);
    vsnprintf(subject.text, sizeof(subject.text), format, args);
    va_end(args);
    return why_set(
        why, ERR_UNSUPPORTED_VERSION,
        "%s feature level %d, and the cluster is at %d: " FEATURE_REMEDY,
        subject.text, needed, level);
}

enum err feature_suggest(struct why *why, enum err err, const char *remedy)
{
    if (why != NULL) {
        size_t len = strlen(why->text);

        snprintf(why->text + len, sizeof(why->text) - len, ", or %s", remedy);
    }
    return err;
}
