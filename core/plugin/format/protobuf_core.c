/* protobuf_core.c - finds a field of a Protobuf value. */
#include "plugin/format/protobuf_core.h"

#include "base/registry.h"
#include "base/text.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* --- values --- */

enum protobuf_wire protobuf_wire_of(enum protobuf_kind kind)
{
    switch (kind) {
    case PROTOBUF_DOUBLE:
    case PROTOBUF_FIXED64:
    case PROTOBUF_SFIXED64:
        return PROTOBUF_WIRE_I64;
    case PROTOBUF_FLOAT:
    case PROTOBUF_FIXED32:
    case PROTOBUF_SFIXED32:
        return PROTOBUF_WIRE_I32;
    case PROTOBUF_STRING:
    case PROTOBUF_BYTES:
    case PROTOBUF_MESSAGE:
        return PROTOBUF_WIRE_LEN;
    default:
        return PROTOBUF_WIRE_VARINT;
    }
}

static struct format_scalar protobuf_integer(int64_t number)
{
    return (struct format_scalar){.kind = FORMAT_INTEGER,
                                  .bits = (uint64_t)number};
}

static struct format_scalar protobuf_text(struct str bytes)
{
    return (struct format_scalar){.kind = FORMAT_BYTES, .bytes = bytes};
}

struct format_scalar protobuf_scalar(const struct protobuf_field *field,
                                     const struct protobuf_entry *entry)
{
    uint64_t bits = entry->bits;
    const struct protobuf_field *named;

    switch (field->kind) {
    case PROTOBUF_DOUBLE:
        return format_float(bits, 8);
    case PROTOBUF_FLOAT:
        return format_float(bits, 4);
    case PROTOBUF_INT64:
    case PROTOBUF_SFIXED64:
        return protobuf_integer((int64_t)bits);
    case PROTOBUF_UINT64:
    case PROTOBUF_FIXED64:
        return (struct format_scalar){.kind = FORMAT_UNSIGNED, .bits = bits};
    case PROTOBUF_INT32:
    case PROTOBUF_SFIXED32:
        return protobuf_integer((int32_t)bits);
    case PROTOBUF_UINT32:
    case PROTOBUF_FIXED32:
        return protobuf_integer((uint32_t)bits);
    case PROTOBUF_SINT32:
        return protobuf_integer(format_zigzag((uint32_t)bits));
    case PROTOBUF_SINT64:
        return protobuf_integer(format_zigzag(bits));
    case PROTOBUF_BOOL:
        return (struct format_scalar){.kind = FORMAT_BOOL, .bits = bits != 0};
    case PROTOBUF_ENUM:
        named = protobuf_schema_field(field->type, (uint32_t)bits);
        return named != NULL ? protobuf_text(named->name)
                             : protobuf_integer((int32_t)bits);
    default:
        return protobuf_text(entry->bytes);
    }
}

struct format_scalar protobuf_zero(const struct protobuf_field *field)
{
    return protobuf_scalar(field,
                           &(struct protobuf_entry){.bytes = STR_LIT("")});
}

/* protoc writes the default of a bytes field with C's escapes. */
static struct str protobuf_unescape(struct str text, char *room)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len;) {
        int c = (unsigned char)text.ptr[i++];
        size_t end = MIN(i + 3, text.len);

        if (c == '\\' && i < end && (text.ptr[i] & ~7) == '0') {
            for (c = 0; i < end && (text.ptr[i] & ~7) == '0'; i++) {
                c = c * 8 + text.ptr[i] - '0';
            }
        } else if (c == '\\' && i < end) {
            c = (unsigned char)text.ptr[i++];
            c = c == 'n' ? '\n' : c == 'r' ? '\r' : c == 't' ? '\t' : c;
        }
        room[count++] = (char)c;
    }
    return str_sub(room, count);
}

struct format_scalar protobuf_declared(const struct protobuf_field *field,
                                       char *room)
{
    struct format_scalar scalar = protobuf_text(field->initial);
    char text[64];

    if (field->kind == PROTOBUF_BYTES) {
        return protobuf_text(protobuf_unescape(field->initial, room));
    }
    if (field->kind != PROTOBUF_ENUM) {
        scalar.kind = protobuf_zero(field).kind;
    }
    str_copy(field->initial, text, sizeof(text));
    scalar.bits = scalar.kind == FORMAT_BOOL
                      ? (uint64_t)(strcmp(text, "true") == 0)
                      : strtoull(text, NULL, 10);
    scalar.is_single = field->kind == PROTOBUF_FLOAT;
    scalar.number = scalar.is_single ? strtof(text, NULL) : strtod(text, NULL);
    return scalar;
}

