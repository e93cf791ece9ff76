/* avro_core.c - finds a field of an Avro value. */
#include "plugin/format/avro_core.h"

#include "base/registry.h"
#include "base/text.h"

/* Nulls and empty records take no bytes, so a tiny value can have billions of
 * them. A value may have this many parts, plus some for each of its bytes. */
enum { AVRO_STEPS = 16384, AVRO_STEPS_PER_BYTE = 16 };

static const char avro_cut[] = "the value is cut off or has an overlong number";

/* --- reading --- */

static void avro_fail(struct avro_cursor *cursor, const char *fault)
{
    if (cursor->fault == NULL) {
        cursor->fault = fault;
    }
}

static int64_t avro_long(struct avro_cursor *cursor)
{
    uint64_t bits = 0;

    if (cursor->fault == NULL && !format_varint(&cursor->rest, &bits)) {
        avro_fail(cursor, avro_cut);
    }
    return format_zigzag(bits);
}

static struct str avro_bytes(struct avro_cursor *cursor, int64_t count)
{
    struct str bytes = STR_LIT("");

    if (count < 0) {
        avro_fail(cursor, "a length is negative");
    }
    if (cursor->fault == NULL &&
        !format_bytes(&cursor->rest, (uint64_t)count, &bytes)) {
        avro_fail(cursor, avro_cut);
    }
    return bytes;
}

/* Reads the length of bytes or of a fixed. */
static int64_t avro_length(struct avro_cursor *cursor,
                           const struct avro_type *type)
{
    if (type->kind == AVRO_FIXED) {
        return (int64_t)type->count;
    }
    return cursor->is_bare ? (int64_t)cursor->rest.len : avro_long(cursor);
}

static struct str avro_string(struct avro_cursor *cursor)
{
    struct str text = avro_bytes(cursor, avro_long(cursor));

    if (!text_is_utf8(text)) {
        avro_fail(cursor, "a string is not UTF-8");
    }
    return text;
}

static uint64_t avro_fixed(struct avro_cursor *cursor, size_t count)
{
    uint64_t bits = 0;

    if (!format_fixed(&cursor->rest, count, &bits)) {
        avro_fail(cursor, avro_cut);
    }
    return bits;
}

/* Reads the index of a symbol or branch. */
static const struct avro_member *avro_member(struct avro_cursor *cursor,
                                             const struct avro_type *type)
{
    static const struct avro_type null = {.kind = AVRO_NULL};
    static const struct avro_member none = {.name = {"", 0}, .type = &null};
    uint64_t index = (uint64_t)avro_long(cursor);

    if (index >= type->count) {
        avro_fail(cursor, type->kind == AVRO_ENUM
                              ? "an enum has an unknown symbol"
                              : "a union has an unknown branch");
    }
    return cursor->fault != NULL ? &none : &type->members[index];
}

const struct avro_type *avro_branch(struct avro_cursor *cursor,
                                    const struct avro_type *type)
{
    return type->kind == AVRO_UNION ? avro_member(cursor, type)->type : type;
}

struct format_scalar avro_scalar(struct avro_cursor *cursor,
                                 const struct avro_type *type)
{
    struct format_scalar out = {.kind = FORMAT_BYTES};
    int64_t number;

    switch (type->kind) {
    case AVRO_BOOLEAN:
        out = (struct format_scalar){.kind = FORMAT_BOOL,
                                     .bits = avro_fixed(cursor, 1)};
        if (out.bits > 1) {
            avro_fail(cursor, "a boolean is neither 0 nor 1");
        }
        return out;
    case AVRO_INT:
    case AVRO_LONG:
        number = avro_long(cursor);
        if (type->kind == AVRO_INT && number != (int32_t)number) {
            avro_fail(cursor, "an int has more than 32 bits");
        }
        return (struct format_scalar){.kind = FORMAT_INTEGER,
                                      .bits = (uint64_t)number};
    case AVRO_FLOAT:
        return format_float(avro_fixed(cursor, 4), 4);
    case AVRO_DOUBLE:
        return format_float(avro_fixed(cursor, 8), 8);
    case AVRO_STRING:
        out.bytes = avro_string(cursor);
        return out;
    case AVRO_ENUM:
        out.bytes = avro_member(cursor, type)->name;
        return out;
    case AVRO_BYTES:
    case AVRO_FIXED:
        out.bytes = avro_bytes(cursor, avro_length(cursor, type));
        if (type->logical == AVRO_DECIMAL &&
            out.bytes.len > AVRO_DECIMAL_BYTES_MAX) {
            avro_fail(cursor, "a decimal has more than 128 bytes");
        }
        return out;
    default:
        return (struct format_scalar){.kind = FORMAT_NULL};
    }
}

