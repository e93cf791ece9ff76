/* protobuf_mask_core.c - see protobuf_mask_core.h.
 *
 * A Struct has two spellings: Google's JSON has "meta.email" where ours has
 * "meta.fields.email". The first pass takes the names of the schema. If a path
 * leads into such a wrapper, a second pass takes Google's spelling. */
#include "plugin/format/protobuf_mask_core.h"

#include "base/must.h"
#include "plugin/format/protobuf_standard_core.h"

struct hide_pass {
    struct mask *mask;
    bool unwraps;     /* the fields of wrappers take no name of a path */
    bool has_wrapper; /* on a path */
};

/* The oneofs and inner messages that the output of a message has so far. All
 * occurrences of a merged message share it. */
struct hide_seen {
    const void *key; /* the name of a oneof, or a field */
    struct hide_seen *first;
    struct hide_seen *next;
};

/* An occurrence of a field. */
struct hide_item {
    const struct protobuf_field *field;
    struct protobuf_entry entry;
    struct str whole; /* with its tag */
    struct mask_place place;
};

bool protobuf_mask_is_wrapper(const struct protobuf_type *type)
{
    const struct logical_type *logical = protobuf_logical(type);

    return logical->text_number != 0 || logical->kind == LOGICAL_PACKED ||
           logical->kind >= LOGICAL_STRUCT;
}

/* The field itself, or that of its wrapper, if it takes the rule's text. */
static const struct protobuf_field *
hide_find_text(const struct protobuf_field *field, const struct mask_rule *rule)
{
    uint8_t number = protobuf_logical(field->type)->text_number;

    if (number != 0 && !field->is_repeated) {
        field = protobuf_schema_field(field->type, number);
    }
    return field != NULL && !field->is_repeated && !str_is_null(rule->text) &&
                   (field->kind == PROTOBUF_STRING ||
                    field->kind == PROTOBUF_BYTES)
               ? field
               : NULL;
}

static void hide_write_tag(struct mask *mask, uint32_t number,
                           enum protobuf_wire wire)
{
    writer_uvarlong(&mask->out, (uint64_t)number << 3 | wire);
}

static void hide_write_text(struct mask *mask, uint32_t number, struct str text)
{
    hide_write_tag(mask, number, PROTOBUF_WIRE_LEN);
    writer_uvarlong(&mask->out, text.len);
    writer_raw(&mask->out, text.ptr, text.len);
}

/* Begins a field that is a message. Returns the position for hide_close(). */
static size_t hide_open(struct mask *mask, const struct protobuf_field *field)
{
    hide_write_tag(mask, field->number,
                   field->is_group ? PROTOBUF_WIRE_GROUP : PROTOBUF_WIRE_LEN);
    return writer_total(&mask->out);
}

static void hide_close(struct mask *mask, const struct protobuf_field *field,
                       size_t begin)
{
    if (field->is_group) {
        hide_write_tag(mask, field->number, PROTOBUF_WIRE_GROUP_END);
    } else {
        mask_patch(mask, begin, 0, writer_total(&mask->out) - begin);
    }
}

/* The default of an enum, which need not be 0 in proto2. NULL for other fields.
 */
static const struct protobuf_field *
hide_first_symbol(const struct protobuf_field *field)
{
    for (size_t i = 0; field->kind == PROTOBUF_ENUM && i < field->type->count;
         i++) {
        if (field->type->fields[i].position == 0) {
            return &field->type->fields[i];
        }
    }
    return NULL;
}

/* Java's readers refuse a Decimal without digits. */
static bool hide_is_digits(const struct protobuf_type *type,
                           const struct protobuf_field *field)
{
    return field->kind == PROTOBUF_BYTES && protobuf_is_decimal(type);
}

