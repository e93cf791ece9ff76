/* protobuf_schema_core.h - reads a descriptor set, which is the output of
 * `protoc --descriptor_set_out`. Source: google/protobuf/descriptor.proto. */
#ifndef FORMAT_PROTOBUF_SCHEMA_CORE_H
#define FORMAT_PROTOBUF_SCHEMA_CORE_H

#include "plugin/format/format_core.h"
#include "plugin/format/logical_core.h"

/* The numbers are those of FieldDescriptorProto.Type. */
enum protobuf_kind {
    PROTOBUF_UNDEFINED, /* a message or an enum that the set does not have */
    PROTOBUF_DOUBLE,
    PROTOBUF_FLOAT,
    PROTOBUF_INT64,
    PROTOBUF_UINT64,
    PROTOBUF_INT32,
    PROTOBUF_FIXED64,
    PROTOBUF_FIXED32,
    PROTOBUF_BOOL,
    PROTOBUF_STRING,
    PROTOBUF_GROUP, /* a loaded schema has PROTOBUF_MESSAGE instead */
    PROTOBUF_MESSAGE,
    PROTOBUF_BYTES,
    PROTOBUF_UINT32,
    PROTOBUF_ENUM,
    PROTOBUF_SFIXED32,
    PROTOBUF_SFIXED64,
    PROTOBUF_SINT32,
    PROTOBUF_SINT64,
};

/* A field of a message, or a value of an enum, which has only name and number.
 */
struct protobuf_field {
    struct str name;
    uint32_t number;
    uint32_t position; /* in its declaration */
    enum protobuf_kind kind;
    bool is_repeated;
    bool is_required;
    bool is_packed;       /* counts only for a repeated number */
    bool is_group;        /* counts only for a message that is not a map */
    bool has_presence;    /* if it is not set, it is missing rather than zero */
    uint16_t oneof_index; /* in its message */
    struct str oneof;     /* the name of its oneof, or null */
    struct str initial;   /* its declared default as text, or null */
    struct str json_name; /* null: it is not declared */
    struct str type_name; /* of a message or enum */
    const struct protobuf_type *type; /* NULL: the set does not have it */
};

/* The messages at the top of a file or of a message, by their indexes. */
struct protobuf_scope {
    const struct protobuf_type **messages;
    size_t count;
};

/* A message or an enum. */
struct protobuf_type {
    struct str name;               /* with its package */
    struct protobuf_field *fields; /* sorted by number */
    size_t count;
    bool is_enum;
    bool is_closed;    /* an enum that allows only its own numbers */
    bool is_map_entry; /* then its fields are the key and the value */
    uint8_t logical_id;
    /* A message's place, which a registry's prefix has as message indexes. */
    const struct protobuf_type *parent; /* NULL: at the top of its file */
    uint32_t index;
    uint32_t normalized_index; /* does not count the entries of maps */
    uint32_t file;
    uint32_t oneofs_count;
    struct protobuf_scope nested; /* only in a schema of the registry */
    struct protobuf_type *next;   /* private */
};

/* Loads the set and finds a message in it. The result borrows the set's bytes.
 *
 * name: with or without the package. If it is null, the set's last file must
 *       have exactly one message.
 * Errors: ERR_INVALID; why has the remedy. */
MUST_USE enum err protobuf_schema_load(struct str set, struct str name,
                                       const struct format_memory *memory,
                                       const struct protobuf_type **out,
                                       struct why *why);

/* The same for a schema of the registry; gives the messages of its last file.
 * A type that the set lacks is a standard type, or else a number or bytes. */
MUST_USE enum err
protobuf_schema_load_registered(struct str set,
                                const struct format_memory *memory,
                                struct protobuf_scope *out, struct why *why);

/* Whether a name without its package, or without part of it, means the type. */
bool protobuf_schema_is_short_for(struct str name,
                                  const struct protobuf_type *type);

/* Returns the first field or enum value with this number, or NULL. */
const struct protobuf_field *
protobuf_schema_field(const struct protobuf_type *type, uint32_t number);

/* Whether `camel` is the default name of the field in Google's JSON. */
bool protobuf_schema_is_camel_case(const struct protobuf_field *field,
                                   struct str camel);

/* type: NULL has the kind LOGICAL_NONE. */
static inline const struct logical_type *
protobuf_logical(const struct protobuf_type *type)
{
    return &logical_types[type == NULL ? 0 : type->logical_id];
}

/* Whether this is the standard confluent.type.Decimal. A schema's own type of
 * that name is an ordinary message. type: NULL is accepted. */
static inline bool protobuf_is_decimal(const struct protobuf_type *type)
{
    return protobuf_logical(type)->kind == LOGICAL_DECIMAL;
}

static inline bool protobuf_is_map(const struct protobuf_field *field)
{
    return field->is_repeated && field->type != NULL &&
           field->type->is_map_entry;
}

#endif
