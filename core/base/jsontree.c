/* jsontree.c - reads a JSON text into a tree: jansson's, copied to an arena. */
#include "base/jsontree.h"
#include "base/base64.h"
#include "base/jsonscan.h"
#include "base/text.h"
#include <jansson.h>
#include <math.h>

/* All whole numbers up to 2^53 have a double of their own. */
#define JSONTREE_EXACT 9007199254740992.0

/* Longer rows are rarely flat, and a failed attempt wastes their size. */
enum { JSONTREE_FLAT_BYTES_MAX = 4096 };

static struct jsontree *jsontree_copy(json_t *from, struct arena *arena);

/* The elements of an array or the members of an object, in their order. */
static struct jsontree *jsontree_children(json_t *from, struct arena *arena)
{
    struct jsontree *first = NULL;
    struct jsontree **last = &first;

    for (size_t i = 0; i < json_array_size(from); i++) {
        *last = jsontree_copy(json_array_get(from, i), arena);
        last = &(*last)->next;
    }
    for (void *at = json_object_iter(from); at != NULL;
         at = json_object_iter_next(from, at)) {
        *last = jsontree_copy(json_object_iter_value(at), arena);
        (*last)->name = arena_str(arena, str_of(json_object_iter_key(at)));
        last = &(*last)->next;
    }
    return first;
}

/* The depth is bounded: jansson refuses more than 2048 levels. */
static struct jsontree *jsontree_copy(json_t *from, struct arena *arena)
{
    struct jsontree *to = ARENA_NEW(arena, struct jsontree);

    switch (json_typeof(from)) {
    case JSON_NULL:
        to->kind = JSONTREE_NULL;
        break;
    case JSON_TRUE:
    case JSON_FALSE:
        to->kind = JSONTREE_BOOL;
        to->whole = json_is_true(from) ? 1 : 0;
        break;
    case JSON_INTEGER:
        to->kind = JSONTREE_WHOLE;
        to->whole = json_integer_value(from);
        break;
    case JSON_REAL:
        to->kind = JSONTREE_REAL;
        if (fabs(json_real_value(from)) <= JSONTREE_EXACT &&
            trunc(json_real_value(from)) == json_real_value(from)) {
            to->kind = JSONTREE_WHOLE;
            to->whole = (int64_t)json_real_value(from);
        }
        break;
    case JSON_STRING:
        to->kind = JSONTREE_TEXT;
        to->text = arena_str(
            arena, str_sub(json_string_value(from), json_string_length(from)));
        break;
    case JSON_ARRAY:
        to->kind = JSONTREE_ARRAY;
        to->first = jsontree_children(from, arena);
        break;
    case JSON_OBJECT:
        to->kind = JSONTREE_OBJECT;
        to->first = jsontree_children(from, arena);
        break;
    }
    return to;
}

enum err jsontree_parse(struct str text, struct arena *arena,
                        struct jsontree **out, struct why *why)
{
    json_error_t error;
    json_t *tree = json_loadb(
        text.ptr, text.len,
        JSON_REJECT_DUPLICATES | JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);

    if (tree == NULL) {
        return why_set(why, ERR_INVALID, "%s at byte %d", error.text,
                       error.position);
    }
    *out = jsontree_copy(tree, arena);
    json_decref(tree);
    return ERR_NONE;
}

/* False: the value needs the full parser. */
static bool jsontree_take_simple(const struct jsonscan_value *value,
                                 struct arena *arena, struct jsontree *to)
{
    switch (value->kind) {
    case JSONSCAN_NULL:
        to->kind = JSONTREE_NULL;
        return true;
    case JSONSCAN_FALSE:
    case JSONSCAN_TRUE:
        to->kind = JSONTREE_BOOL;
        to->whole = value->kind == JSONSCAN_TRUE;
        return true;
    case JSONSCAN_NUMBER:
        to->kind = JSONTREE_WHOLE;
        return value->is_integer && str_to_i64(value->text, &to->whole);
    case JSONSCAN_TEXT:
        to->kind = JSONTREE_TEXT;
        to->text = arena_str(arena, value->text);
        return !value->is_escaped;
    default:
        return false;
    }
}

/* An object without escapes, fractions and nested values; NULL otherwise. */
static struct jsontree *jsontree_read_flat(struct str text, struct arena *arena)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsontree *object = ARENA_NEW(arena, struct jsontree);
    struct jsontree **last = &object->first;
    struct jsonscan_level level;
    struct jsonscan_value name;
    struct jsonscan_value value;

    if (!jsonscan_enter(&scan, &level) || !level.is_object ||
        text_utf8(text) != text.len) {
        return NULL;
    }
    object->kind = JSONTREE_OBJECT;
    while (jsonscan_member(&scan, &level, &name)) {
        *last = ARENA_NEW(arena, struct jsontree);
        if (name.is_escaped || !jsonscan_read(&scan, &value) ||
            !jsontree_take_simple(&value, arena, *last)) {
            return NULL;
        }
        (*last)->name = arena_str(arena, name.text);
        last = &(*last)->next;
    }
    return !scan.failed && jsonscan_ends(&scan) ? object : NULL;
}

enum err jsontree_parse_row(struct str text, struct arena *arena,
                            struct jsontree **out, struct why *why)
{
    *out = text.len <= JSONTREE_FLAT_BYTES_MAX ? jsontree_read_flat(text, arena)
                                               : NULL;
    return *out != NULL ? ERR_NONE : jsontree_parse(text, arena, out, why);
}

const struct jsontree *jsontree_member(const struct jsontree *object,
                                       const char *name)
{
    static const struct jsontree none = {.kind = JSONTREE_NULL};
    struct str wanted = str_of(name);

    for (const struct jsontree *at = object->first; at != NULL; at = at->next) {
        if (str_eq(at->name, wanted)) {
            return at;
        }
    }
    return &none;
}

int64_t jsontree_number(const struct jsontree *object, const char *name)
{
    const struct jsontree *member = jsontree_member(object, name);

    return member->kind == JSONTREE_WHOLE ? member->whole : -1;
}

struct str jsontree_bytes(const struct jsontree *object, const char *name,
                          struct arena *arena)
{
    struct str base64 =
        jsontree_member(object, arena_printf(arena, "%s_base64", name).ptr)
            ->text;
    struct str bytes = jsontree_member(object, name)->text;

    return str_is_null(base64) || base64_read(base64, arena, &bytes)
               ? arena_str(arena, bytes)
               : STR_NULL;
}
