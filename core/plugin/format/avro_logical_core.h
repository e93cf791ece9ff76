/* avro_logical_core.h - writes Avro's decimals and UUIDs as text.
 * Source: the Avro 1.12 specification, "Logical Types". */
#ifndef FORMAT_AVRO_LOGICAL_CORE_H
#define FORMAT_AVRO_LOGICAL_CORE_H

#include "plugin/format/avro_schema_core.h"

/* The longest decimal has 309 digits and a sign. It also has a point, or the
 * zeros of a negative scale. */
enum { AVRO_LOGICAL_TEXT_BYTES = 320 + AVRO_SCALE_MAX };

/* Returns the text, which is in `into`. bytes: avro_scalar() has read them. */
struct str avro_logical_text(const struct avro_type *type, struct str bytes,
                             char into[AVRO_LOGICAL_TEXT_BYTES]);
/* The same for a decimal, also of Protobuf.
 *
 * bytes: the unscaled number in big-endian two's complement, at most
 *        AVRO_DECIMAL_BYTES_MAX.
 * scale: from -AVRO_SCALE_MAX to AVRO_SCALE_MAX. */
struct str avro_decimal_text(struct str bytes, int scale,
                             char into[AVRO_LOGICAL_TEXT_BYTES]);

#endif
