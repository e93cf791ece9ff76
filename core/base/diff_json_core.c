/* diff_json_core.c - see diff_json_core.h. */
#include "base/diff_json_core.h"

#include <stdlib.h>

/* Each level reads its text again, so deeper values are compared as a whole. */
enum { DIFF_DEPTH_MAX = 24, DIFF_NAME_BYTES_MAX = 200 };

struct diff_member {
    struct str name; /* as it is written; null in an array */
    struct jsonscan_value value;
};

struct diff_members {
    struct diff_member *items;
    size_t count;
};

/* The two objects or arrays at one path. */
struct diff_level {
    struct diff *diff;
    struct str path;
    int depth;
    struct diff_members from;
    struct diff_members to;
    struct arena scratch;
};

static void diff_values(struct diff *diff, struct str path,
                        const struct jsonscan_value *from,
                        const struct jsonscan_value *to, int depth);

/* The value as JSON, without the blanks outside of its strings. */
static struct str diff_compact(const struct jsonscan_value *value,
                               struct arena *arena)
{
    bool is_quoted = false;
    size_t len = 0;
    char *out;

    if (value == NULL) {
        return STR_NULL;
    }
    if (value->kind == JSONSCAN_TEXT) {
        return arena_printf(arena, "\"%.*s\"", STR_ARG(value->text));
    }
    out = arena_raw(arena, value->text.len);
    for (size_t i = 0; i < value->text.len; i++) {
        char c = value->text.ptr[i];

        if (is_quoted || (unsigned char)c > ' ') {
            out[len++] = c;
        }
        if (c == '\\') {
            out[len++] = value->text.ptr[++i];
        }
        is_quoted ^= c == '"';
    }
    return str_sub(out, len);
}

static struct diff_members diff_list_members(const struct jsonscan_value *of,
                                             struct arena *arena)
{
    const struct jsonscan start = {.at = of->text.ptr,
                                   .end = of->text.ptr + of->text.len};
    struct jsonscan_value name = {0};
    struct jsonscan_value *key = of->kind == JSONSCAN_OBJECT ? &name : NULL;
    struct jsonscan_value value;
    struct jsonscan scan = start;
    struct diff_members out = {0};
    size_t count = 0;

    while (jsonscan_next(&scan, key, &value)) {
        count++;
    }
    out.items = arena_array(arena, count, sizeof(*out.items));
    for (scan = start; jsonscan_next(&scan, key, &value);) {
        out.items[out.count++] = (struct diff_member){name.text, value};
    }
    return out;
}

static int diff_order(const void *a, const void *b)
{
    return str_cmp(((const struct diff_member *)a)->name,
                   ((const struct diff_member *)b)->name);
}

/* Compares one member or item. from, to: one of them may be NULL. */
static void diff_descend(const struct diff_level *level,
                         const struct diff_member *from,
                         const struct diff_member *to, size_t index)
{
    struct str name = from != NULL ? from->name
                      : to != NULL ? to->name
                                   : STR_NULL;
    struct arena arena = {0};
    struct str path =
        str_is_null(name)
            ? arena_printf(&arena, "%.*s[%zu]", STR_ARG(level->path), index + 1)
            : arena_printf(&arena, "%.*s.%.*s", STR_ARG(level->path),
                           (int)MIN(name.len, (size_t)DIFF_NAME_BYTES_MAX),
                           name.ptr);

    diff_values(level->diff, path, from == NULL ? NULL : &from->value,
                to == NULL ? NULL : &to->value, level->depth + 1);
    arena_reset(&arena);
}

static void diff_objects(const struct diff_level *level)
{
    struct diff_members from = level->from;
    struct diff_members to = level->to;
    size_t i = 0;
    size_t j = 0;

    qsort(from.items, from.count, sizeof(*from.items), diff_order);
    qsort(to.items, to.count, sizeof(*to.items), diff_order);
    while (i < from.count || j < to.count) {
        int order = i == from.count ? 1
                    : j == to.count ? -1
                                    : diff_order(&from.items[i], &to.items[j]);

        diff_descend(level, order <= 0 ? &from.items[i] : NULL,
                     order >= 0 ? &to.items[j] : NULL, 0);
        i += order <= 0;
        j += order >= 0;
    }
}

static struct diff_items diff_item_texts(struct diff_members members,
                                         struct arena *arena)
{
    struct str *texts = arena_array(arena, members.count, sizeof(*texts));

    for (size_t i = 0; i < members.count; i++) {
        texts[i] = diff_compact(&members.items[i].value, arena);
    }
    return (struct diff_items){texts, members.count};
}

static void diff_add_item(void *arg, bool is_added, size_t index)
{
    const struct diff_level *level = arg;

    diff_descend(level, is_added ? NULL : &level->from.items[index],
                 is_added ? &level->to.items[index] : NULL, index);
}

/* An inserted item must not show all later ones as changed. */
static void diff_arrays(struct diff_level *level)
{
    if (level->from.count != level->to.count) {
        diff_sequences(diff_item_texts(level->from, &level->scratch),
                       diff_item_texts(level->to, &level->scratch),
                       diff_add_item, level);
        return;
    }
    for (size_t i = 0; i < level->to.count; i++) {
        diff_descend(level, &level->from.items[i], &level->to.items[i], i);
    }
}

