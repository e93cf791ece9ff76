/* protobuf_core.h - finds a field of a Protobuf value.
 *
 * The last occurrence of a field counts, occurrences of a message are merged,
 * and a member of a oneof clears the others. Unknown fields are skipped. A
 * known field with another wire type is an error: Google's libraries skip it,
 * and so would report a default for a value from an incompatible schema.
 *
 * A search reads each message on its path to the end, and enters no others.
 * Source: protobuf.dev, "Encoding" and "Field Presence". */
#ifndef FORMAT_PROTOBUF_CORE_H
#define FORMAT_PROTOBUF_CORE_H

#include "plugin/format/protobuf_schema_core.h"
#include "plugin/format/protobuf_wire_core.h"

/* The context of reading one value. */
struct protobuf_reader {
    struct str value;      /* with its prefix; errors count its bytes */
    struct arena *scratch; /* for merged messages */
    struct why *why;
};

enum protobuf_shape {
    PROTOBUF_FOUND_NOTHING,
    PROTOBUF_FOUND_DEFAULT, /* the field is not set */
    PROTOBUF_FOUND_SCALAR,  /* the field's entry */
    PROTOBUF_FOUND_MESSAGE, /* entry.bytes, of the type */
    PROTOBUF_FOUND_ALL,     /* the repeated field of entry.bytes, of the type */
    PROTOBUF_FOUND_ONEOF,   /* the field is the member that is set */
};

struct protobuf_found {
    enum protobuf_shape shape;
    const struct protobuf_type *type;
    const struct protobuf_field *field;
    struct protobuf_entry entry;
};

/* Checks that the message can have this path. is_scalar: out, whether the path
 * ends at something else than a message, a list or a map. Errors: ERR_INVALID.
 */
MUST_USE enum err protobuf_check_path(const struct protobuf_type *type,
                                      struct str path, bool *is_scalar,
                                      struct why *why);

/* Finds a path in the reader's value, which may have a registry's prefix.
 *
 * path: protobuf_check_path() has accepted it.
 * Errors: ERR_INVALID (the value is not a message of this type). */
MUST_USE enum err protobuf_find(const struct protobuf_reader *reader,
                                const struct protobuf_type *type,
                                struct str path, struct protobuf_found *out);

/* The message indexes at the front of the bytes. Null: they are malformed. */
struct str protobuf_find_indexes(struct str bytes);
/* The message that a registry's prefix names. Its type may be NULL. */
struct protobuf_found protobuf_find_message(struct str value,
                                            const struct protobuf_scope *file);
/* Checks all of the reader's value, whose registry's prefix names a message of
 * the file. Gives that message. Errors: ERR_INVALID. */
MUST_USE enum err protobuf_open(const struct protobuf_reader *reader,
                                const struct protobuf_scope *file,
                                struct protobuf_found *out);

/* Finds a field of the message that is not repeated. Errors: ERR_INVALID. */
MUST_USE enum err protobuf_find_field(const struct protobuf_reader *reader,
                                      const struct protobuf_type *type,
                                      struct str message,
                                      const struct protobuf_field *field,
                                      struct protobuf_found *out);

/* Walks over the values of a message's known fields. Start with the reader, the
 * type, `only` and scan.rest. */
struct protobuf_walk {
    const struct protobuf_reader *reader;
    const struct protobuf_type *type;
    const struct protobuf_field *only; /* and its oneof; NULL: all fields */
    struct protobuf_scan scan;
    enum err err; /* set when the walk ends early */
    /* The current value. A packed field gives each of its numbers. */
    const struct protobuf_field *field;
    struct protobuf_entry entry;
    struct protobuf_scan packed; /* private */
};

bool protobuf_walk_next(struct protobuf_walk *walk);

/* Converts an entry of a field that is not a message. An enum gives its name,
 * or its number if the schema has no name for it. */
struct format_scalar protobuf_scalar(const struct protobuf_field *field,
                                     const struct protobuf_entry *entry);
/* The value of such a field if it is not set, and declares no default. */
struct format_scalar protobuf_zero(const struct protobuf_field *field);
/* The default that such a field declares. room: for a field of bytes, as long
 * as field->initial. */
struct format_scalar protobuf_declared(const struct protobuf_field *field,
                                       char *room);
enum protobuf_wire protobuf_wire_of(enum protobuf_kind kind);

enum { PROTOBUF_KEY_BYTES = sizeof("-9223372036854775808") };

/* Reads the key of a map's entry as text, which may be in `digits`.
 * Errors: ERR_INVALID. */
MUST_USE enum err protobuf_map_key(const struct protobuf_reader *reader,
                                   const struct protobuf_type *type,
                                   struct str entry,
                                   char digits[PROTOBUF_KEY_BYTES],
                                   struct str *out);

/* Explains that the descriptor set lacks the field's type. Returns ERR_INVALID.
 */
enum err protobuf_lacks_type(const struct protobuf_field *field,
                             struct why *why);

#endif
