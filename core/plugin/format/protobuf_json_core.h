/* protobuf_json_core.h - writes a Protobuf value as JSON. */
#ifndef FORMAT_PROTOBUF_JSON_CORE_H
#define FORMAT_PROTOBUF_JSON_CORE_H

#include "plugin/format/json_out_core.h"
#include "plugin/format/protobuf_core.h"

/* message: from protobuf_open(), which has checked it and its depth. */
void protobuf_json_write(struct json_out *out,
                         const struct protobuf_found *message);

#endif
