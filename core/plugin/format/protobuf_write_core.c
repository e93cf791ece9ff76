/* protobuf_write_core.c - see protobuf_write_core.h. */
#include "plugin/format/protobuf_write_core.h"

#include "plugin/format/convert_core.h"
#include "plugin/format/json_origins.h"
#include "plugin/format/protobuf_core.h"
#include "plugin/format/protobuf_form_core.h"

enum { EMIT_NUMBER_MAX = (1 << 29) - 1 };

/* Protobuf's own JSON has numbers of 64 bits as strings. */
static const struct convert_range emit_ranges[] = {
    [PROTOBUF_UNDEFINED] = {"a number or Base64", INT64_MIN, INT64_MAX, false},
    [PROTOBUF_INT64] = {"an int64", INT64_MIN, INT64_MAX, true},
    [PROTOBUF_UINT64] = {"a uint64", 0, UINT64_MAX, true},
    [PROTOBUF_INT32] = {"an int32", INT32_MIN, INT32_MAX, false},
    [PROTOBUF_FIXED64] = {"a fixed64", 0, UINT64_MAX, true},
    [PROTOBUF_FIXED32] = {"a fixed32", 0, UINT32_MAX, false},
    [PROTOBUF_UINT32] = {"a uint32", 0, UINT32_MAX, false},
    [PROTOBUF_SFIXED32] = {"an sfixed32", INT32_MIN, INT32_MAX, false},
    [PROTOBUF_SFIXED64] = {"an sfixed64", INT64_MIN, INT64_MAX, true},
    [PROTOBUF_SINT32] = {"an sint32", INT32_MIN, INT32_MAX, false},
    [PROTOBUF_SINT64] = {"an sint64", INT64_MIN, INT64_MAX, true},
};

static bool emit_message(struct encoding *e, const struct protobuf_type *type,
                         const struct datum *value);

static struct str emit_name_at(const void *type, size_t index)
{
    return ((const struct protobuf_type *)type)->fields[index].name;
}

static struct encoding_names emit_names(const struct protobuf_type *type)
{
    return (struct encoding_names){type, type->count, emit_name_at};
}

static uint32_t emit_tag(uint32_t number, enum protobuf_wire wire)
{
    return number << 3 | wire;
}

/* --- scalars --- */

static bool emit_read_enum(struct encoding *e, const struct protobuf_type *type,
                           const struct datum *value, uint64_t *out)
{
    struct str name = datum_text(value);
    const struct protobuf_field *named;

    e->work += type->count + name.len;
    for (size_t i = 0; i < type->count; i++) {
        if (str_eq(type->fields[i].name, name)) {
            *out = (uint64_t)(int32_t)type->fields[i].number;
            return true;
        }
    }
    if (!convert_integer(e, value, &emit_ranges[PROTOBUF_INT32], out)) {
        return encoding_expect_one_of(e, emit_names(type));
    }
    named = protobuf_schema_field(type, (uint32_t)*out);
    e->work += named == NULL ? 0 : named->name.len;
    return named != NULL || !type->is_closed ||
           encoding_expect_one_of(e, emit_names(type));
}

/* The inverse of protobuf_scalar(). */
static bool emit_read_scalar(struct encoding *e,
                             const struct protobuf_field *field,
                             const struct datum *value,
                             struct protobuf_entry *out)
{
    enum protobuf_kind kind =
        field->kind == PROTOBUF_UNDEFINED && value->kind == DATUM_TEXT
            ? PROTOBUF_BYTES
            : field->kind;

    *out = (struct protobuf_entry){.number = field->number,
                                   .wire = protobuf_wire_of(kind)};
    switch (kind) {
    case PROTOBUF_DOUBLE:
        return convert_float(e, value, sizeof(double), &out->bits);
    case PROTOBUF_FLOAT:
        return convert_float(e, value, sizeof(float), &out->bits);
    case PROTOBUF_BOOL:
        return convert_bool(e, value, &out->bits);
    case PROTOBUF_STRING:
        return convert_string(e, value, &out->bytes);
    case PROTOBUF_BYTES:
        return convert_bytes(e, value, &out->bytes);
    case PROTOBUF_ENUM:
        return emit_read_enum(e, field->type, value, &out->bits);
    default:
        if (!convert_integer(e, value, &emit_ranges[kind], &out->bits)) {
            return false;
        }
        if (kind == PROTOBUF_SINT32 || kind == PROTOBUF_SINT64) {
            out->bits = (out->bits << 1) ^ (0 - (out->bits >> 63));
        }
        return true;
    }
}

