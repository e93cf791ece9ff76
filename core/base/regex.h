/* regex.h - matches whole names against the regular expressions of clients.
 *
 * The syntax is that of RE2, which Kafka uses. The only door to PCRE2. The time
 * and the memory of each match are bounded.
 * One thread at a time may use a compiled expression. */
#ifndef REGEX_REGEX_H
#define REGEX_REGEX_H

#include "base/arena.h"
#include "base/why.h"

enum { REGEX_BYTES_MAX = 4096 };

struct regex;

enum regex_result {
    REGEX_NO_MATCH, /* also for a name that is not UTF-8 */
    REGEX_MATCH,
    REGEX_TOO_COMPLEX, /* this name needs too many steps */
    REGEX_TOO_SLOW,    /* the search has used up its time; stop it */
};

/* Matches one expression against many names. Set the first two fields, and
 * leave the rest zero. All work of the thread counts as the search's time, so
 * start a new search in each turn of a loop. */
struct regex_search {
    struct regex *regex;
    int64_t (*cpu_ns)(void); /* the processor time of the thread */
    int64_t until_ns;        /* private from here on */
    int64_t unchecked_ns;
    bool backtracks; /* the last match did, so it may have been slow */
    bool is_spent;
};

/* The empty expression matches only the empty name; in requests it means that
 * there is none. out: in the arena.
 * Errors: ERR_INVALID_REGULAR_EXPRESSION; why says what is wrong, and where. */
MUST_USE enum err regex_compile(struct str expression, struct arena *arena,
                                struct regex **out, struct why *why);

/* Whether the whole name matches. A search may take some tenths of a second
 * more than a simple expression needs for the same names. */
enum regex_result regex_match(struct regex_search *search, struct str name);

#endif