/* Reads the head of a block. A negative count is followed by the block's size.
 */
static void avro_begin_block(struct avro_cursor *cursor, struct avro_list *list)
{
    int64_t count;

    if (list->end != NULL && list->end != cursor->rest.ptr) {
        avro_fail(cursor, "a block does not have its stated size");
    }
    count = avro_long(cursor);
    list->left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    list->end = NULL;
    if (count < 0) {
        uint64_t bytes = (uint64_t)avro_long(cursor);

        if (bytes > cursor->rest.len) {
            avro_fail(cursor, avro_cut);
            return;
        }
        list->end = cursor->rest.ptr + bytes;
    }
}

bool avro_next(struct avro_cursor *cursor, const struct avro_type *type,
               struct avro_list *list)
{
    if (list->left == 0) {
        avro_begin_block(cursor, list);
    }
    if (list->left == 0) {
        return false;
    }
    list->left--;
    if (type->kind == AVRO_MAP) {
        list->key = avro_string(cursor);
    }
    return cursor->fault == NULL;
}

void avro_skip(struct avro_cursor *cursor, const struct avro_type *type)
{
    struct avro_list list = {0};

    if (cursor->steps == 0) {
        avro_fail(cursor, "the value has too many parts without bytes");
        return;
    }
    cursor->steps--;
    type = avro_branch(cursor, type);
    if (type->kind != AVRO_RECORD && type->item == NULL) {
        avro_scalar(cursor, type);
        return;
    }
    if (++cursor->depth > FORMAT_DEPTH_MAX) {
        avro_fail(cursor, "the value is nested more than 100 levels deep");
    }
    while (type->item != NULL && avro_next(cursor, type, &list)) {
        avro_skip(cursor, type->item);
    }
    for (size_t i = 0; i < type->count && cursor->fault == NULL; i++) {
        avro_skip(cursor, type->members[i].type);
        if (cursor->fault != NULL && str_is_null(cursor->field)) {
            cursor->field = type->members[i].name;
        }
    }
    cursor->depth--;
}

/* --- opening --- */

/* Checks that the bytes are exactly one value. The result has the fault. */
static struct avro_cursor avro_try(const struct avro_type *type,
                                   struct str bytes)
{
    struct avro_cursor cursor = {
        .rest = bytes, .steps = AVRO_STEPS + AVRO_STEPS_PER_BYTE * bytes.len};

    avro_skip(&cursor, type);
    if (cursor.rest.len > 0) {
        avro_fail(&cursor, "more bytes follow the last field");
    }
    return cursor;
}

static enum err avro_explain(const struct avro_cursor *cursor, struct str value,
                             struct why *why)
{
    size_t byte = value.len - cursor->rest.len + 1;

    if (str_is_null(cursor->field)) {
        why_set(why, ERR_INVALID, "%s at byte %zu", cursor->fault, byte);
    } else {
        why_set(why, ERR_INVALID, "%s near byte %zu, in field \"%.*s\"",
                cursor->fault, byte, STR_ARG(cursor->field));
    }
    return why_wrap(why, ERR_INVALID,
                    "not Avro of this schema (use the producer's schema)");
}