/* --- walking --- */

enum err protobuf_lacks_type(const struct protobuf_field *field,
                             struct why *why)
{
    return why_set(why, ERR_INVALID,
                   "the descriptor set lacks %.*s, the type of \"%.*s\": run "
                   "protoc with --include_imports",
                   STR_ARG(field->type_name), STR_ARG(field->name));
}

static bool protobuf_has_type(const struct protobuf_field *field)
{
    return field->type != NULL || str_is_null(field->type_name);
}

/* Ends the walk with an error. at: where the bad entry begins. */
static bool protobuf_walk_fail(struct protobuf_walk *walk, const char *fault,
                               const char *at)
{
    struct str value = walk->reader->value;
    uintptr_t offset = (uintptr_t)at - (uintptr_t)value.ptr;
    char where[sizeof(" at byte 18446744073709551615")] = "";

    if (offset <= value.len) { /* a merged message is a copy */
        snprintf(where, sizeof(where), " at byte %zu", (size_t)offset + 1);
    }
    walk->err = why_set(walk->reader->why, ERR_INVALID,
                        "not a Protobuf %.*s: %s%s; check that the producer "
                        "uses this schema",
                        STR_ARG(walk->type->name), fault, where);
    return false;
}

/* Whether the walk reports the values of this field. */
static bool protobuf_walk_wants(const struct protobuf_walk *walk,
                                const struct protobuf_field *field)
{
    return field != NULL && (walk->only == NULL || walk->only == field ||
                             (field->oneof.len > 0 &&
                              field->oneof.ptr == walk->only->oneof.ptr));
}

/* Checks the wire type of the current entry, and begins a packed field. */
static bool protobuf_walk_accept(struct protobuf_walk *walk, const char *at)
{
    const struct protobuf_field *field = walk->field;
    enum protobuf_wire wire = protobuf_wire_of(field->kind);
    struct protobuf_entry *entry = &walk->entry;
    char fault[128];

    if (entry->wire == wire || field->kind == PROTOBUF_UNDEFINED ||
        (entry->wire == PROTOBUF_WIRE_GROUP &&
         field->kind == PROTOBUF_MESSAGE)) {
        return true;
    }
    if (entry->wire == PROTOBUF_WIRE_LEN && field->is_repeated) {
        walk->packed.rest = entry->bytes;
        entry->wire = wire;
        return false;
    }
    snprintf(fault, sizeof(fault), "field \"%.*s\" has another type",
             (int)MIN(field->name.len, 80), field->name.ptr);
    return protobuf_walk_fail(walk, fault, at);
}

bool protobuf_walk_next(struct protobuf_walk *walk)
{
    while (!walk->err) {
        const char *at = walk->scan.rest.ptr;

        if (protobuf_scan_packed(&walk->packed, &walk->entry)) {
            return true;
        }
        if (walk->packed.fault != NULL) {
            return protobuf_walk_fail(walk, walk->packed.fault,
                                      walk->packed.rest.ptr);
        }
        if (!protobuf_scan_next(&walk->scan, &walk->entry)) {
            return walk->scan.fault != NULL &&
                   protobuf_walk_fail(walk, walk->scan.fault, at);
        }
        walk->field = protobuf_schema_field(walk->type, walk->entry.number);
        if (protobuf_walk_wants(walk, walk->field) &&
            protobuf_walk_accept(walk, at)) {
            return true;
        }
    }
    return false;
}

/* --- paths --- */

/* Returns the field with this name, or a member of the oneof with it. */
static const struct protobuf_field *
protobuf_named(const struct protobuf_type *type, struct str name)
{
    const struct protobuf_field *member = NULL;

    for (size_t i = 0; i < type->count; i++) {
        if (str_eq(type->fields[i].name, name)) {
            return &type->fields[i];
        }
        member =
            str_eq(type->fields[i].oneof, name) ? &type->fields[i] : member;
    }
    return member;
}

static enum err protobuf_unknown_name(const struct protobuf_type *type,
                                      struct str name, struct why *why)
{
    enum { TYPOS_MAX = 3 };

    for (size_t i = 0; i < type->count; i++) {
        if (str_distance(name, type->fields[i].name, TYPOS_MAX) < TYPOS_MAX) {
            return why_set(why, ERR_INVALID,
                           "%.*s has no field \"%.*s\"; did you mean \"%.*s\"?",
                           STR_ARG(type->name), STR_ARG(name),
                           STR_ARG(type->fields[i].name));
        }
    }
    return why_set(why, ERR_INVALID,
                   "%.*s has no field \"%.*s\"; write the names of the .proto "
                   "file with dots between them",
                   STR_ARG(type->name), STR_ARG(name));
}