static void hide_write_zero(struct mask *mask,
                            const struct protobuf_field *field, int depth)
{
    const struct protobuf_field *symbol = hide_first_symbol(field);
    enum protobuf_wire wire = protobuf_wire_of(field->kind);
    size_t begin;

    if (depth > FORMAT_DEPTH_MAX || field->kind == PROTOBUF_UNDEFINED) {
        mask_fail(mask, MASK_NO_ZERO);
        return;
    }
    if (field->kind != PROTOBUF_MESSAGE) {
        hide_write_tag(mask, field->number, wire);
        if (wire == PROTOBUF_WIRE_I64) {
            writer_i64(&mask->out, 0);
        } else if (wire == PROTOBUF_WIRE_I32) {
            writer_i32(&mask->out, 0);
        } else {
            writer_uvarlong(&mask->out,
                            symbol ? (uint64_t)(int32_t)symbol->number : 0);
        }
        return;
    }
    begin = hide_open(mask, field);
    for (size_t i = 0; i < field->type->count && mask_has_room(mask, 0); i++) {
        const struct protobuf_field *inner = &field->type->fields[i];

        mask->steps++;
        if (hide_is_digits(field->type, inner)) {
            hide_write_text(mask, inner->number, STR_LIT("\0"));
        } else if (inner->is_required) {
            hide_write_zero(mask, inner, depth + 1);
        }
    }
    hide_close(mask, field, begin);
}

/* Replaces an occurrence of a hidden field of the type. overrides: the output
 * has a member of its oneof, which a removal would bring back. */
static void hide_write_field(struct mask *mask,
                             const struct protobuf_type *type,
                             const struct hide_item *item, bool overrides)
{
    const struct protobuf_field *field = item->field;
    const struct protobuf_field *text = hide_find_text(field, item->place.rule);

    mask->is_changed = true;
    if (hide_is_digits(type, field)) {
        hide_write_text(mask, field->number, STR_LIT("\0"));
    } else if (text == field) {
        hide_write_text(mask, field->number, item->place.rule->text);
    } else if (text != NULL) {
        size_t begin = hide_open(mask, field);

        hide_write_text(mask, text->number, item->place.rule->text);
        hide_close(mask, field, begin);
    } else if (field->is_required || overrides) {
        hide_write_zero(mask, field, 0);
    }
}

/* An optional field of proto3 is alone in the oneof _NAME. */
static bool hide_shares_oneof(const struct protobuf_field *field)
{
    struct str name = field->oneof;

    return name.len > 0 &&
           !(name.ptr[0] == '_' &&
             str_eq(str_sub(name.ptr + 1, name.len - 1), field->name));
}

static struct hide_seen *hide_find_seen(const struct hide_seen *message,
                                        const void *key)
{
    struct hide_seen *at = message->first;

    while (at != NULL && at->key != key) {
        at = at->next;
    }
    return at;
}

static struct hide_seen *
hide_add_seen(struct mask *mask, struct hide_seen *message, const void *key)
{
    struct hide_seen *at = hide_find_seen(message, key);

    if (at == NULL) {
        at = ARENA_NEW(mask->out.arena, struct hide_seen);
        *at = (struct hide_seen){.key = key, .next = message->first};
        message->first = at;
    }
    return at;
}

static void hide_write_message(struct hide_pass *pass,
                               const struct protobuf_type *type,
                               struct str bytes, struct mask_place place,
                               struct hide_seen *seen);

/* Moves the place of a map's entry to its key. False: the entry is removed. */
static bool hide_enter_map(const struct mask *mask, struct hide_item *item)
{
    static const struct protobuf_reader checked;
    const struct protobuf_type *type = item->field->type;
    char digits[PROTOBUF_KEY_BYTES];
    struct str key;

    must(!protobuf_map_key(&checked, type, item->entry.bytes, digits, &key));
    item->place = mask_step(mask, item->place, key);
    return item->place.rule == NULL ||
           hide_find_text(&type->fields[1], item->place.rule) != NULL;
}

/* Writes an occurrence of a message, a group or a map's entry. */
static void hide_write_nested(struct hide_pass *pass, struct hide_item *item,
                              struct hide_seen *outer)
{
    const struct protobuf_field *field = item->field;
    bool is_on_path = item->place.count > 0;
    struct str content = item->entry.bytes;
    struct mask *mask = pass->mask;
    struct str rest = item->whole;
    struct hide_seen fresh = {0};
    uint64_t tag;
    size_t begin;

