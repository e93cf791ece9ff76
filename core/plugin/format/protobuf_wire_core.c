/* protobuf_wire_core.c - splits a Protobuf message into its entries. */
#include "plugin/format/protobuf_wire_core.h"

static const char wire_cut[] = "a field is cut off or has an overlong number";

static bool wire_number(struct str *in, struct protobuf_entry *out)
{
    if (out->wire == PROTOBUF_WIRE_VARINT) {
        return format_varint(in, &out->bits);
    }
    return format_fixed(in, out->wire == PROTOBUF_WIRE_I64 ? 8 : 4, &out->bits);
}

static const char *wire_entry(struct str *in, struct protobuf_entry *out,
                              int depth);

/* Reads up to the end of the group that `out` begins. Returns the fault. */
static const char *wire_group(struct str *in, struct protobuf_entry *out,
                              int depth)
{
    struct protobuf_entry inner = {0};

    if (depth >= FORMAT_DEPTH_MAX) {
        return "groups are nested too deeply";
    }
    out->bytes.ptr = in->ptr;
    while (inner.wire != PROTOBUF_WIRE_GROUP_END) {
        const char *fault;

        out->bytes.len = (size_t)(in->ptr - out->bytes.ptr);
        fault = wire_entry(in, &inner, depth + 1);
        if (fault != NULL) {
            return fault;
        }
    }
    return inner.number == out->number ? NULL
                                       : "a group ends with another number";
}

/* Takes an entry off the input. Returns the fault, or NULL. */
static const char *wire_entry(struct str *in, struct protobuf_entry *out,
                              int depth)
{
    uint64_t tag;
    uint64_t size;

    if (!format_varint(in, &tag)) {
        return wire_cut;
    }
    if (tag >> 3 == 0 || tag > UINT32_MAX || (tag & 7) > PROTOBUF_WIRE_I32) {
        return "a field has an invalid tag";
    }
    *out = (struct protobuf_entry){.number = (uint32_t)(tag >> 3),
                                   .wire = (enum protobuf_wire)(tag & 7)};
    switch (out->wire) {
    case PROTOBUF_WIRE_LEN:
        return format_varint(in, &size) && format_bytes(in, size, &out->bytes)
                   ? NULL
                   : wire_cut;
    case PROTOBUF_WIRE_GROUP:
        return wire_group(in, out, depth);
    case PROTOBUF_WIRE_GROUP_END:
        return depth > 0 ? NULL : "a group ends that has not begun";
    default:
        return wire_number(in, out) ? NULL : wire_cut;
    }
}

bool protobuf_scan_next(struct protobuf_scan *scan, struct protobuf_entry *out)
{
    struct str rest = scan->rest;

    if (rest.len == 0) {
        return false;
    }
    scan->fault = wire_entry(&rest, out, 0);
    if (scan->fault != NULL) {
        return false;
    }
    scan->rest = rest;
    return true;
}

bool protobuf_scan_packed(struct protobuf_scan *scan,
                          struct protobuf_entry *out)
{
    if (scan->rest.len == 0) {
        return false;
    }
    scan->fault = wire_number(&scan->rest, out) ? NULL : wire_cut;
    return scan->fault == NULL;
}
