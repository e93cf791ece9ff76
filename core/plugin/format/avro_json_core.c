/* avro_json_core.c - see avro_json_core.h. */
#include "plugin/format/avro_json_core.h"

#include "plugin/format/avro_logical_core.h"
#include <math.h>

uint64_t avro_json_origin(const struct avro_type *branch)
{
    return json_origins_hash(avro_schema_name_of(branch)) ^
           (uint64_t)branch->logical << 1;
}

/* Whether the type is a union with more than one branch besides null. */
static bool avro_json_has_choice(const struct avro_type *type)
{
    return type->kind == AVRO_UNION &&
           (type->count > 2 ||
            (type->count == 2 && type->members[0].type->kind != AVRO_NULL &&
             type->members[1].type->kind != AVRO_NULL));
}

/* Notes the branch that the next value has in the declared type. */
static void avro_json_mark_branch(struct json_out *out,
                                  const struct avro_type *declared,
                                  const struct avro_type *branch)
{
    if (out->origins != NULL && avro_json_has_choice(declared)) {
        json_out_mark_type(out, avro_json_origin(branch));
    }
}

static void avro_json_scalar(struct json_out *out, struct avro_cursor *cursor,
                             const struct avro_type *declared,
                             const struct avro_type *type)
{
    struct format_scalar scalar = avro_scalar(cursor, type);
    char text[AVRO_LOGICAL_TEXT_BYTES];

    if (type->kind != AVRO_NULL &&
        (scalar.kind != FORMAT_FLOAT || isfinite(scalar.number))) {
        avro_json_mark_branch(out, declared, type);
    }
    if (type->logical == AVRO_DECIMAL) {
        json_out_mark_logical(out, LOGICAL_ID_DECIMAL);
    } else if (out->marks.wants_times && avro_is_time(type)) {
        json_out_mark_logical(out, type->logical_id);
    }
    if (type->logical != AVRO_PLAIN) {
        scalar.bytes = avro_logical_text(type, scalar.bytes, text);
    } else if (type->kind == AVRO_BYTES || type->kind == AVRO_FIXED) {
        json_out_base64(out, scalar.bytes);
        return;
    }
    json_out_scalar(out, &scalar);
}

void avro_json_write(struct json_out *out, struct avro_cursor *cursor,
                     const struct avro_type *type)
{
    const struct avro_type *declared = type;
    struct json_out_map map = {0};
    struct avro_list list = {0};

    type = avro_branch(cursor, type);
    if (type->kind == AVRO_RECORD) {
        avro_json_mark_branch(out, declared, type);
        writer_u8(&out->writer, '{');
        for (size_t i = 0; i < type->count && !json_out_is_full(out); i++) {
            json_out_name(out, type->members[i].name);
            avro_json_write(out, cursor, type->members[i].type);
        }
        json_out_close(out, '}');
    } else if (type->kind == AVRO_ARRAY) {
        writer_u8(&out->writer, '[');
        while (!json_out_is_full(out) && avro_next(cursor, type, &list)) {
            avro_json_write(out, cursor, type->item);
        }
        json_out_close(out, ']');
    } else if (type->kind == AVRO_MAP) {
        avro_json_mark_branch(out, declared, type);
        writer_u8(&out->writer, '{');
        while (!json_out_is_full(out) && avro_next(cursor, type, &list)) {
            json_out_key(out, &map, list.key);
            avro_json_write(out, cursor, type->item);
        }
        json_out_close_map(out, &map);
    } else {
        avro_json_scalar(out, cursor, declared, type);
    }
}
