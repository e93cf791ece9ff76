/* avro_write_core.h - writes a datum as Avro.
 * Source: the Avro 1.12 specification, "Binary Encoding". */
#ifndef FORMAT_AVRO_WRITE_CORE_H
#define FORMAT_AVRO_WRITE_CORE_H

#include "plugin/format/avro_schema_core.h"
#include "plugin/format/encoding_core.h"

/* Writes the bytes behind a registry's prefix. type: with its details. */
bool avro_write(struct encoding *e, const struct avro_type *type,
                const struct datum *value);

#endif
