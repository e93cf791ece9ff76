/* avro_logical_core.h - writes Avro's decimals and UUIDs as text.
 * Source: the Avro 1.12 specification, "Logical Types". */
#ifndef FORMAT_AVRO_LOGICAL_CORE_H
#define FORMAT_AVRO_LOGICAL_CORE_H

#include "plugin/format/avro_schema_core.h"

/* The longest decimal has 309 digits, a sign and a point. */
enum { AVRO_LOGICAL_TEXT_BYTES = 320 };

/* Returns the text, which is in `into`. bytes: avro_scalar() has read them. */
struct str avro_logical_text(const struct avro_type *type, struct str bytes,
                             char into[AVRO_LOGICAL_TEXT_BYTES]);

#endif