/* Writes an entry without its tag. */
static void emit_content(struct encoding *e, const struct protobuf_entry *entry)
{
    if (entry->wire == PROTOBUF_WIRE_VARINT) {
        writer_uvarlong(&e->writer, entry->bits);
    } else if (entry->wire == PROTOBUF_WIRE_LEN) {
        writer_uvarlong(&e->writer, entry->bytes.len);
        writer_raw(&e->writer, entry->bytes.ptr, entry->bytes.len);
    } else {
        encoding_put_fixed(e, entry->bits,
                           entry->wire == PROTOBUF_WIRE_I32 ? 4 : 8);
    }
}

static void emit_entry(struct encoding *e, const struct protobuf_entry *entry,
                       bool keeps_zero)
{
    if (keeps_zero || entry->bits != 0 || entry->bytes.len > 0) {
        writer_uvarint(&e->writer, emit_tag(entry->number, entry->wire));
        emit_content(e, entry);
    }
}

static void emit_number(struct encoding *e, uint32_t number, int64_t value)
{
    emit_entry(
        e, &(struct protobuf_entry){.number = number, .bits = (uint64_t)value},
        false);
}

/* Writes the fields of a confluent.type.Decimal. */
static bool emit_decimal(struct encoding *e, const struct datum *value)
{
    enum { VALUE = 1, PRECISION, SCALE };
    struct convert_decimal decimal = {.scale = -1};

    if (!convert_decimal(e, value, &decimal)) {
        return false;
    }
    emit_entry(e,
               &(struct protobuf_entry){.number = VALUE,
                                        .wire = PROTOBUF_WIRE_LEN,
                                        .bytes = decimal.bytes},
               true);
    emit_number(e, PRECISION, decimal.digits);
    emit_number(e, SCALE, decimal.scale);
    return true;
}

/* --- fields --- */

/* Writes one value of the field, with its tag. */
static bool emit_value(struct encoding *e, const struct protobuf_field *field,
                       const struct datum *value, bool keeps_zero)
{
    struct protobuf_entry entry;
    size_t position;
    bool fits;

    if (field->kind != PROTOBUF_MESSAGE) {
        if (!emit_read_scalar(e, field, value, &entry)) {
            return false;
        }
        emit_entry(e, &entry, keeps_zero);
        return true;
    }
    e->depth++;
    if (field->is_group) {
        writer_uvarint(&e->writer,
                       emit_tag(field->number, PROTOBUF_WIRE_GROUP));
        fits = emit_message(e, field->type, value);
        writer_uvarint(&e->writer,
                       emit_tag(field->number, PROTOBUF_WIRE_GROUP_END));
    } else {
        position = writer_tag_open(&e->writer,
                                   emit_tag(field->number, PROTOBUF_WIRE_LEN));
        fits = emit_message(e, field->type, value);
        writer_tag_close(&e->writer, position);
    }
    e->depth--;
    return fits;
}

/* A key must be spelled as the decoder spells it. Otherwise "1" and "01" would
 * become one key. */
static bool emit_key(struct encoding *e, const struct protobuf_type *type,
                     struct str name)
{
    static const struct protobuf_reader checked;
    const struct datum key = {.kind = DATUM_TEXT, .text = name};
    size_t mark = writer_total(&e->writer);
    char digits[PROTOBUF_KEY_BYTES];
    bool was_text = e->is_text;
    struct str read = STR_LIT("");
    bool fits;

    e->is_text = true;
    fits = emit_value(e, &type->fields[0], &key, true);
    e->is_text = was_text;
    if (!fits || type->fields[0].kind == PROTOBUF_STRING) {
        return fits;
    }
    return (!protobuf_map_key(&checked, type,
                              str_sub(e->writer.start + mark,
                                      writer_total(&e->writer) - mark),
                              digits, &read) &&
            str_eq(read, name)) ||
           encoding_refuse(e, "write this key as \"%.*s\"", STR_ARG(read));
}