    if (is_on_path && protobuf_is_map(field) && !hide_enter_map(mask, item)) {
        mask->is_changed = true;
        return;
    }
    mask_copy(mask, rest.ptr, content.ptr);
    begin = writer_total(&mask->out);
    hide_write_message(pass, field->type, content, item->place,
                       is_on_path && !field->is_repeated
                           ? hide_add_seen(mask, outer, field)
                           : &fresh);
    if (item->entry.wire == PROTOBUF_WIRE_GROUP) {
        mask_copy(mask, content.ptr + content.len, rest.ptr + rest.len);
    } else if (writer_total(&mask->out) - begin != content.len) {
        size_t width;

        must(format_varint(&rest, &tag));
        width = rest.len - content.len;
        mask_patch(mask, begin - width, width,
                   writer_total(&mask->out) - begin);
    }
}

static void hide_write_item(struct hide_pass *pass,
                            const struct protobuf_type *type,
                            struct hide_item *item, struct hide_seen *seen)
{
    enum protobuf_kind kind = item->field->kind;
    struct mask *mask = pass->mask;

    if (item->place.rule != NULL) {
        hide_write_field(mask, type, item,
                         hide_find_seen(seen, item->field->oneof.ptr) != NULL);
    } else if (kind == PROTOBUF_MESSAGE) {
        hide_write_nested(pass, item, seen);
    } else {
        if (item->place.count > 0 &&
            (kind == PROTOBUF_STRING || kind == PROTOBUF_BYTES ||
             kind == PROTOBUF_UNDEFINED)) {
            mask_check_scalar(mask, item->entry.bytes, kind == PROTOBUF_STRING);
        }
        writer_raw(&mask->out, item->whole.ptr, item->whole.len);
    }
}

/* place: for a map's entry, that of its value. */
static void hide_write_message(struct hide_pass *pass,
                               const struct protobuf_type *type,
                               struct str bytes, struct mask_place place,
                               struct hide_seen *seen)
{
    bool is_wrapper = place.count > 0 && protobuf_mask_is_wrapper(type);
    struct protobuf_scan scan = {.rest = bytes};
    struct mask *mask = pass->mask;
    struct hide_item item;

    pass->has_wrapper |= is_wrapper;
    for (; mask_has_room(mask, 0) && protobuf_scan_next(&scan, &item.entry);
         bytes = scan.rest) {
        size_t begin = writer_total(&mask->out);

        item.whole = str_sub(bytes.ptr, bytes.len - scan.rest.len);
        item.field = protobuf_schema_field(type, item.entry.number);
        if (item.field == NULL) {
            mask->is_changed = true;
            continue;
        }
        if (type->is_map_entry) {
            item.place =
                item.field == type->fields ? (struct mask_place){0} : place;
        } else {
            item.place = mask_step(mask, place, item.field->name);
        }
        if (is_wrapper && pass->unwraps && item.place.rule == NULL) {
            item.place = place;
        }
        hide_write_item(pass, type, &item, seen);
        if (place.count > 0 && hide_shares_oneof(item.field) &&
            writer_total(&mask->out) > begin) {
            hide_add_seen(mask, seen, item.field->oneof.ptr);
        }
    }
}

void protobuf_mask_write(struct mask *mask,
                         const struct protobuf_found *message,
                         struct mask_place place)
{
    struct hide_pass pass = {.mask = mask};
    size_t begin = writer_total(&mask->out);
    struct str first;

    hide_write_message(&pass, message->type, message->entry.bytes, place,
                       &(struct hide_seen){0});
    if (!pass.has_wrapper) {
        return;
    }
    first =
        arena_str(mask->out.arena, str_sub(mask->out.start + begin,
                                           writer_total(&mask->out) - begin));
    mask->out.at = mask->out.start + begin;
    pass.unwraps = true;
    hide_write_message(&pass, message->type, first, place,
                       &(struct hide_seen){0});
}

struct str protobuf_mask_name_zero(const struct protobuf_field *field,
                                   const struct mask_rule *rule)
{
    const struct protobuf_field *symbol = hide_first_symbol(field);

    if (field->is_repeated) {
        return STR_LIT("empty");
    }
    if (hide_find_text(field, rule) != NULL ||
        (field->has_presence && !field->is_required)) {
        return STR_NULL;
    }
    if (symbol != NULL) {
        return symbol->name;
    }
    return str_of(field->kind == PROTOBUF_BOOL      ? "false"
                  : field->kind == PROTOBUF_MESSAGE ? "a message of zeros"
                  : protobuf_wire_of(field->kind) == PROTOBUF_WIRE_LEN ? "empty"
                                                                       : "0");
}
