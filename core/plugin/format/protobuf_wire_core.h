/* protobuf_wire_core.h - splits a Protobuf message into its entries, without a
 * schema. Source: protobuf.dev, "Encoding". */
#ifndef FORMAT_PROTOBUF_WIRE_CORE_H
#define FORMAT_PROTOBUF_WIRE_CORE_H

#include "plugin/format/format_core.h"

enum protobuf_wire {
    PROTOBUF_WIRE_VARINT = 0,
    PROTOBUF_WIRE_I64 = 1,
    PROTOBUF_WIRE_LEN = 2,
    PROTOBUF_WIRE_GROUP = 3,
    PROTOBUF_WIRE_GROUP_END = 4,
    PROTOBUF_WIRE_I32 = 5,
};

/* One occurrence of a field in a message. */
struct protobuf_entry {
    uint32_t number;
    enum protobuf_wire wire;
    uint64_t bits;    /* of a number */
    struct str bytes; /* the content of a LEN or a group */
};

/* Start with the whole message as the rest. */
struct protobuf_scan {
    struct str rest;   /* after a fault, it begins with the bad entry */
    const char *fault; /* NULL, or why the scan ended early */
};

/* Reads the next entry. Returns false at the end, and after a fault. */
bool protobuf_scan_next(struct protobuf_scan *scan, struct protobuf_entry *out);
/* Reads the next number of a packed field, whose numbers have out->wire.
 * Returns false at the end, and after a fault. */
bool protobuf_scan_packed(struct protobuf_scan *scan,
                          struct protobuf_entry *out);

#endif
