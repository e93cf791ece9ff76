/* protobuf_write_core.h - writes a datum as Protobuf: fields in the order of
 * their numbers, and no zeros in fields without presence.
 * Source: protobuf.dev, "Encoding" and "Field Presence". */
#ifndef FORMAT_PROTOBUF_WRITE_CORE_H
#define FORMAT_PROTOBUF_WRITE_CORE_H

#include "plugin/format/encoding_core.h"
#include "plugin/format/protobuf_schema_core.h"

/* Writes the bytes behind a registry's prefix: the message indexes, and the
 * message. name: with or without its package; null: the file's first one. */
bool protobuf_write(struct encoding *e, const struct protobuf_scope *file,
                    struct str name, const struct datum *value);
/* The message with such a name; NULL if there is not exactly one. */
const struct protobuf_type *
protobuf_write_find(const struct protobuf_scope *file, struct str name);
/* The same for a hash of json_origins.h. */
const struct protobuf_type *
protobuf_write_find_origin(const struct protobuf_scope *scope, uint64_t origin);

#endif