static struct str protobuf_next_key(const struct protobuf_field *map,
                                    struct str *path)
{
    return format_path_next_key(path,
                                map->type->fields[1].kind != PROTOBUF_MESSAGE);
}

enum err protobuf_check_path(const struct protobuf_type *type, struct str path,
                             bool *is_scalar, struct why *why)
{
    enum err err = format_path_begin(&path, why);

    *is_scalar = false;
    while (!err && !str_is_null(path)) {
        struct str name = format_path_next(&path);
        const struct protobuf_field *field = protobuf_named(type, name);
        int64_t index;

        if (field == NULL) {
            return protobuf_unknown_name(type, name, why);
        }
        *is_scalar = !field->is_repeated || !str_is_null(path);
        if (!str_eq(field->name, name)) {
            return str_is_null(path)
                       ? ERR_NONE
                       : why_set(
                             why, ERR_INVALID,
                             "\"%.*s\" is a oneof: name its member directly",
                             STR_ARG(name));
        }
        if (protobuf_is_map(field) && !str_is_null(path)) {
            (void)protobuf_next_key(field, &path);
            field = &field->type->fields[1];
        } else if (field->is_repeated && !str_is_null(path) &&
                   !format_path_index(format_path_next(&path), &index)) {
            return why_set(why, ERR_INVALID,
                           "\"%.*s\" is repeated: write an index behind it, "
                           "such as \"%.*s.0\"",
                           STR_ARG(name), STR_ARG(name));
        }
        if (!protobuf_has_type(field)) {
            return protobuf_lacks_type(field, why);
        }
        if (field->kind != PROTOBUF_MESSAGE && !str_is_null(path)) {
            return why_set(why, ERR_INVALID,
                           "\"%.*s\" is not a message: end the path there",
                           STR_ARG(name));
        }
        *is_scalar = *is_scalar && field->kind != PROTOBUF_MESSAGE;
        type = field->type;
    }
    return err;
}

/* --- finding --- */

static struct protobuf_found protobuf_found(const struct protobuf_field *field,
                                            struct protobuf_entry entry)
{
    return (struct protobuf_found){.shape = field->kind == PROTOBUF_MESSAGE
                                                ? PROTOBUF_FOUND_MESSAGE
                                                : PROTOBUF_FOUND_SCALAR,
                                   .type = field->type,
                                   .field = field,
                                   .entry = entry};
}

/* Merges the occurrences of a message by joining them. Each must be whole, or
 * its last field would go on in the next occurrence.
 *
 * walk: before the first occurrence. bytes: the size of all occurrences. */
static enum err protobuf_merge(struct protobuf_walk walk, size_t bytes,
                               struct str *out)
{
    char *joined = arena_raw(walk.reader->scratch, bytes);

    *out = str_sub(joined, 0);
    while (protobuf_walk_next(&walk)) {
        struct str part = walk.entry.bytes;
        struct protobuf_scan scan = {.rest = part};
        struct protobuf_entry entry;

        while (protobuf_scan_next(&scan, &entry)) {
        }
        if (scan.fault != NULL) {
            protobuf_walk_fail(&walk, scan.fault, scan.rest.ptr);
        }
        memcpy(joined + out->len, part.ptr, part.len);
        out->len += part.len;
    }
    return walk.err;
}

enum err protobuf_find_field(const struct protobuf_reader *reader,
                             const struct protobuf_type *type,
                             struct str message,
                             const struct protobuf_field *field,
                             struct protobuf_found *out)
{
    struct protobuf_walk walk = {
        .reader = reader, .type = type, .only = field, .scan.rest = message};
    struct protobuf_walk first = walk;
    struct protobuf_entry last = {0};
    size_t count = 0;
    size_t bytes = 0;

    while (protobuf_walk_next(&walk)) {
        if (walk.field == field) {
            last = walk.entry;
            bytes += last.bytes.len;
            count++;
        } else { /* another member of the oneof clears the field */
            first = walk;
            bytes = count = 0;
        }
    }
    *out = protobuf_found(field, last);
    if (count == 0) {
        out->shape = PROTOBUF_FOUND_DEFAULT;
    }
    if (!walk.err && count > 1 && field->kind == PROTOBUF_MESSAGE) {
        return protobuf_merge(first, bytes, &out->entry.bytes);
    }
    if (count == 0 && field->kind == PROTOBUF_MESSAGE) {
        /* Only the value of a map has no presence. */
        out->shape = field->has_presence ? PROTOBUF_FOUND_NOTHING
                                         : PROTOBUF_FOUND_MESSAGE;
    }
    return walk.err;
}

