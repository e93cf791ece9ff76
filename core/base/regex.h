/* regex.h - regular expressions that clients send, matched in linear time.
 *
 * The syntax is the common part of RE2, which Kafka uses: `.`, `[a-z]`, `[^a]`,
 * `\d \w \s` and their capitals, `\Q...\E`, escaped punctuation, `(...)`,
 * `(?:...)`, `|`, `* + ?`, `{m,n}`, `^` and `$`. Anything else is refused. The
 * C library's regcomp() can take exponential time and memory. */
#ifndef BASE_REGEX_H
#define BASE_REGEX_H

#include "base/arena.h"
#include "base/str.h"

/* Of a pattern in bytes, and of its program once repetitions are spelled out.
 */
enum { REGEX_SIZE_MAX = 1024 };

struct regex;

/* NULL: the pattern is invalid, unsupported or too large. */
struct regex *regex_compile(struct str pattern, struct arena *arena);
/* Whether the whole text matches. */
bool regex_matches(struct regex *re, struct str text);
/* Whether all matches together have used up their work: some tenths of a second
 * more than a simple pattern needs for the same texts. Then the results of
 * regex_matches() mean nothing. */
bool regex_is_spent(const struct regex *re);

#endif
