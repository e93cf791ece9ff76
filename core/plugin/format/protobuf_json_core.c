/* protobuf_json_core.c - see protobuf_json_core.h.
 *
 * A field may occur anywhere in its message, and many times. So the entries of
 * a message are first put on a stack, and sorted by their fields. */
#include "plugin/format/protobuf_json_core.h"

#include "base/must.h"
#include "base/text.h"
#include "plugin/format/avro_logical_core.h"
#include "plugin/format/protobuf_standard_core.h"
#include <stdlib.h>

enum { PRINT_FIRST_ITEMS = 32, PRINT_ITEMS_MAX = 1 << 19 };

struct print_item {
    const struct protobuf_field *field;
    struct protobuf_entry entry;
    size_t order;
};

/* Some items of the stack. */
struct print_span {
    size_t first;
    size_t end;
};

struct printer {
    struct json_out *out;
    struct print_item *items; /* they move when the stack grows */
    size_t count;
    size_t capacity;
    struct print_oneof {
        const struct protobuf_field *member; /* that is set */
        size_t since;                        /* earlier items do not count */
    } * oneofs;
    size_t oneofs_capacity;
    int depth; /* the number of open objects and arrays */
};

static void print_push(struct printer *p, const struct print_item *item)
{
    if (p->count == PRINT_ITEMS_MAX) {
        p->out->bytes_max = 0;
        return;
    }
    if (p->count == p->capacity) {
        p->capacity *= 4;
        p->items = memcpy(
            arena_array(p->out->writer.arena, p->capacity, sizeof(*item)),
            p->items, p->count * sizeof(*item));
    }
    p->items[p->count++] = *item;
}

/* Removes the items that a later member of their oneof has cleared. */
static void print_clear_oneofs(struct printer *p, size_t oneofs_count,
                               size_t first)
{
    size_t end = p->count;

    if (p->oneofs == NULL || oneofs_count > p->oneofs_capacity) {
        p->oneofs_capacity = 2 * oneofs_count;
        p->oneofs = arena_array(p->out->writer.arena, p->oneofs_capacity,
                                sizeof(*p->oneofs));
    }
    memset(p->oneofs, 0, oneofs_count * sizeof(*p->oneofs));
    for (size_t i = first; i < end; i++) {
        const struct protobuf_field *field = p->items[i].field;

        if (!str_is_null(field->oneof) &&
            p->oneofs[field->oneof_index].member != field) {
            p->oneofs[field->oneof_index] = (struct print_oneof){field, i};
        }
    }
    p->count = first;
    for (size_t i = first; i < end; i++) {
        const struct protobuf_field *field = p->items[i].field;

        if (str_is_null(field->oneof) ||
            i >= p->oneofs[field->oneof_index].since) {
            p->items[p->count++] = p->items[i];
        }
    }
}

static int print_compare(const void *a, const void *b)
{
    const struct print_item *x = a;
    const struct print_item *y = b;

    if (x->field != y->field) {
        return x->field < y->field ? -1 : 1;
    }
    return (x->order > y->order) - (x->order < y->order);
}

/* Pushes the entries of a message, sorted. parts: its occurrences. */
static void print_collect(struct printer *p, const struct protobuf_type *type,
                          struct print_span parts)
{
    size_t first = p->count;

    for (size_t i = parts.first; i < parts.end; i++) {
        struct protobuf_scan scan = {.rest = p->items[i].entry.bytes};
        struct print_item item;

        while (protobuf_scan_next(&scan, &item.entry)) {
            item.field = protobuf_schema_field(type, item.entry.number);
            item.order = p->count;
            if (item.field != NULL) {
                print_push(p, &item);
            }
        }
    }
    if (type->oneofs_count > 0) {
        print_clear_oneofs(p, type->oneofs_count, first);
    }
    for (size_t i = first + 1; i < p->count; i++) {
        if (p->items[i].field < p->items[i - 1].field) {
            qsort(p->items + first, p->count - first, sizeof(*p->items),
                  print_compare);
            break;
        }
    }
    p->out->unwritten_bytes += type->count + type->oneofs_count;
}

