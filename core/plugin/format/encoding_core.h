/* encoding_core.h - the output, the limits and the errors of encoding one
 * value, for the writers of Avro and Protobuf.
 *
 * Functions that return a bool return false if the value does not fit. Reasons
 * quote names but no values, because a value may be masked for their reader. */
#ifndef FORMAT_ENCODING_CORE_H
#define FORMAT_ENCODING_CORE_H

#include "plugin/format/datum_core.h"
#include "wire/writer.h"

enum {
    ENCODING_BYTES_MAX = 16 << 20,
    ENCODING_WORK_MAX = 256 << 20, /* for all versions and branches together */
    ENCODING_STEP = 48,            /* the work of visiting a field or item */
};

/* A step of the path to the current field. */
struct encoding_place {
    const struct encoding_place *parent;
    struct str name; /* null for an item */
    size_t index;
};

/* The spellings that the writer of Protobuf takes. */
enum encoding_form {
    ENCODING_DECODED,  /* the decoder's, and texts for Timestamp and Date */
    ENCODING_STANDARD, /* also those of Protobuf's standard JSON */
    ENCODING_PLAIN,    /* only the latter: inside a Struct in that form */
};

/* Start with the writer, is_text and why. */
struct encoding {
    struct writer writer;
    bool is_text; /* these two: see struct encoder_options */
    bool takes_any_time;
    bool is_quiet; /* a misfit needs no reason */
    enum encoding_form form;
    enum err fatal; /* ends the search for a branch */
    /* Bounds the time. It also exceeds the size of the names and defaults that
     * the decoder would add to the output. */
    size_t work;
    int depth;
    const struct encoding_place *place;
    struct why *why;
};

/* The names of the fields or symbols of a type. */
struct encoding_names {
    const void *type;
    size_t count;
    struct str (*at)(const void *type, size_t index);
};

/* These give the reason, behind the path of the current field. */
bool encoding_refuse(struct encoding *e, const char *format, ...)
    PRINTF_LIKE(2, 3);
/* expected: such as "a long". */
bool encoding_expect(struct encoding *e, const char *expected,
                     const struct datum *got);
/* Lists the first symbols of an enum, or the first branches of a union. */
bool encoding_expect_one_of(struct encoding *e, struct encoding_names names);
/* Makes the next reason the last one. */
void encoding_give_up(struct encoding *e, enum err err);

/* Adds work, and checks the limits of work, output and depth. */
bool encoding_spend(struct encoding *e, size_t work);
/* For an object that does not fit. If it has an unknown member, that becomes
 * the reason: a misspelled name also explains a missing field. */
bool encoding_refuse_object(struct encoding *e, const struct datum *object,
                            struct encoding_names fields);
/* Checks that the value is a DATUM_ARRAY or a DATUM_OBJECT. A cell is parsed as
 * JSON; that clears e->is_text, which the caller restores. NULL: a misfit. */
const struct datum *encoding_open(struct encoding *e, const struct datum *value,
                                  enum datum_kind kind);
/* Whether the value is an empty cell, or an object of only such cells. */
bool encoding_is_blank(const struct encoding *e, const struct datum *value);

/* Writes a little-endian number of 4 or 8 bytes. */
void encoding_put_fixed(struct encoding *e, uint64_t bits, size_t count);

#endif