static bool emit_map_entry(struct encoding *e,
                           const struct protobuf_field *field,
                           const struct datum *member)
{
    size_t position =
        writer_tag_open(&e->writer, emit_tag(field->number, PROTOBUF_WIRE_LEN));
    bool fits;

    e->depth++;
    fits = encoding_spend(e, ENCODING_STEP) &&
           emit_key(e, field->type, member->name) &&
           emit_value(e, &field->type->fields[1], member, true);
    e->depth--;
    writer_tag_close(&e->writer, position);
    return fits;
}

static bool emit_items(struct encoding *e, const struct protobuf_field *field,
                       const struct datum *list)
{
    bool is_packed = field->is_packed && list->count > 0 &&
                     field->kind != PROTOBUF_UNDEFINED &&
                     protobuf_wire_of(field->kind) != PROTOBUF_WIRE_LEN;
    size_t position =
        is_packed ? writer_tag_open(&e->writer,
                                    emit_tag(field->number, PROTOBUF_WIRE_LEN))
                  : 0;
    struct encoding_place place = {.parent = e->place};
    struct protobuf_entry entry;
    bool fits = true;

    e->place = &place;
    for (; fits && place.index < list->count; place.index++) {
        const struct datum *item = &list->parts[place.index];

        place.name = item->name;
        if (is_packed) {
            fits = emit_read_scalar(e, field, item, &entry);
            emit_content(e, &entry);
        } else {
            fits = protobuf_is_map(field) ? emit_map_entry(e, field, item)
                                          : emit_value(e, field, item, true);
        }
        fits = fits && encoding_spend(e, ENCODING_STEP);
    }
    e->place = place.parent;
    if (is_packed) {
        writer_tag_close(&e->writer, position);
    }
    return fits;
}

static bool emit_is_unset(const struct encoding *e,
                          const struct protobuf_field *field,
                          const struct datum *value)
{
    /* The decoder gives null for NaN, which must not turn into a number. */
    if (value->kind == DATUM_NULL) {
        return (field->kind != PROTOBUF_DOUBLE &&
                field->kind != PROTOBUF_FLOAT) ||
               field->is_repeated ||
               (field->has_presence && str_is_null(field->initial) &&
                !value->may_be_number);
    }
    return !field->is_required && encoding_is_blank(e, value);
}

/* value: NULL if it is missing. chosen: the member of each oneof, or null. */
static bool emit_field(struct encoding *e, const struct protobuf_field *field,
                       const struct datum *value, struct str *chosen)
{
    bool was_text = e->is_text;
    bool fits;

    if (value == NULL || emit_is_unset(e, field, value)) {
        return !field->is_required ||
               encoding_refuse(e, "it is required, but missing");
    }
    if (field->number < 1 || field->number > EMIT_NUMBER_MAX) {
        return encoding_refuse(e, "the schema gives it an invalid number");
    }
    if (!str_is_null(field->oneof)) {
        if (!str_is_null(chosen[field->oneof_index])) {
            return encoding_refuse(
                e, "the oneof \"%.*s\" also has \"%.*s\"; set only one",
                STR_ARG(field->oneof), STR_ARG(chosen[field->oneof_index]));
        }
        chosen[field->oneof_index] = field->name;
    }
    if (!field->is_repeated) {
        return emit_value(e, field, value, field->has_presence);
    }
    value = encoding_open(e, value,
                          protobuf_is_map(field) ? DATUM_OBJECT : DATUM_ARRAY);
    fits = value != NULL && emit_items(e, field, value);
    e->is_text = was_text;
    return fits;
}

/* --- messages --- */

/* Covers the name and the default that the decoder writes for the field. */
static size_t emit_work(const struct protobuf_field *field)
{
    bool has_symbol = field->kind == PROTOBUF_ENUM && field->type->count > 0;

    return ENCODING_STEP + field->name.len +
           sizeof("\\u0000") * field->initial.len +
           (has_symbol ? field->type->fields[0].name.len : 0);
}

