/* protobuf_standard_core.h - the types of google/type/ and confluent/.
 *
 * Confluent's clients import these files without registering them, so the
 * stored form of a schema has only the names of their types. */
#ifndef FORMAT_PROTOBUF_STANDARD_CORE_H
#define FORMAT_PROTOBUF_STANDARD_CORE_H

#include "base/str.h"

struct protobuf_field;
struct protobuf_type;

/* The field numbers of confluent.type.Decimal. Its value is the unscaled
 * number, in big-endian two's complement. */
enum { PROTOBUF_DECIMAL_VALUE = 1, PROTOBUF_DECIMAL_SCALE = 3 };

/* Returns the standard type that the field names, which is static, or NULL. */
const struct protobuf_type *
protobuf_standard_find(const struct protobuf_field *field);

/* type: NULL is accepted. */
bool protobuf_is_standard(const struct protobuf_type *type);
/* Whether this is the string in the standard google.type.Decimal. */
bool protobuf_is_decimal_text(const struct protobuf_field *field);

#endif
