/* key_name_core.h - one spelling for all JSON texts of an equal key. Pure.
 *
 * The name of a string is its characters, and that of a number its digits, so 7
 * and "7" are equal. In an object, order and null members do not count. A
 * registered record with one member also equals that member's value, but not a
 * record with another field. */
#ifndef TM_KEY_NAME_CORE_H
#define TM_KEY_NAME_CORE_H

#include "base/arena.h"

struct key_member {
    struct str field; /* null in an array */
    struct str name;  /* of its value */
    bool is_record;
};

struct key_name {
    struct str text; /* null: it is not JSON, is null, or exceeds 64 KiB */
    bool is_record;
    bool is_registered;               /* the key has a schema id */
    const struct key_member *members; /* of a record, sorted by field */
    size_t members_count;
};

/* The results are in the arena, or borrow from the JSON, which may be null. */
struct key_name key_name_of(struct str json, struct arena *arena);
/* The member of a record with one field, unless it is a record too; or NULL. */
const struct key_member *key_name_only_member(const struct key_name *name);
/* The name of the single value that the key equals. Null: it equals only
 * records. */
struct str key_name_value(const struct key_name *name);
/* The name of a record with one field, whose value has this name. */
struct str key_name_wrap(struct str field, struct str name,
                         struct arena *arena);

#endif
