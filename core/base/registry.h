/* registry.h - the prefix that the serializers of a schema registry put before
 * a key or value: a zero byte, and the schema's id in four bytes.
 *
 * Neither JSON nor Protobuf can begin with a zero byte, but Avro can.
 * Source: Confluent Schema Registry, "Wire format". */
#ifndef BASE_REGISTRY_H
#define BASE_REGISTRY_H

#include "base/bytes.h"
#include "base/str.h"

enum { REGISTRY_PREFIX_BYTES = 5 };

static inline bool registry_has_prefix(struct str bytes)
{
    return bytes.len >= REGISTRY_PREFIX_BYTES && bytes.ptr[0] == '\0';
}

/* bytes: they have a prefix. */
static inline int32_t registry_id(struct str bytes)
{
    return bytes_get_i32((const uint8_t *)bytes.ptr + 1);
}

/* Returns the bytes behind the prefix, or all bytes if there is no prefix. */
static inline struct str registry_payload(struct str bytes)
{
    return registry_has_prefix(bytes)
               ? str_sub(bytes.ptr + REGISTRY_PREFIX_BYTES,
                         bytes.len - REGISTRY_PREFIX_BYTES)
               : bytes;
}

#endif