/* The text of the value's member "name"; null: it has none. */
static struct str diff_item_name(const struct jsonscan_value *of)
{
    struct jsonscan scan = {.at = of->text.ptr,
                            .end = of->text.ptr + of->text.len};
    struct jsonscan_value key;
    struct jsonscan_value value;

    while (of->kind == JSONSCAN_OBJECT && jsonscan_next(&scan, &key, &value)) {
        if (str_eq(key.text, STR_LIT("name")) && value.kind == JSONSCAN_TEXT) {
            return value.text;
        }
    }
    return STR_NULL;
}

/* Gives the items their names. Returns whether all have one. */
static bool diff_name_items(struct diff_members members)
{
    bool has_all = true;

    for (size_t i = 0; i < members.count; i++) {
        members.items[i].name = diff_item_name(&members.items[i].value);
        has_all &= !str_is_null(members.items[i].name);
    }
    return has_all;
}

static void diff_containers(struct diff *diff, struct str path,
                            const struct jsonscan_value *from,
                            const struct jsonscan_value *to, int depth)
{
    struct diff_level level = {.diff = diff, .path = path, .depth = depth};

    level.from = diff_list_members(from, &level.scratch);
    level.to = diff_list_members(to, &level.scratch);
    if (from->kind == JSONSCAN_OBJECT ||
        (diff->pairs_by_name && diff_name_items(level.from) &&
         diff_name_items(level.to))) {
        diff_objects(&level);
    } else {
        diff_arrays(&level);
    }
    arena_reset(&level.scratch);
}

static bool diff_is_container(const struct jsonscan_value *value)
{
    return value->kind == JSONSCAN_OBJECT || value->kind == JSONSCAN_ARRAY;
}

/* The characters of a string; null for other values. */
static struct str diff_unescape(const struct jsonscan_value *value,
                                struct arena *arena)
{
    char *out;

    if (value->kind != JSONSCAN_TEXT) {
        return STR_NULL;
    }
    out = arena_raw(arena, value->text.len);
    return str_sub(out, jsonscan_unescape(value->text, out));
}

/* The object or array that the text holds, else the value itself. */
static struct jsonscan_value diff_unwrap(const struct jsonscan_value *value,
                                         struct str text)
{
    struct jsonscan_value inner;
    struct jsonscan scan;

    if (text.len == 0) {
        return *value;
    }
    scan = (struct jsonscan){.at = text.ptr, .end = text.ptr + text.len};
    return jsonscan_read(&scan, &inner) && jsonscan_ends(&scan) &&
                   diff_is_container(&inner)
               ? inner
               : *value;
}

/* False: the values have no parts that could be compared. */
static bool diff_parts(struct diff *diff, struct str path,
                       const struct jsonscan_value *from,
                       const struct jsonscan_value *to, int depth)
{
    struct str from_text =
        diff->is_exact ? STR_NULL : diff_unescape(from, diff->arena);
    struct str to_text =
        diff->is_exact ? STR_NULL : diff_unescape(to, diff->arena);
    struct jsonscan_value a = diff_unwrap(from, from_text);
    struct jsonscan_value b = diff_unwrap(to, to_text);

    if (a.kind == b.kind && diff_is_container(&a)) {
        diff_containers(diff, path, &a, &b, depth);
        return true;
    }
    if (str_is_null(from_text) || str_is_null(to_text) ||
        (memchr(from_text.ptr, '\n', from_text.len) == NULL &&
         memchr(to_text.ptr, '\n', to_text.len) == NULL)) {
        return false;
    }
    diff_lines(diff, path, from_text, to_text);
    return true;
}

static void diff_values(struct diff *diff, struct str path,
                        const struct jsonscan_value *from,
                        const struct jsonscan_value *to, int depth)
{
    if (from != NULL && to != NULL &&
        ((from->kind == to->kind && str_eq(from->text, to->text)) ||
         (depth < DIFF_DEPTH_MAX && diff_parts(diff, path, from, to, depth)))) {
        return;
    }
    diff_add(diff, (struct diff_change){.path = path,
                                        .from = diff_compact(from, diff->arena),
                                        .to = diff_compact(to, diff->arena)});
}

void diff_json(struct diff *diff, struct str path,
               const struct jsonscan_value *from,
               const struct jsonscan_value *to)
{
    diff_values(diff, path, from, to, 0);
}

bool diff_json_is_same(const struct jsonscan_value *from,
                       const struct jsonscan_value *to)
{
    struct arena arena = {0};
    struct diff diff = {.arena = &arena, .is_exact = true};
    struct jsonscan_value a = diff_unwrap(from, diff_unescape(from, &arena));
    struct jsonscan_value b = diff_unwrap(to, diff_unescape(to, &arena));

    diff_values(&diff, STR_LIT(""), &a, &b, 0);
    arena_reset(&arena);
    return diff.omitted == 0;
}
