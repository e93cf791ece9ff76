/* jsontree.h - reads a JSON text into a tree. */
#ifndef BASE_JSONTREE_H
#define BASE_JSONTREE_H

#include "base/arena.h"
#include "base/why.h"

enum jsontree_kind {
    JSONTREE_NULL,
    JSONTREE_BOOL,
    JSONTREE_WHOLE, /* a number that fits into 64 bits, also 12.0 */
    JSONTREE_REAL,  /* any other number; its value is not kept */
    JSONTREE_TEXT,
    JSONTREE_ARRAY,
    JSONTREE_OBJECT,
};

struct jsontree {
    enum jsontree_kind kind;
    struct str name; /* of a member of an object; null for others */
    struct str text; /* of JSONTREE_TEXT: UTF-8, may hold NULs */
    int64_t whole;   /* of JSONTREE_WHOLE; of JSONTREE_BOOL 0 or 1 */
    struct jsontree *first;
    struct jsontree *next; /* of the same parent */
};

/* text: one value, with blanks around it. The tree is in the arena.
 * Errors: ERR_INVALID; why says what is wrong with the text, and where. */
MUST_USE enum err jsontree_parse(struct str text, struct arena *arena,
                                 struct jsontree **out, struct why *why);
/* The same for a row that a broker wrote: several times faster for a flat
 * object, but it may accept a name that occurs twice. */
MUST_USE enum err jsontree_parse_row(struct str text, struct arena *arena,
                                     struct jsontree **out, struct why *why);

/* A member of an object; a missing member is a JSONTREE_NULL. */
const struct jsontree *jsontree_member(const struct jsontree *object,
                                       const char *name);
/* The member NAME or NAME_base64, as JSON_BYTES() writes it. In the arena,
 * with a NUL behind it; null: there is no such text. */
struct str jsontree_bytes(const struct jsontree *object, const char *name,
                          struct arena *arena);
/* A member that is a whole number; otherwise -1. */
int64_t jsontree_number(const struct jsontree *object, const char *name);

#endif
