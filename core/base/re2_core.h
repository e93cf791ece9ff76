/* re2_core.h - translates an expression from the syntax of RE2 to that of
 * PCRE2.
 *
 * It passes only the constructs that it knows. So PCRE2 never sees back
 * references, lookaround, recursion, conditions, atomic groups or verbs, which
 * RE2 lacks and which could make a match slow. Pure.
 * Source: github.com/google/re2/wiki/Syntax. */
#ifndef REGEX_RE2_CORE_H
#define REGEX_RE2_CORE_H

#include "base/arena.h"
#include "base/why.h"

/* PCRE2 finds the other mistakes, such as a missing ")". out: in the arena.
 * Errors: ERR_INVALID_REGULAR_EXPRESSION. */
MUST_USE enum err re2_translate(struct str expression, struct arena *arena,
                                struct str *out, struct why *why);

#endif
