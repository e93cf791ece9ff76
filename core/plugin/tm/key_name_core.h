/* key_name_core.h - one spelling for all JSON texts of an equal key. Pure.
 *
 * The name of a string is its characters, and that of a number its digits, so 7
 * and "7" are equal. In an object, order and null members do not count. */
#ifndef TM_KEY_NAME_CORE_H
#define TM_KEY_NAME_CORE_H

#include "base/arena.h"

struct key_name {
    struct str text; /* null: it is not JSON, is null, or exceeds 64 KiB */
    bool is_record;
    struct str only_field; /* of a record with one member; otherwise null */
};

/* The results are in the arena, or borrow from the JSON, which may be null. */
struct key_name key_name_of(struct str json, struct arena *arena);
/* The name of a record with one field, whose value has this name. */
struct str key_name_wrap(struct str field, struct str name,
                         struct arena *arena);

#endif