/* The items of the field, which begin at `first` if there are any. */
static struct print_span print_span_of(const struct printer *p,
                                       const struct protobuf_field *field,
                                       size_t first)
{
    struct print_span span = {first, first};

    while (span.end < p->count && p->items[span.end].field == field) {
        span.end++;
    }
    return span;
}

static void print_scalar(struct json_out *out,
                         const struct protobuf_field *field,
                         const struct protobuf_entry *entry)
{
    struct format_scalar scalar = protobuf_scalar(field, entry);

    if (field->kind == PROTOBUF_UNDEFINED && str_is_null(entry->bytes)) {
        scalar =
            (struct format_scalar){.kind = FORMAT_INTEGER, .bits = entry->bits};
    } else if (field->kind == PROTOBUF_UNDEFINED ||
               field->kind == PROTOBUF_BYTES) {
        json_out_base64(out, entry->bytes);
        return;
    } else if (protobuf_is_decimal_text(field)) {
        json_out_mark_logical(out, LOGICAL_ID_DECIMAL);
    } else if (protobuf_is_standard(field->type) &&
               scalar.kind == FORMAT_BYTES) {
        json_out_mark_enum(out, (uint8_t)entry->bits);
    }
    json_out_scalar(out, &scalar);
}

static void print_default(struct json_out *out,
                          const struct protobuf_field *field)
{
    struct format_scalar scalar =
        str_is_null(field->initial)
            ? protobuf_zero(field)
            : protobuf_declared(
                  field, arena_raw(out->writer.arena, field->initial.len));

    out->unwritten_bytes += field->initial.len;
    if (protobuf_is_standard(field->type) && str_is_null(field->initial)) {
        json_out_mark_enum(out, 0);
    }
    if (field->kind == PROTOBUF_BYTES || !text_is_utf8(scalar.bytes)) {
        json_out_base64(out, scalar.bytes);
    } else {
        json_out_scalar(out, &scalar);
    }
}

static void print_message(struct printer *p, const struct protobuf_type *type,
                          struct print_span parts);

/* Returns the field by which values are written at the current depth. */
static const struct protobuf_field *print_as(const struct printer *p,
                                             const struct protobuf_field *field)
{
    static const struct protobuf_field number = {.kind = PROTOBUF_INT32};
    static const struct protobuf_field bytes = {.kind = PROTOBUF_BYTES};

    if (p->depth != p->out->opaque_depth ||
        !protobuf_is_standard(field->type)) {
        return field;
    }
    return field->kind == PROTOBUF_ENUM ? &number : &bytes;
}

/* Writes the one value that these occurrences of a field make. */
static void print_value(struct printer *p, const struct protobuf_field *field,
                        struct print_span span)
{
    field = print_as(p, field);
    if (field->kind == PROTOBUF_MESSAGE) {
        print_message(p, field->type, span);
    } else if (span.first < span.end) {
        print_scalar(p->out, field, &p->items[span.end - 1].entry);
    } else {
        print_default(p->out, field);
    }
}

static void print_list(struct printer *p, const struct protobuf_field *field,
                       struct print_span span)
{
    struct protobuf_entry number = {.wire = protobuf_wire_of(field->kind)};

    writer_u8(&p->out->writer, '[');
    for (size_t i = span.first; i < span.end && !json_out_is_full(p->out);
         i++) {
        struct protobuf_scan packed = {.rest = p->items[i].entry.bytes};

        if (str_is_null(packed.rest) || number.wire == PROTOBUF_WIRE_LEN ||
            field->kind == PROTOBUF_UNDEFINED) {
            print_value(p, field, (struct print_span){i, i + 1});
            continue;
        }
        while (!json_out_is_full(p->out) &&
               protobuf_scan_packed(&packed, &number)) {
            print_scalar(p->out, print_as(p, field), &number);
        }
    }
    json_out_close(p->out, ']');
}