enum err avro_open(const struct avro_type *type, struct str value,
                   enum avro_prefix prefix, struct avro_cursor *out,
                   struct why *why)
{
    /* A registry's ids are never negative. */
    bool may_have =
        registry_has_prefix(value) &&
        (prefix == AVRO_PREFIX_ALWAYS ||
         (prefix == AVRO_PREFIX_DETECT && (value.ptr[1] & 0x80) == 0));
    struct str bytes = may_have ? registry_payload(value) : value;
    struct avro_cursor tried;

    if (prefix == AVRO_PREFIX_ALWAYS && !may_have) {
        return why_set(why, ERR_INVALID,
                       "the value does not begin with a registry's prefix; "
                       "send it with the registry's serializer");
    }
    tried = avro_try(type, bytes);
    if (may_have && prefix == AVRO_PREFIX_DETECT &&
        avro_try(type, value).fault == NULL) {
        if (tried.fault == NULL) {
            return why_set(why, ERR_INVALID,
                           "the value fits the Avro schema both with and "
                           "without a registry's prefix; set prefix to true or "
                           "false");
        }
        bytes = value;
    } else if (tried.fault != NULL) {
        return avro_explain(&tried, value, why);
    }
    *out = (struct avro_cursor){.rest = bytes, .steps = SIZE_MAX};
    return ERR_NONE;
}

enum err avro_open_registered(const struct avro_type *type, struct str value,
                              struct avro_cursor *out, struct why *why)
{
    struct avro_cursor tried;

    if (type->kind != AVRO_BYTES || !registry_has_prefix(value)) {
        return avro_open(type, value, AVRO_PREFIX_ALWAYS, out, why);
    }
    tried = *out = (struct avro_cursor){
        .rest = registry_payload(value), .steps = SIZE_MAX, .is_bare = true};
    avro_skip(&tried, type);
    return tried.fault == NULL ? ERR_NONE : avro_explain(&tried, value, why);
}

/* --- paths --- */

/* Returns the index of the record's field, or its count if there is none. */
static size_t avro_field(const struct avro_type *record, struct str name)
{
    size_t i = 0;

    while (i < record->count && !str_eq(record->members[i].name, name)) {
        i++;
    }
    return i;
}

/* Moves to a part of a value that is not a union. Returns its type, or NULL. */
static const struct avro_type *avro_step(struct avro_cursor *cursor,
                                         const struct avro_type *type,
                                         struct str name)
{
    struct avro_list list = {0};
    struct str found = STR_NULL;
    int64_t index;

    if (type->kind == AVRO_RECORD && avro_field(type, name) < type->count) {
        size_t field = avro_field(type, name);

        for (size_t i = 0; i < field; i++) {
            avro_skip(cursor, type->members[i].type);
        }
        return type->members[field].type;
    }
    if (type->kind == AVRO_ARRAY && format_path_index(name, &index)) {
        for (; avro_next(cursor, type, &list); index--) {
            if (index == 0) {
                return type->item;
            }
            avro_skip(cursor, type->item);
        }
    }
    while (type->kind == AVRO_MAP && avro_next(cursor, type, &list)) {
        found = str_eq(list.key, name) ? cursor->rest : found; /* the last */
        avro_skip(cursor, type->item);
    }
    cursor->rest = found;
    return str_is_null(found) ? NULL : type->item;
}

static bool avro_has_parts(const struct avro_type *type)
{
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->count; i++) {
        if (avro_has_parts(type->members[i].type)) {
            return true;
        }
    }
    return type->kind == AVRO_RECORD || type->item != NULL;
}

/* Takes the name of a part of the type off the path. type: may be NULL. */
static struct str avro_next_name(const struct avro_type *type, struct str *path)
{
    return type != NULL && type->kind == AVRO_MAP
               ? format_path_next_key(path, !avro_has_parts(type->item))
               : format_path_next(path);
}

