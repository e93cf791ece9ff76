/* path_core.c - see path_core.h. */
#include "plugin/view/path_core.h"

#include "base/jsonpath.h"
#include "base/must.h"
#include "base/registry.h"
#include "base/text.h"

/* Removes the first name and its dot. *rest becomes null after the last name.
 */
static struct str path_take_name(struct str *rest)
{
    struct str all = *rest;
    const char *dot = memchr(all.ptr, '.', all.len);
    size_t bytes = dot == NULL ? all.len : (size_t)(dot - all.ptr);

    *rest = dot == NULL ? STR_NULL : str_sub(dot + 1, all.len - bytes - 1);
    return str_sub(all.ptr, bytes);
}

static bool path_has_dot(struct str name)
{
    return name.len > 0 && memchr(name.ptr, '.', name.len) != NULL;
}

/* The same, but a name with dots may be in double quotes. */
static struct str path_take_step(struct str *rest)
{
    struct str behind = *rest;
    struct jsonpath_step step = jsonpath_take(&behind);

    if (rest->ptr[0] != '"' || !path_has_dot(step.name)) {
        return path_take_name(rest);
    }
    *rest = behind.len == 0 ? STR_NULL : behind;
    return step.name;
}

enum err path_check(struct str path, struct why *why)
{
    if (path.len > PATH_BYTES_MAX) {
        return why_set(why, ERR_INVALID, "a path can have %d bytes, not %zu",
                       PATH_BYTES_MAX, path.len);
    }
    if (!text_is_utf8(path)) {
        return why_set(why, ERR_INVALID, "a path must be UTF-8");
    }
    for (struct str rest = path; !str_is_null(rest);) {
        struct str name = path_take_name(&rest);

        if (name.len == 0 || memchr(name.ptr, '[', name.len) != NULL ||
            str_eq(name, STR_LIT("*")) ||
            (name.ptr == path.ptr && str_eq(name, STR_LIT("$")))) {
            return why_set(why, ERR_INVALID,
                           "a path is names and array indexes with one dot "
                           "between them, without \"$\", \"*\" or brackets: "
                           "write it like \"items.0.sku\"");
        }
    }
    return ERR_NONE;
}

static int64_t path_index_of(struct str name)
{
    int64_t index;

    return (name.len == 1 || name.ptr[0] > '0') && str_to_i64(name, &index)
               ? index
               : -1;
}

static struct path_node *path_find_name(const struct path_node *node,
                                        struct str name)
{
    struct path_node *child = node->children;

    while (child != NULL && !str_eq(child->name, name)) {
        child = child->next;
    }
    return child;
}

static struct path_node *path_add_child(struct path_node *node, struct str name,
                                        struct arena *arena)
{
    struct path_node *child = ARENA_NEW(arena, struct path_node);

    child->name = name;
    child->has_dot = path_has_dot(name);
    child->index = path_index_of(name);
    child->next = node->children;
    child->place = child->next == NULL ? 0 : child->next->place + 1;
    must(child->place < PATH_COUNT_MAX);
    node->children = child;
    node->has_names |= child->index < 0;
    node->has_indexes |= child->index >= 0;
    return child;
}

struct path_node *path_add(struct path_node *root, struct str path,
                           struct arena *arena)
{
    struct path_node *node = root;

    while (!str_is_null(path)) {
        struct str name = path_take_step(&path);
        struct path_node *child = path_find_name(node, name);

        node = child != NULL ? child : path_add_child(node, name, arena);
    }
    return node;
}

struct jsonscan path_scan(struct str value)
{
    struct str json = text_without_mark(registry_payload(value));

    return (struct jsonscan){.at = json.ptr,
                             .end = json.ptr + json.len,
                             .failed = !text_is_utf8(json)};
}

/* The node that a name with dots leads to, over several levels; NULL: none. */
static const struct path_node *path_find_dotted(const struct path_node *node,
                                                struct str name)
{
    while (node != NULL && !str_is_null(name)) {
        node = path_find_name(node, path_take_name(&name));
    }
    return node;
}

/* It runs for each member of a value, and most are on no path. */
__attribute__((always_inline)) static inline const struct path_node *
path_find_member(const struct path_node *node, struct path_level *level,
                 struct str name)
{
    bool may_span = false;

    for (const struct path_node *child = node->children; child != NULL;
         child = child->next) {
        size_t bytes = child->name.len;

        if (name.len == bytes &&
            memcmp(name.ptr, child->name.ptr, bytes) == 0) {
            level->is_dotted = child->has_dot;
            return child;
        }
        may_span |= name.len > bytes && name.ptr[bytes] == '.';
    }
    if (!may_span) {
        return NULL;
    }
    level->is_dotted = true;
    return path_find_dotted(node, name);
}

/* A name that does not fit is cut to a length that no path has. */
static const struct path_node *path_find_escaped(const struct path_node *node,
                                                 struct path_level *level)
{
    char room[PATH_BYTES_MAX + JSONSCAN_CHARACTER_BYTES];
    struct str escaped = level->name.text;
    size_t bytes = jsonscan_unescape_start(&escaped, room, sizeof(room));

    return path_find_member(node, level, str_sub(room, bytes));
}

/* The node for the current member; NULL: none. */
static const struct path_node *path_find(const struct path_node *node,
                                         struct path_level *level)
{
    const struct path_node *child = node->children;

    if (level->json.is_object) {
        return level->name.is_escaped
                   ? path_find_escaped(node, level)
                   : path_find_member(node, level, level->name.text);
    }
    while (child != NULL && child->index != (int64_t)level->json.count - 1) {
        child = child->next;
    }
    return child;
}

const struct path_node *path_next(struct jsonscan *scan,
                                  const struct path_node *node,
                                  struct path_level *level)
{
    while (jsonscan_member(scan, &level->json, &level->name)) {
        const struct path_node *child = path_find(node, level);
        struct jsonscan_value other;

        if (child == NULL) {
            (void)jsonscan_read(scan, &other);
        } else if (level->is_dotted) {
            return child;
        } else if ((level->seen[child->place / 64] >> child->place % 64) & 1) {
            level->repeated = child;
            scan->failed = true;
        } else {
            level->seen[child->place / 64] |= UINT64_C(1) << child->place % 64;
            return child;
        }
    }
    return NULL;
}
