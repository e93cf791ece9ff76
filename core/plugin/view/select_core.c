/* select_core.c - see select_core.h.
 *
 * One pass checks the value and writes the result. A member is written before
 * it is known to hold a kept field, and is cut off again if it holds none. */
#include "plugin/view/select_core.h"

#include "base/registry.h"
#include "wire/writer.h"
#include <stdlib.h>

struct select_walk {
    struct jsonscan scan;
    struct writer out;
    const struct path_node *repeated; /* why the scan failed; NULL: not this */
    bool has_legacy_fields;
    bool is_mixed; /* an array has both indexes and names */
};

static int select_order(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* Whether the path is one of the kept ones, or lies inside one of them. */
static bool select_covers(const struct select *select, struct str path)
{
    for (size_t i = 0; i < select->count; i++) {
        struct str kept = select->paths[i];

        if (kept.len <= path.len && memcmp(kept.ptr, path.ptr, kept.len) == 0 &&
            (kept.len == path.len || path.ptr[kept.len] == '.')) {
            return true;
        }
    }
    return false;
}

/* Sorts the paths, and removes those that others cover. */
static struct select select_reduce(struct str *paths, size_t count)
{
    struct select select = {.paths = paths};

    qsort(paths, count, sizeof(*paths), select_order);
    for (size_t i = 0; i < count; i++) {
        if (!select_covers(&select, paths[i])) {
            paths[select.count++] = paths[i];
        }
    }
    return select;
}

/* A walk follows one node for each member, and prefers a quoted name. So if
 * `quoted` has "a.b".x, this returns "a.b".y for the path a.b.y; or else null.
 */
static struct str select_quote_alike(struct str quoted, struct str path,
                                     struct arena *arena)
{
    const char *open = memchr(quoted.ptr, '"', quoted.len);
    size_t start = open == NULL ? 0 : (size_t)(open - quoted.ptr);
    const char *close =
        open == NULL ? NULL : memchr(open + 1, '"', quoted.len - start - 1);
    size_t end = close == NULL ? 0 : (size_t)(close - quoted.ptr) - 1;

    if (close == NULL || path.len < end ||
        memchr(open, '.', end - start + 1) == NULL ||
        memcmp(path.ptr, quoted.ptr, start) != 0 ||
        memcmp(path.ptr + start, open + 1, end - start) != 0 ||
        (path.len > end && path.ptr[end] != '.')) {
        return STR_NULL;
    }
    return arena_printf(arena, "%.*s%.*s", (int)end + 2, quoted.ptr,
                        (int)(path.len - end), path.ptr + end);
}

struct select select_compile(const struct str *paths, size_t count,
                             struct arena *arena)
{
    struct str *own = arena_array(arena, count, sizeof(*own));
    struct str *walked = arena_array(arena, 2 * count, sizeof(*walked));
    struct select select =
        select_reduce(memcpy(own, paths, count * sizeof(*own)), count);
    struct select all;

    memcpy(walked, own, select.count * sizeof(*own));
    count = select.count;
    for (size_t i = 0; i < select.count; i++) {
        struct str alike = STR_NULL;

        for (size_t q = 0; str_is_null(alike) && q < select.count; q++) {
            alike = select_quote_alike(own[q], own[i], arena);
        }
        walked[count] = alike;
        count += !str_is_null(alike);
    }
    all = select_reduce(walked, count);
    for (size_t i = 0; i < all.count; i++) {
        (void)path_add(&select.tree, walked[i], arena);
    }
    return select;
}

static void select_write(struct select_walk *walk, struct str text)
{
    writer_raw(&walk->out, text.ptr, text.len);
}

static void select_copy(struct select_walk *walk,
                        const struct jsonscan_value *value)
{
    size_t quote = value->kind == JSONSCAN_TEXT;

    select_write(walk,
                 str_sub(value->text.ptr - quote, value->text.len + 2 * quote));
}

static void select_cut(struct select_walk *walk, size_t bytes)
{
    walk->out.at = walk->out.start + bytes;
}

static bool select_visit(struct select_walk *walk,
                         const struct path_node *node);

/* Writes the kept members, each with a comma behind it. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static void select_members(struct select_walk *walk,
                           const struct path_node *node,
                           struct path_level *level)
{
    const struct path_node *child;

    while ((child = path_next(&walk->scan, node, level)) != NULL) {
        size_t before = writer_total(&walk->out);

        if (level->is_dotted && walk->has_legacy_fields) {
            (void)jsonscan_read(&walk->scan, &(struct jsonscan_value){0});
            continue;
        }
        select_copy(walk, &level->name);
        writer_u8(&walk->out, ':');
        if (select_visit(walk, child)) {
            writer_u8(&walk->out, ',');
        } else {
            select_cut(walk, before);
        }
    }
    if (level->repeated != NULL) {
        walk->repeated = level->repeated;
    }
}

/* Indexes choose items of an array. Names apply to each item. */
static const struct path_node *select_next_item(struct select_walk *walk,
                                                const struct path_node *node,
                                                struct path_level *level)
{
    if (node->has_indexes) {
        return path_next(&walk->scan, node, level);
    }
    return jsonscan_member(&walk->scan, &level->json, NULL) ? node : NULL;
}

/* Writes the kept items, each with a comma behind it. Fillers before them keep
 * their indexes. */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static void select_items(struct select_walk *walk, const struct path_node *node,
                         struct path_level *level)
{
    struct str filler = node->has_indexes ? STR_LIT("null,") : STR_LIT("{},");
    size_t kept_end = writer_total(&walk->out);
    const struct path_node *child;
    size_t written = 0;

    if (node->has_indexes && node->has_names) {
        walk->is_mixed = true;
        walk->scan.failed = true;
    }
    while ((child = select_next_item(walk, node, level)) != NULL) {
        for (; written + 1 < level->json.count; written++) {
            select_write(walk, filler);
        }
        if (select_visit(walk, child)) {
            writer_u8(&walk->out, ',');
            kept_end = writer_total(&walk->out);
            written++;
        }
    }
    select_cut(walk, kept_end);
}

/* Reads the next value. Writes its kept parts, or returns false if it has none.
 */
// NOLINTNEXTLINE(misc-no-recursion): JSONSCAN_DEPTH_MAX bounds it
static bool select_visit(struct select_walk *walk, const struct path_node *node)
{
    size_t before = writer_total(&walk->out);
    struct path_level level = {0};
    struct jsonscan_value value;

    if (node->children == NULL || !jsonscan_enter(&walk->scan, &level.json)) {
        if (!jsonscan_read(&walk->scan, &value) || node->children != NULL) {
            return false;
        }
        select_copy(walk, &value);
        return true;
    }
    writer_u8(&walk->out, level.json.is_object ? '{' : '[');
    if (level.json.is_object) {
        select_members(walk, node, &level);
    } else {
        select_items(walk, node, &level);
    }
    if (writer_total(&walk->out) == before + 1) {
        select_cut(walk, before);
        return false;
    }
    walk->out.at[-1] = level.json.is_object ? '}' : ']';
    return true;
}

static enum err select_explain(const struct select_walk *walk, struct why *why)
{
    if (walk->repeated != NULL) {
        return why_set(why, ERR_INVALID,
                       "an object of the value has the name \"%.*s\" twice",
                       STR_ARG(walk->repeated->name));
    }
    if (walk->is_mixed) {
        return why_set(why, ERR_INVALID,
                       "select has both indexes and names for one array: use "
                       "either \"items.0.sku\" or \"items.sku\"");
    }
    return why_set(why, ERR_INVALID,
                   "the value is not a JSON object or array in UTF-8, or is "
                   "nested deeper than %d levels",
                   JSONSCAN_DEPTH_MAX);
}

enum err select_apply(const struct select *select, struct str value,
                      struct arena *arena, struct str *out, struct why *why)
{
    struct select_walk walk = {.has_legacy_fields = select->has_legacy_fields};
    struct jsonscan_level top;
    struct jsonscan peek;

    if (select->count == 0 || str_is_null(value)) {
        *out = value;
        return ERR_NONE;
    }
    *out = STR_NULL;
    peek = walk.scan = path_scan(value);
    if (!jsonscan_enter(&peek, &top)) {
        return select_explain(&walk, why);
    }
    writer_init(&walk.out, arena, value.len);
    select_write(&walk,
                 str_sub(value.ptr, value.len - registry_payload(value).len));
    if (!select_visit(&walk, &select->tree)) {
        select_write(&walk, top.is_object ? STR_LIT("{}") : STR_LIT("[]"));
    }
    if (walk.scan.failed || !jsonscan_ends(&walk.scan)) {
        return select_explain(&walk, why);
    }
    *out = writer_output(&walk.out);
    return ERR_NONE;
}