const struct avro_type *avro_find(struct avro_cursor *cursor,
                                  const struct avro_type *type, struct str path)
{
    if (format_path_begin(&path, NULL)) {
        return NULL;
    }
    while (type != NULL && !str_is_null(path)) {
        type = avro_branch(cursor, type);
        type = avro_step(cursor, type, avro_next_name(type, &path));
    }
    return type;
}

/* A search for a path in a schema. */
struct avro_search {
    size_t steps;       /* unions of records can make it exponential */
    struct str missing; /* the furthest name that was not found */
    struct str similar; /* the name of a field that resembles it, or null */
    bool wants_scalar;  /* the path must not end at a record, array or map */
};

static void avro_note_missing(struct avro_search *search,
                              const struct avro_type *type, struct str name)
{
    enum { TYPOS_MAX = 3 };

    if (str_is_null(search->missing) || name.ptr > search->missing.ptr) {
        search->missing = name;
        search->similar = STR_NULL;
    }
    if (type->kind != AVRO_RECORD || name.ptr != search->missing.ptr) {
        return;
    }
    for (size_t i = 0; i < type->count && str_is_null(search->similar); i++) {
        if (str_distance(name, type->members[i].name, TYPOS_MAX) < TYPOS_MAX) {
            search->similar = type->members[i].name;
        }
    }
}

/* Whether a value of the type can be a scalar other than null. */
static bool avro_can_be_scalar(const struct avro_type *type)
{
    for (size_t i = 0; type->kind == AVRO_UNION && i < type->count; i++) {
        if (avro_can_be_scalar(type->members[i].type)) {
            return true;
        }
    }
    return type->kind != AVRO_UNION && type->kind != AVRO_NULL &&
           type->kind != AVRO_RECORD && type->item == NULL;
}

/* Whether the type can have the path. True also if the search takes too long.
 */
static bool avro_has_path(struct avro_search *search,
                          const struct avro_type *type, struct str path)
{
    struct str name;
    int64_t index;

    if (search->steps <= type->count) {
        return true;
    }
    search->steps -= type->count + 1;
    if (str_is_null(path)) {
        return !search->wants_scalar || avro_can_be_scalar(type);
    }
    if (type->kind == AVRO_UNION && type->count > 0) {
        for (size_t i = 0; i < type->count; i++) {
            if (avro_has_path(search, type->members[i].type, path)) {
                return true;
            }
        }
        return false;
    }
    name = avro_next_name(type, &path);
    if (type->kind == AVRO_RECORD && avro_field(type, name) < type->count) {
        return avro_has_path(search, type->members[avro_field(type, name)].type,
                             path);
    }
    if (type->kind == AVRO_MAP ||
        (type->kind == AVRO_ARRAY && format_path_index(name, &index))) {
        return avro_has_path(search, type->item, path);
    }
    avro_note_missing(search, type, name);
    return false;
}

enum err avro_check_path(const struct avro_type *type, struct str path,
                         struct why *why)
{
    struct avro_search search = {.steps = AVRO_STEPS};
    enum err err = format_path_begin(&path, why);

    if (err || avro_has_path(&search, type, path)) {
        return err;
    }
    if (!str_is_null(search.similar)) {
        return why_set(why, ERR_INVALID,
                       "the schema has no field \"%.*s\" there; did you mean "
                       "\"%.*s\"?",
                       STR_ARG(search.missing), STR_ARG(search.similar));
    }
    return why_set(why, ERR_INVALID,
                   "the schema has no field \"%.*s\" there; write names and "
                   "array indexes with dots between them",
                   STR_ARG(search.missing));
}

bool avro_is_scalar_path(const struct avro_type *type, struct str path)
{
    struct avro_search search = {.steps = AVRO_STEPS, .wants_scalar = true};
    struct why why;

    return !format_path_begin(&path, &why) &&
           avro_has_path(&search, type, path);
}
