/* avro_core.h - finds a field of an Avro value.
 *
 * Avro has no tags, so bytes of another schema can look like a field. That is
 * why avro_open() checks the whole value, which must end at its last byte.
 * Source: the Avro 1.12 specification, "Binary Encoding". */
#ifndef FORMAT_AVRO_CORE_H
#define FORMAT_AVRO_CORE_H

#include "plugin/format/avro_schema_core.h"

/* Whether values begin with a registry's prefix. A plain value can begin with a
 * zero byte too, so AVRO_PREFIX_DETECT accepts a value only if exactly one of
 * the two readings fits the schema. */
enum avro_prefix { AVRO_PREFIX_DETECT, AVRO_PREFIX_ALWAYS, AVRO_PREFIX_NEVER };

/* A place in a value. After a fault, reads return zeros and lists end. */
struct avro_cursor {
    struct str rest;
    /* private from here on */
    const char *fault;
    struct str field; /* the innermost field around the fault */
    size_t steps;     /* the number of values that may still be skipped */
    int depth;
    bool is_bare; /* the value is `bytes` without a length */
};

/* Checks the value, and puts the cursor at its beginning.
 * Errors: ERR_INVALID; why has the field, the byte and the remedy. */
MUST_USE enum err avro_open(const struct avro_type *type, struct str value,
                            enum avro_prefix prefix, struct avro_cursor *out,
                            struct why *why);
/* The same for a value with the id of a registered schema. If that schema is
 * just `bytes`, Confluent's serializers write no length. Bytes may look like a
 * length by chance, so none is ever taken off. */
MUST_USE enum err avro_open_registered(const struct avro_type *type,
                                       struct str value,
                                       struct avro_cursor *out,
                                       struct why *why);

/* Checks that a value of the type can have this path. Errors: ERR_INVALID. */
MUST_USE enum err avro_check_path(const struct avro_type *type, struct str path,
                                  struct why *why);

/* Whether the path can lead to a scalar other than null. */
bool avro_is_scalar_path(const struct avro_type *type, struct str path);

/* Moves an opened cursor to the path. Returns the type there, or NULL if the
 * value does not have the path. */
const struct avro_type *avro_find(struct avro_cursor *cursor,
                                  const struct avro_type *type,
                                  struct str path);

/* Checks a value and moves behind it. */
void avro_skip(struct avro_cursor *cursor, const struct avro_type *type);

/* Reads which branch a union has. Returns any other type as it is. */
const struct avro_type *avro_branch(struct avro_cursor *cursor,
                                    const struct avro_type *type);

/* The state of reading an array or map. Start with zeros. */
struct avro_list {
    struct str key; /* of the current item of a map */
    /* private from here on */
    uint64_t left;   /* items of the current block */
    const char *end; /* of that block, if it states its size */
};

/* Moves to the next item, which the caller then reads. False at the end. */
bool avro_next(struct avro_cursor *cursor, const struct avro_type *type,
               struct avro_list *list);

/* Reads a value that is not a record, array, map or union. */
struct format_scalar avro_scalar(struct avro_cursor *cursor,
                                 const struct avro_type *type);

#endif