static void print_map(struct printer *p, const struct protobuf_type *type,
                      struct print_span span)
{
    static const struct protobuf_reader checked;
    struct json_out_map map = {0};
    size_t first = p->count;

    writer_u8(&p->out->writer, '{');
    for (size_t i = span.first; i < span.end && !json_out_is_full(p->out);
         i++) {
        char digits[PROTOBUF_KEY_BYTES];
        struct print_span keys;
        struct str key;

        must(!protobuf_map_key(&checked, type, p->items[i].entry.bytes, digits,
                               &key));
        json_out_key(p->out, &map, key);
        print_collect(p, type, (struct print_span){i, i + 1});
        keys = print_span_of(p, &type->fields[0], first);
        print_value(p, &type->fields[1],
                    (struct print_span){keys.end, p->count});
        p->count = first;
    }
    json_out_close_map(p->out, &map);
}

/* Writes the items from `first` on, which are of a confluent.type.Decimal, as a
 * string. Returns false if the number is too long for that. */
static bool print_decimal(struct printer *p, size_t first)
{
    struct format_scalar number = {.kind = FORMAT_BYTES};
    char text[AVRO_LOGICAL_TEXT_BYTES];
    int32_t scale = 0;

    for (size_t i = first; i < p->count; i++) {
        const struct protobuf_entry *entry = &p->items[i].entry;

        if (entry->number == PROTOBUF_DECIMAL_VALUE) {
            number.bytes = entry->bytes;
        } else if (entry->number == PROTOBUF_DECIMAL_SCALE) {
            scale = (int32_t)entry->bits;
        }
    }
    if (number.bytes.len > AVRO_DECIMAL_BYTES_MAX || scale > AVRO_SCALE_MAX ||
        scale < -AVRO_SCALE_MAX) {
        return false;
    }
    number.bytes = avro_decimal_text(number.bytes, scale, text);
    json_out_mark_logical(p->out, LOGICAL_ID_DECIMAL);
    json_out_scalar(p->out, &number);
    return true;
}

/* Whether the JSON has the field also if it is not set. */
static bool print_has_default(const struct protobuf_field *field)
{
    return field->is_repeated ||
           (field->kind != PROTOBUF_MESSAGE &&
            (!field->has_presence || !str_is_null(field->initial)));
}

static void print_message(struct printer *p, const struct protobuf_type *type,
                          struct print_span parts)
{
    size_t first = p->count;
    struct print_span span = {first, first};

    print_collect(p, type, parts);
    if (protobuf_is_decimal(type) && print_decimal(p, first)) {
        p->count = first;
        return;
    }
    if (protobuf_logical(type)->part != NULL) {
        json_out_mark_logical(p->out, type->logical_id);
    }
    if (p->out->origins != NULL) {
        json_out_mark_type(p->out, json_origins_hash(type->name));
    }
    writer_u8(&p->out->writer, '{');
    for (size_t i = 0; i < type->count && !json_out_is_full(p->out); i++) {
        const struct protobuf_field *field = &type->fields[i];

        span = print_span_of(p, field, span.end);
        if (span.first == span.end && !print_has_default(field)) {
            continue;
        }
        json_out_name(p->out, field->name);
        p->depth += 1 + field->is_repeated;
        if (protobuf_is_map(field)) {
            print_map(p, field->type, span);
        } else if (field->is_repeated) {
            print_list(p, field, span);
        } else {
            print_value(p, field, span);
        }
        p->depth -= 1 + field->is_repeated;
    }
    json_out_close(p->out, '}');
    p->count = first;
}

void protobuf_json_write(struct json_out *out,
                         const struct protobuf_found *message)
{
    struct print_item items[PRINT_FIRST_ITEMS];
    struct printer printer = {
        .out = out, .items = items, .count = 1, .capacity = ARRAY_COUNT(items)};

    items[0] = (struct print_item){.entry = message->entry};
    print_message(&printer, message->type, (struct print_span){0, 1});
}
