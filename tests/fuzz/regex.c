/* regex.c - fuzzes the regular expressions of clients: the first line is the
 * expression, and the rest is a name to match. */
#include "base/regex.h"

#include "base/must.h"
#include "base/re2_core.h"
#include "plugin/lua/watchdog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *end = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    struct regex_search search = {.cpu_ns = watchdog_cpu_ns};
    struct arena arena = {0};
    struct str expression;
    struct str translated;
    struct why why;

    if (end == NULL) {
        return 0;
    }
    expression = str_sub(data, (size_t)(end - data));
    /* The sanitizer does not see a write beyond a piece of an arena. */
    must(re2_translate(expression, &arena, &translated, &why) ||
         translated.len <= arena_used_bytes(&arena));
    if (!regex_compile(expression, &arena, &search.regex, &why)) {
        (void)regex_match(&search,
                          str_sub(end + 1, bytes - expression.len - 1));
    }
    arena_reset(&arena);
    return 0;
}
