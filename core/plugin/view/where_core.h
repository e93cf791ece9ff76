/* where_core.h - decides whether a record meets a list of conditions.
 *
 * It guards data, so a record does not match where readers could disagree about
 * it. README.md has the rules. Pure; a match allocates nothing, and all threads
 * may share a compiled list. */
#ifndef VIEW_WHERE_CORE_H
#define VIEW_WHERE_CORE_H

#include "plugin/view/condition_core.h"
#include "plugin/view/path_core.h"
#include "wire/record.h"

struct json_marks;

enum { WHERE_CONDITIONS_MAX = 64 };

/* Zero has no conditions, and matches every record. */
struct where {
    const struct condition *conditions;
    size_t count;
    bool needs_reader;      /* it tests `user` or `role` */
    struct path_node paths; /* private from here on */
    size_t required_count;  /* of the conditions whose JSON field must exist */
    const struct where_link *links; /* the conditions of these paths */
    bool has_quotes;                /* in a path */
    bool has_legacy_fields;         /* it finds no names with dots */
    /* Tests the key as a value. NULL: no condition names a field of it. */
    const struct where *of_key;
};

/* conditions: checked; borrowed for as long as the result lives, which is in
 * the arena. */
struct where where_compile(const struct condition *conditions, size_t count,
                           struct arena *arena);

/* Whether a condition tests the value or a field of it. */
bool where_tests_value(const struct where *where);
/* Whether all conditions hold. A tombstone meets no condition on the value. */
bool where_matches(const struct where *where, const struct record *record,
                   const struct condition_reader *reader);
/* The same for a decoded value, whose decimals are compared as numbers.
 * marks: NULL has none. */
bool where_matches_decoded(const struct where *where,
                           const struct record *record,
                           const struct json_marks *marks,
                           const struct condition_reader *reader);
/* Whether the conditions on fields of the key hold. Only this function tests
 * them. key: decoded; may be null. */
bool where_matches_key_fields(const struct where *where, struct str key,
                              const struct json_marks *marks,
                              const struct condition_reader *reader);
/* Whether the conditions on the key and the headers hold. */
bool where_matches_key_and_headers(const struct where *where,
                                   const struct record *record,
                                   const struct condition_reader *reader);

#endif