enum err protobuf_map_key(const struct protobuf_reader *reader,
                          const struct protobuf_type *type, struct str entry,
                          char digits[PROTOBUF_KEY_BYTES], struct str *out)
{
    struct protobuf_found found;
    struct format_scalar key;

    if (protobuf_find_field(reader, type, entry, &type->fields[0], &found)) {
        return ERR_INVALID;
    }
    key = found.shape == PROTOBUF_FOUND_SCALAR
              ? protobuf_scalar(found.field, &found.entry)
              : protobuf_zero(found.field);
    if (key.kind == FORMAT_BYTES) {
        *out = key.bytes;
        return ERR_NONE;
    }
    if (key.kind == FORMAT_BOOL) {
        snprintf(digits, PROTOBUF_KEY_BYTES, "%s", key.bits ? "true" : "false");
    } else if (key.kind == FORMAT_UNSIGNED) {
        snprintf(digits, PROTOBUF_KEY_BYTES, "%" PRIu64, key.bits);
    } else {
        snprintf(digits, PROTOBUF_KEY_BYTES, "%" PRId64, (int64_t)key.bits);
    }
    *out = str_of(digits);
    return ERR_NONE;
}

/* Finds the value of the last entry with this key in the walk's map. */
static enum err protobuf_find_key(struct protobuf_walk *walk, struct str wanted,
                                  struct protobuf_found *out)
{
    const struct protobuf_type *type = walk->only->type;
    struct str last = STR_NULL;

    while (protobuf_walk_next(walk)) {
        char digits[PROTOBUF_KEY_BYTES];
        struct str key;

        if (protobuf_map_key(walk->reader, type, walk->entry.bytes, digits,
                             &key)) {
            return ERR_INVALID;
        }
        last = str_eq(key, wanted) ? walk->entry.bytes : last;
    }
    return walk->err || str_is_null(last)
               ? walk->err
               : protobuf_find_field(walk->reader, type, last, &type->fields[1],
                                     out);
}

/* Finds an item of the walk's repeated field. */
static enum err protobuf_find_item(struct protobuf_walk *walk, struct str name,
                                   struct protobuf_found *out)
{
    int64_t index = -1;

    format_path_index(name, &index);
    for (int64_t i = 0; protobuf_walk_next(walk); i++) {
        if (i == index) {
            *out = protobuf_found(walk->field, walk->entry);
        }
    }
    return walk->err;
}

/* Replaces the message `at` by its part that the front of the path names. */
static enum err protobuf_step(const struct protobuf_reader *reader,
                              struct str *path, struct protobuf_found *at)
{
    struct str name = format_path_next(path);
    const struct protobuf_field *field = protobuf_named(at->type, name);
    struct protobuf_walk walk = {.reader = reader,
                                 .type = at->type,
                                 .only = field,
                                 .scan.rest = at->entry.bytes};

    at->shape = PROTOBUF_FOUND_NOTHING;
    if (!str_eq(field->name, name)) {
        while (protobuf_walk_next(&walk)) {
            at->shape = PROTOBUF_FOUND_ONEOF;
            at->field = walk.field;
        }
        return walk.err;
    }
    if (!field->is_repeated) {
        return protobuf_find_field(reader, at->type, at->entry.bytes, field,
                                   at);
    }
    if (str_is_null(*path)) {
        at->shape = PROTOBUF_FOUND_ALL;
        at->field = field;
        return ERR_NONE;
    }
    return protobuf_is_map(field)
               ? protobuf_find_key(&walk, protobuf_next_key(field, path), at)
               : protobuf_find_item(&walk, format_path_next(path), at);
}

/* Takes one message index for the type, and one for each type around it, off
 * the input. False: they name another message. The prefix does not tell
 * whether the producer has normalized its schema, so both indexes pass. */
static bool protobuf_take_indexes(struct str *in,
                                  const struct protobuf_type *type,
                                  int64_t count)
{
    uint64_t index;

    if (type == NULL || count <= 0) {
        return type == NULL && count == 0;
    }
    return protobuf_take_indexes(in, type->parent, count - 1) &&
           format_varint(in, &index) &&
           (format_zigzag(index) == type->index ||
            format_zigzag(index) == type->normalized_index);
}

/* Takes a registry's prefix off the value. Its message indexes are a count and
 * that many numbers; the count 0 stands for the first message of the file. */
