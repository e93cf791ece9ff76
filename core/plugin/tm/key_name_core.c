/* key_name_core.c - see key_name_core.h. The name of an object or array is a
 * byte that UTF-8 lacks, and then each member with its length. */
#include "plugin/tm/key_name_core.h"

#include "base/array.h"
#include "base/jsonscan.h"
#include "wire/writer.h"
#include <stdlib.h>

enum {
    NAME_JSON_BYTES_MAX = 64 << 10,
    NAME_FIRST_BYTES = 64,
    NAME_ARRAY = 0xfe,
    NAME_OBJECT = 0xff,
};

static int name_compare(const void *a, const void *b)
{
    return str_cmp(((const struct key_member *)a)->field,
                   ((const struct key_member *)b)->field);
}

static struct str name_join(uint8_t kind, const struct key_member *members,
                            size_t count, struct arena *arena)
{
    struct writer out;

    writer_init(&out, arena, NAME_FIRST_BYTES);
    writer_u8(&out, kind);
    for (size_t i = 0; i < count; i++) {
        writer_bytes(&out, true, true, members[i].field);
        writer_bytes(&out, true, true, members[i].name);
    }
    return writer_output(&out);
}

static struct str name_of_scalar(const struct jsonscan_value *value,
                                 struct arena *arena)
{
    struct str text = value->text;

    if (value->kind == JSONSCAN_TEXT && value->is_escaped) {
        char *plain = arena_raw(arena, text.len);

        return str_sub(plain, jsonscan_unescape(text, plain));
    }
    if (value->kind == JSONSCAN_NUMBER && text.len > 2 &&
        memcmp(text.ptr + text.len - 2, ".0", 2) == 0) {
        text.len -= 2;
    }
    return value->kind == JSONSCAN_NULL ? STR_NULL : text;
}

static struct key_name name_of_value(const struct jsonscan_value *value,
                                     struct arena *arena)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    bool is_record = value->kind == JSONSCAN_OBJECT;
    struct key_member *members = NULL;
    struct jsonscan_value field = {0};
    struct jsonscan_value inner;
    size_t count = 0;

    if (!is_record && value->kind != JSONSCAN_ARRAY) {
        return (struct key_name){.text = name_of_scalar(value, arena)};
    }
    while (jsonscan_next(&scan, is_record ? &field : NULL, &inner)) {
        if (!is_record || inner.kind != JSONSCAN_NULL) {
            *ARRAY_PUSH_LEAN(arena, members, count) =
                (struct key_member){name_of_scalar(&field, arena),
                                    name_of_value(&inner, arena).text,
                                    inner.kind == JSONSCAN_OBJECT};
        }
    }
    if (is_record && count > 1) {
        qsort(members, count, sizeof(*members), name_compare);
    }
    return (struct key_name){.text =
                                 name_join(is_record ? NAME_OBJECT : NAME_ARRAY,
                                           members, count, arena),
                             .is_record = is_record,
                             .members = members,
                             .members_count = is_record ? count : 0};
}

struct key_name key_name_of(struct str json, struct arena *arena)
{
    struct jsonscan_value value;
    struct jsonscan scan;

    if (json.len == 0 || json.len > NAME_JSON_BYTES_MAX) {
        return (struct key_name){0};
    }
    scan = (struct jsonscan){.at = json.ptr, .end = json.ptr + json.len};
    return jsonscan_read(&scan, &value) && jsonscan_ends(&scan)
               ? name_of_value(&value, arena)
               : (struct key_name){0};
}

const struct key_member *key_name_only_member(const struct key_name *name)
{
    return name->members_count == 1 && !name->members->is_record ? name->members
                                                                 : NULL;
}

struct str key_name_value(const struct key_name *name)
{
    const struct key_member *only = key_name_only_member(name);

    if (!name->is_record) {
        return name->text;
    }
    return name->is_registered && only != NULL ? only->name : STR_NULL;
}

struct str key_name_wrap(struct str field, struct str name, struct arena *arena)
{
    return name_join(NAME_OBJECT, &(struct key_member){field, name, false}, 1,
                     arena);
}
