/* datum_core.h - a value for the encoder, as a tree that is made from JSON or
 * from a Lua value. Unlike base/jsontree.h, it keeps all digits of a number. */
#ifndef FORMAT_DATUM_CORE_H
#define FORMAT_DATUM_CORE_H

#include "plugin/format/format_core.h"

enum { DATUM_PARTS_MAX = 1 << 19 }; /* the members and items of one tree */

enum datum_kind {
    DATUM_NULL,
    DATUM_BOOL,
    DATUM_INTEGER,
    DATUM_FLOAT,  /* of Lua */
    DATUM_DIGITS, /* any other number, as JSON writes it */
    DATUM_TEXT,
    DATUM_ARRAY,
    DATUM_OBJECT,
    DATUM_EMPTY, /* an empty Lua table, which is an array or an object */
};

struct datum {
    enum datum_kind kind;
    uint32_t count;  /* of the parts */
    struct str name; /* of a member of an object; otherwise null */
    uint64_t type;   /* that it was decoded as (json_origins.h), or 0 */
    union {
        int64_t integer; /* also of a bool */
        double number;
        struct str text;     /* may have any bytes */
        struct datum *parts; /* those of an object are sorted by name */
        bool may_be_number;  /* a null that may have been NaN or infinite */
    };
};

/* The tree is in the arena, and borrows from the JSON.
 * Errors: ERR_INVALID, also for a repeated name and for too many parts. */
MUST_USE enum err datum_parse(struct str json, struct arena *arena,
                              struct datum *out, struct why *why);
/* digits: a number as JSON writes it, which the result may borrow. */
struct datum datum_of_digits(struct str digits);
/* Sorts the members of an object. */
void datum_sort(struct datum *object);
/* Replaces all that the datum borrows by copies. */
void datum_detach(struct datum *datum, const struct format_memory *memory);

/* NULL: the datum is not an object, or has no such member. */
const struct datum *datum_find(const struct datum *object, struct str name);
/* The same, but a missing member is a DATUM_NULL. */
const struct datum *datum_member(const struct datum *object, const char *name);

/* Null unless the datum is a text. */
static inline struct str datum_text(const struct datum *datum)
{
    return datum->kind == DATUM_TEXT ? datum->text : STR_NULL;
}

#endif
