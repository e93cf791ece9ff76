/* regex.c - fuzzes the pattern of ListTransactions: the first line is the
 * pattern, and the rest is a text to match. */
#include "base/regex.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *end = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    struct arena arena = {0};
    struct regex *re;

    if (end == NULL) {
        return 0;
    }
    re = regex_compile(str_sub(data, (size_t)(end - data)), &arena);
    if (re != NULL) {
        (void)regex_matches(re,
                            str_sub(end + 1, bytes - (size_t)(end + 1 - data)));
    }
    arena_reset(&arena);
    return 0;
}
