/* logical_core.h - the one table of Avro's logical types and Protobuf's
 * well-known types, for the decoder, the encoder, masks, plans and SQL.
 * Sources: the Avro 1.12 specification, "Logical Types"; protobuf.dev,
 * "Well-Known Types". */
#ifndef FORMAT_LOGICAL_CORE_H
#define FORMAT_LOGICAL_CORE_H

#include "base/arena.h"

#define LOGICAL_SECOND_NS INT64_C(1000000000)
#define LOGICAL_DAY_NS    (86400 * LOGICAL_SECOND_NS)

enum logical_kind {
    LOGICAL_NONE,
    LOGICAL_UNKNOWN, /* of Avro: a name that is not in the table */
    LOGICAL_DECIMAL,
    LOGICAL_BIG_DECIMAL,
    LOGICAL_UUID,
    LOGICAL_PACKED, /* holds fields that the schema does not show */
    /* Avro's times count units since 1970, or since midnight. */
    LOGICAL_COUNT,
    LOGICAL_TIME_OF_DAY,
    /* Protobuf's messages that stand for one value. */
    LOGICAL_TIMESTAMP,
    LOGICAL_DURATION,
    LOGICAL_DATE,
    LOGICAL_WRAPPER,
    LOGICAL_FIELD_MASK,
    /* Protobuf's messages that stand for any JSON. */
    LOGICAL_STRUCT,
    LOGICAL_VALUE,
    LOGICAL_LIST,
};

/* The rows that code refers to. An id is the index of a row, and 0 is none. */
enum {
    LOGICAL_ID_UNKNOWN = 1,
    LOGICAL_ID_DECIMAL,
    LOGICAL_ID_DATE,
    LOGICAL_ID_TIMESTAMP,
    LOGICAL_ID_DURATION,
    LOGICAL_ID_FLOAT_VALUE,
    LOGICAL_ID_VARIANT,
};

struct logical_type {
    const char *name;
    enum logical_kind kind;
    bool is_int;   /* a time of Avro that is stored as an int, not as a long */
    bool has_zone; /* a time whose text may have an offset from UTC */
    uint8_t text_number; /* of a message's field that takes a text; 0: none */
    int64_t unit_ns;     /* of a time's number */
    /* Of a message that stands for one value: the field that a comparison needs
     * instead. Otherwise NULL. */
    const char *part;
};

extern const struct logical_type logical_types[];
extern const size_t logical_types_count;

/* These return the id for a "logicalType", and for a message's full name. */
uint8_t logical_find_avro(struct str name);
uint8_t logical_find_protobuf(struct str name);

/* Tells a user to compare the part of the field at this path. type: has a part.
 */
struct str logical_advise_path(const struct logical_type *type, struct str path,
                               struct arena *arena);

struct logical_time {
    int64_t seconds; /* since 1970, or since midnight */
    int32_t nanos;   /* not negative */
};

/* Whether the number is a time of the years 1 to 9999, or of one day.
 * type: has a unit. */
bool logical_is_in_range(const struct logical_type *type, int64_t count);
/* The name of another unit in which the number is a likely time of this type,
 * such as "seconds"; NULL if there is none. */
const char *logical_guess_unit(const struct logical_type *type, int64_t count);
/* The name of the type's own unit. */
const char *logical_unit_name(const struct logical_type *type);
/* Reads the decoded JSON of a date or time. False: the type is something else,
 * or the value is incomplete. */
bool logical_read_time(const struct logical_type *type, struct str json,
                       struct logical_time *out);

#endif
