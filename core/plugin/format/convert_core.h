/* convert_core.h - converts a datum to a scalar type of Avro or Protobuf.
 *
 * Each function returns false, with a reason, if the type cannot hold the
 * value. The only inexact conversion is that of a fraction to the nearest
 * float. */
#ifndef FORMAT_CONVERT_CORE_H
#define FORMAT_CONVERT_CORE_H

#include "plugin/format/encoding_core.h"
#include "plugin/format/logical_core.h"

struct convert_range {
    const char *name; /* "an int" */
    int64_t min;
    uint64_t max;
    bool takes_text; /* also a string of digits */
};

struct convert_decimal {
    int scale;        /* in; if negative, it becomes that of the text */
    int digits;       /* of the unscaled number */
    struct str bytes; /* that number, in big-endian two's complement */
};

struct convert_time {
    int64_t seconds; /* since 1970 */
    int32_t nanos;   /* not negative */
    bool has_offset; /* from UTC, in the text */
};

bool convert_bool(struct encoding *e, const struct datum *value, uint64_t *out);
bool convert_integer(struct encoding *e, const struct datum *value,
                     const struct convert_range *range, uint64_t *out);
/* Gives the bits of a float of 4 or 8 bytes. Also takes the strings "NaN",
 * "Infinity" and "-Infinity". */
bool convert_float(struct encoding *e, const struct datum *value, size_t count,
                   uint64_t *out);
/* Takes a number, or a string with a number. */
bool convert_decimal(struct encoding *e, const struct datum *value,
                     struct convert_decimal *decimal);
bool convert_string(struct encoding *e, const struct datum *value,
                    struct str *out);
/* Takes Base64. */
bool convert_bytes(struct encoding *e, const struct datum *value,
                   struct str *out);
/* Gives the 16 bytes. */
bool convert_uuid(struct encoding *e, const struct datum *value,
                  struct str *out);
/* Reads a date with an optional time, or only a time. Gives no reason. */
bool convert_time(struct str text, bool has_date, struct convert_time *out);
/* Reads "-1.5s". Here the nanos have the sign too. Gives no reason. */
bool convert_duration(struct str text, struct convert_time *out);
/* Refuses a number that is out of range as a time of this type. */
bool convert_check_time(struct encoding *e, const struct logical_type *type,
                        int64_t count);

#endif
