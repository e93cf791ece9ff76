/* condition_core.h - the tests of one field of a record.
 *
 * Pure; any thread; nothing is allocated. README.md has the rules. */
#ifndef VIEW_CONDITION_CORE_H
#define VIEW_CONDITION_CORE_H

#include "base/jsonscan.h"

enum { CONDITION_TEXT_BYTES_MAX = 1024 }; /* of a text in a test */

enum condition_place {
    CONDITION_KEY,
    CONDITION_HEADER,
    CONDITION_VALUE,        /* all of it, as bytes */
    CONDITION_JSON,         /* a field of the value */
    CONDITION_KEY_OR_VALUE, /* only in `--where`, and only with `contains` */
    CONDITION_KEY_JSON,     /* a field of the key; only in `--where` */
};

/* A value that a field is compared with. */
struct condition_value {
    enum jsonscan_kind kind; /* TEXT, NUMBER, TRUE or FALSE */
    struct str text;         /* a TEXT without escapes; others as in JSON */
};

/* All tests that are given must pass. A test with a null text is not given. */
struct condition {
    struct str field; /* "header.owner" */
    enum condition_place place;
    struct str name; /* of the header, or the JSON path */
    /* The field equals one of these; sorted by condition_order(). */
    const struct condition_value *values;
    size_t values_count;
    struct condition_value min;
    struct condition_value max;
    struct str prefix;
    struct str contains;
    bool must_exist;
    bool must_be_missing; /* then there is no other test */
    bool must_be_user;
    bool must_be_role;
    /* The field must not equal the values, min or max. Only `--where` sets it,
     * so a stored view has no form for it. */
    bool is_exclusive;
};

/* The client that reads. Zero has no name and no roles. Texts are borrowed. */
struct condition_reader {
    struct str user; /* without "User:"; null: it has not logged in */
    const struct str *roles;
    int32_t roles_count;
};

/* Whether the field is in JSON, and so has a type. */
static inline bool condition_has_path(const struct condition *condition)
{
    return condition->place == CONDITION_JSON ||
           condition->place == CONDITION_KEY_JSON;
}

/* principal: "User:ann". roles: without "Role:". A reserved name such as
 * ANONYMOUS gives a reader without a name. */
struct condition_reader condition_reader_of(struct str principal,
                                            const struct str *roles,
                                            int32_t roles_count);

/* Orders two struct condition_value, for qsort(): by kind, then by value. */
int condition_order(const void *a, const void *b);
/* Turns a text such as "12.50" into that number. Other values stay. */
struct condition_value condition_as_number(struct condition_value value);

/* Tests a key, header or value that is there. bytes: null only for a header. */
bool condition_passes_bytes(const struct condition *condition, struct str bytes,
                            const struct condition_reader *reader);
/* Tests a field that is there and is not null. value: checked JSON. */
bool condition_passes_json(const struct condition *condition,
                           const struct jsonscan_value *value,
                           const struct condition_reader *reader);
/* Tests a decimal of Avro or Protobuf. condition: condition_as_number() has
 * converted its values and bounds. */
bool condition_passes_decimal(const struct condition *condition,
                              struct str text,
                              const struct condition_reader *reader);
/* Whether a key or value has the text of `contains`, also behind JSON's
 * escapes. bytes: null is accepted. */
bool condition_is_found_in(const struct condition *condition, struct str bytes);

#endif