static bool protobuf_take_prefix(struct str *value,
                                 const struct protobuf_type *type)
{
    uint64_t count;

    if (!registry_has_prefix(*value)) {
        return true;
    }
    *value = registry_payload(*value);
    if (!format_varint(value, &count)) {
        return false;
    }
    return count == 0
               ? type->parent == NULL && type->index == 0
               : protobuf_take_indexes(value, type, format_zigzag(count));
}

enum err protobuf_find(const struct protobuf_reader *reader,
                       const struct protobuf_type *type, struct str path,
                       struct protobuf_found *out)
{
    enum err err = format_path_begin(&path, reader->why);

    *out = (struct protobuf_found){.shape = PROTOBUF_FOUND_MESSAGE,
                                   .type = type,
                                   .entry.bytes = reader->value};
    if (!protobuf_take_prefix(&out->entry.bytes, type)) {
        return why_set(reader->why, ERR_INVALID,
                       "not a Protobuf %.*s: the registry's prefix names "
                       "another message at byte 6; use the producer's message "
                       "and .proto file",
                       STR_ARG(type->name));
    }
    while (!err && !str_is_null(path) && out->shape == PROTOBUF_FOUND_MESSAGE) {
        err = protobuf_step(reader, &path, out);
    }
    return err;
}

/* --- whole values --- */

/* Takes message indexes off the input. Returns their message, or NULL. */
static const struct protobuf_type *
protobuf_take_message(struct str *in, const struct protobuf_scope *scope)
{
    const struct protobuf_type *type = NULL;
    uint64_t index = 0;
    uint64_t count;

    if (!format_varint(in, &count)) {
        return NULL;
    }
    for (int64_t left = count == 0 ? 1 : format_zigzag(count); left > 0;
         left--) {
        if ((count > 0 && !format_varint(in, &index)) ||
            (uint64_t)format_zigzag(index) >= scope->count) {
            return NULL;
        }
        type = scope->messages[format_zigzag(index)];
        scope = &type->nested;
    }
    return type;
}

static enum err protobuf_check(const struct protobuf_reader *reader,
                               const struct protobuf_type *type,
                               struct str message, int depth)
{
    struct protobuf_walk walk = {
        .reader = reader, .type = type, .scan.rest = message};

    if (depth > FORMAT_DEPTH_MAX) {
        protobuf_walk_fail(&walk, "messages are nested too deeply",
                           message.ptr);
    }
    while (protobuf_walk_next(&walk)) {
        struct str bytes = walk.entry.bytes;

        if (walk.field->kind == PROTOBUF_MESSAGE) {
            walk.err =
                protobuf_check(reader, walk.field->type, bytes, depth + 1);
        } else if (walk.field->kind == PROTOBUF_STRING &&
                   !text_is_utf8(bytes)) {
            protobuf_walk_fail(&walk, "a string is not UTF-8", bytes.ptr);
        }
    }
    return walk.err;
}

struct str protobuf_find_indexes(struct str bytes)
{
    struct str rest = bytes;
    uint64_t count = 0;
    uint64_t index;
    bool is_whole = format_varint(&rest, &count) && format_zigzag(count) >= 0;

    for (int64_t left = format_zigzag(count); is_whole && left > 0; left--) {
        is_whole = format_varint(&rest, &index);
    }
    return is_whole ? str_sub(bytes.ptr, bytes.len - rest.len) : STR_NULL;
}

struct protobuf_found protobuf_find_message(struct str value,
                                            const struct protobuf_scope *file)
{
    enum { TAG_MIN = 8 };
    struct str payload = registry_payload(value);
    struct protobuf_found out = {.shape = PROTOBUF_FOUND_MESSAGE,
                                 .entry.bytes = payload};

    out.type = protobuf_take_message(&out.entry.bytes, file);
    /* kafkajs writes no indexes, and means the first message. */
    if (out.type == NULL && file->count > 0 &&
        (payload.len == 0 || (uint8_t)payload.ptr[0] >= TAG_MIN)) {
        out.type = file->messages[0];
        out.entry.bytes = payload;
    }
    return out;
}

enum err protobuf_open(const struct protobuf_reader *reader,
                       const struct protobuf_scope *file,
                       struct protobuf_found *out)
{
    *out = protobuf_find_message(reader->value, file);
    if (out->type != NULL && out->type->is_map_entry) {
        return why_set(reader->why, ERR_INVALID,
                       "the indexes at byte 6 name a map of the Protobuf "
                       "schema; declare the record's type at the top level");
    }
    if (out->type == NULL) {
        return why_set(reader->why, ERR_INVALID,
                       "the indexes at byte 6 name no message of the Protobuf "
                       "schema; check that the producer uses this schema");
    }
    return protobuf_check(reader, out->type, out->entry.bytes, 0);
}