static bool emit_fields(struct encoding *e, const struct protobuf_type *type,
                        const struct datum *object)
{
    struct str *chosen =
        arena_array(e->writer.arena, type->oneofs_count, sizeof(*chosen));
    struct encoding_place place = {.parent = e->place};
    size_t used = 0;
    bool fits = true;

    e->place = &place;
    for (size_t i = 0; fits && i < type->count; i++) {
        const struct protobuf_field *field = &type->fields[i];
        const struct datum *value = datum_find(object, field->name);

        place.name = field->name;
        used += value != NULL;
        fits = encoding_spend(e, emit_work(field)) &&
               emit_field(e, field, value, chosen);
    }
    e->place = place.parent;
    return (fits && used == object->count) ||
           encoding_refuse_object(e, object, emit_names(type));
}

/* The index of the field that has this name in standard JSON, or the count. */
static size_t emit_find_json_name(const struct protobuf_type *type,
                                  struct str name)
{
    size_t i = 0;

    while (i < type->count &&
           !(str_is_null(type->fields[i].json_name)
                 ? protobuf_schema_is_camel_case(&type->fields[i], name)
                 : str_eq(type->fields[i].json_name, name))) {
        i++;
    }
    return i;
}

/* Gives the members with a name of standard JSON the names of their fields. A
 * field's own name comes first. */
static bool emit_rename(struct encoding *e, const struct protobuf_type *type,
                        struct datum *object)
{
    struct arena *arena = e->writer.arena;
    struct datum *parts = arena_array(arena, object->count, sizeof(*parts));
    bool *is_given = arena_array(arena, type->count, sizeof(bool));

    for (size_t i = 0; i < type->count; i++) {
        const struct datum *own = datum_find(object, type->fields[i].name);

        is_given[i] = own != NULL;
        if (own != NULL) {
            parts[own - object->parts] = *own;
        }
    }
    for (size_t i = 0; i < object->count; i++) {
        struct str name = object->parts[i].name;
        size_t index;

        if (!str_is_null(parts[i].name)) {
            continue;
        }
        if (!encoding_spend(e, ENCODING_STEP + type->count)) {
            return false;
        }
        index = emit_find_json_name(type, name);
        parts[i] = object->parts[i];
        if (index < type->count && is_given[index]) {
            const struct encoding_place place = {e->place, name, 0};

            e->place = &place;
            encoding_refuse(e, "the value also has \"%.*s\"; keep only one",
                            STR_ARG(type->fields[index].name));
            e->place = place.parent;
            return false;
        }
        if (index < type->count) {
            is_given[index] = true;
            parts[i].name = type->fields[index].name;
        }
    }
    object->parts = parts;
    datum_sort(object);
    return true;
}

/* is_short: the value is the short form of a well-known type. */
static bool emit_object(struct encoding *e, const struct protobuf_type *type,
                        const struct datum *value, bool is_short)
{
    const struct logical_type *logical = protobuf_logical(type);
    size_t mark = writer_total(&e->writer);
    enum encoding_form form = e->form;
    bool was_text = e->is_text;
    struct datum object;
    bool fits;

    if (is_short) {
        fits = protobuf_form_expand(e, logical, value, &object);
    } else {
        value = encoding_open(e, value, DATUM_OBJECT);
        object = value == NULL ? (struct datum){0} : *value;
        fits =
            value != NULL && (form == ENCODING_DECODED || object.count == 0 ||
                              emit_rename(e, type, &object));
    }
    fits = fits && emit_fields(e, type, &object) &&
           protobuf_form_check(e, logical,
                               str_sub(e->writer.start + mark,
                                       writer_total(&e->writer) - mark));
    e->form = form;
    e->is_text = was_text;
    return fits;
}

/* For an object that may be the message with its fields, or the content of a
 * Struct or a string. The first meaning wins. */
static bool emit_either(struct encoding *e, const struct protobuf_type *type,
                        const struct datum *value)
{
    size_t mark = writer_total(&e->writer);
    bool was_quiet = e->is_quiet;
    bool fits;

    e->form = ENCODING_DECODED;
    e->is_quiet = true;
    fits = emit_object(e, type, value, false);
    e->form = ENCODING_STANDARD;
    e->is_quiet = was_quiet;
    if (fits || e->fatal) {
        return fits;
    }
    e->writer.at = e->writer.start + mark;
    return emit_object(e, type, value, true);
}

