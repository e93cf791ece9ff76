/* avro_schema_core.h - reads an Avro schema, which is the JSON of an .avsc
 * file. Source: the Avro 1.12 specification, "Schema Declaration". */
#ifndef FORMAT_AVRO_SCHEMA_CORE_H
#define FORMAT_AVRO_SCHEMA_CORE_H

#include "base/jsontree.h"
#include "plugin/format/datum_core.h"
#include "plugin/format/logical_core.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
};

/* The logical types whose stored bytes are of no use to a script. */
enum avro_logical { AVRO_PLAIN, AVRO_DECIMAL, AVRO_UUID };

enum { AVRO_SCALE_MAX = 300, AVRO_DECIMAL_BYTES_MAX = 128 };

/* A field of a record, a symbol of an enum, or a branch of a union. */
struct avro_member {
    struct str name;
    const struct avro_type *type;
    /* The details of a field: see avro_schema_load_registered(). */
    const struct datum *initial; /* its default, which may not fit; or NULL */
    struct str *aliases;
    size_t aliases_count;
};

struct avro_type {
    enum avro_kind kind;
    enum avro_logical logical;
    int scale;          /* of a decimal */
    int precision;      /* of a decimal */
    uint8_t logical_id; /* a detail: any "logicalType", also an invalid one */
    struct str name;    /* of a record, enum or fixed, with its namespace */
    size_t count;       /* of the members, or the bytes of a fixed */
    struct avro_member *members;
    const struct avro_type *item; /* of an array or map */
    struct avro_type *next;       /* private */
};

static inline const struct logical_type *
avro_logical_of(const struct avro_type *type)
{
    return &logical_types[type->logical_id];
}

/* Whether the type is a valid date or time. */
static inline bool avro_is_time(const struct avro_type *type)
{
    const struct logical_type *logical = avro_logical_of(type);

    return logical->unit_ns != 0 &&
           type->kind == (logical->is_int ? AVRO_INT : AVRO_LONG);
}

/* The result borrows nothing from the JSON.
 * Errors: ERR_INVALID; why names the field and the remedy. */
MUST_USE enum err avro_schema_load(const struct jsontree *json,
                                   const struct format_memory *memory,
                                   const struct avro_type **out,
                                   struct why *why);
/* The same for the form of a registered schema. It leaves out the search for
 * fields with equal names, which takes quadratic time.
 *
 * A form has only the attributes that decoding needs. The other details come
 * from `texts`: none, or the schema's text and then those of its references. */
MUST_USE enum err
avro_schema_load_registered(const struct jsontree *json,
                            const struct datum *texts, size_t texts_count,
                            const struct format_memory *memory,
                            const struct avro_type **out, struct why *why);

/* The full name of a named type; otherwise its kind, such as "long". */
struct str avro_schema_name_of(const struct avro_type *type);

#endif
