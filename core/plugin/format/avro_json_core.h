/* avro_json_core.h - writes an Avro value as JSON. */
#ifndef FORMAT_AVRO_JSON_CORE_H
#define FORMAT_AVRO_JSON_CORE_H

#include "plugin/format/avro_core.h"
#include "plugin/format/json_out_core.h"

/* cursor: from avro_open(), which has checked the value and its depth. */
void avro_json_write(struct json_out *out, struct avro_cursor *cursor,
                     const struct avro_type *type);
/* Identifies a union's branch in json_origins.h. */
uint64_t avro_json_origin(const struct avro_type *branch);

#endif