static bool emit_message(struct encoding *e, const struct protobuf_type *type,
                         const struct datum *value)
{
    enum logical_kind kind = protobuf_logical(type)->kind;
    struct str cell = e->is_text ? datum_text(value) : STR_NULL;
    bool is_object = value->kind == DATUM_OBJECT ||
                     value->kind == DATUM_EMPTY ||
                     (cell.len > 0 && cell.ptr[0] == '{');
    bool has_short_form =
        e->form == ENCODING_DECODED
            ? kind == LOGICAL_TIMESTAMP || kind == LOGICAL_DATE
            : kind >= LOGICAL_TIMESTAMP;

    if (!encoding_spend(e, (size_t)ENCODING_STEP * type->oneofs_count)) {
        return false;
    }
    if (value->kind != DATUM_OBJECT && kind == LOGICAL_DECIMAL) {
        return emit_decimal(e, value);
    }
    /* A table that was decoded as this type stays in the decoder's form. */
    if (e->form == ENCODING_STANDARD && is_object &&
        (kind == LOGICAL_STRUCT || kind == LOGICAL_VALUE ||
         (kind == LOGICAL_WRAPPER && cell.len > 0)) &&
        value->type != json_origins_hash(type->name)) {
        return emit_either(e, type, value);
    }
    return emit_object(e, type, value,
                       has_short_form &&
                           (!is_object || e->form == ENCODING_PLAIN));
}

/* A search for a message by its name. */
struct emit_search {
    struct str name;
    const struct protobuf_type *exact;
    const struct protobuf_type *similar; /* its full name ends with the name */
    size_t count;                        /* of such messages */
};

static void emit_find(const struct protobuf_scope *scope,
                      struct emit_search *search)
{
    for (size_t i = 0; i < scope->count && search->exact == NULL; i++) {
        const struct protobuf_type *type = scope->messages[i];

        if (str_eq(type->name, search->name)) {
            search->exact = type;
        } else if (protobuf_schema_is_short_for(search->name, type)) {
            search->similar = type;
            search->count++;
        }
        emit_find(&type->nested, search);
    }
}

const struct protobuf_type *
protobuf_write_find(const struct protobuf_scope *file, struct str name)
{
    struct emit_search search = {.name = name};

    if (str_is_null(name)) {
        return file->count > 0 ? file->messages[0] : NULL;
    }
    emit_find(file, &search);
    return search.exact == NULL && search.count == 1 ? search.similar
                                                     : search.exact;
}

const struct protobuf_type *
protobuf_write_find_origin(const struct protobuf_scope *scope, uint64_t origin)
{
    const struct protobuf_type *found = NULL;

    for (size_t i = 0; origin != 0 && i < scope->count && found == NULL; i++) {
        const struct protobuf_type *type = scope->messages[i];

        found = json_origins_hash(type->name) == origin
                    ? type
                    : protobuf_write_find_origin(&type->nested, origin);
    }
    return found;
}

/* count: of the indexes that follow those of this message. */
static void emit_indexes(struct writer *writer,
                         const struct protobuf_type *type, int count)
{
    if (type == NULL) {
        writer_varint(writer, count);
    } else if (count == 0 && type->parent == NULL && type->index == 0) {
        writer_u8(writer, 0); /* short for the first message */
    } else {
        emit_indexes(writer, type->parent, count + 1);
        writer_varlong(writer, type->index);
    }
}

bool protobuf_write(struct encoding *e, const struct protobuf_scope *file,
                    struct str name, const struct datum *value)
{
    const struct protobuf_type *type = protobuf_write_find(file, name);
    const struct protobuf_type *first = protobuf_write_find(file, STR_NULL);

    if (first == NULL) {
        return encoding_refuse(e, "the schema has no message");
    }
    if (type == NULL || type->is_map_entry) {
        return encoding_refuse(e,
                               "the message \"%.*s\" is unknown or ambiguous; "
                               "write a full name, such as \"%.*s\"",
                               STR_ARG(name), STR_ARG(first->name));
    }
    emit_indexes(&e->writer, type, 0);
    if (emit_message(e, type, value)) {
        return true;
    }
    if (!e->is_quiet && file->count > 1) {
        const struct why reason = *e->why;

        encoding_refuse(
            e, "%s (in %.*s; the option \"message\" chooses another message)",
            reason.text, STR_ARG(type->name));
    }
    return false;
}
