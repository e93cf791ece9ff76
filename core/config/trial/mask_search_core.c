/* mask_search_core.c - compares the path of each field of a value with a masked
 * one. */
#include "config/trial/mask_search_core.h"

#include "base/jsonscan.h"

enum {
    SEARCH_PATH_BYTES = 256, /* longer paths are not compared */
    SEARCH_LONG_NAME = 8,    /* from so many letters on, two may be wrong */
};

struct search_walk {
    struct mask_search *search;
    struct arena *arena;
    char path[SEARCH_PATH_BYTES]; /* of the current field */
};

/* Whether the masked path names the field. `redact` also takes "user/email",
 * "user->email" and "user::email" for "user.email". */
static bool search_is_named(struct str masked, struct str field)
{
    size_t at = 0;

    for (size_t i = 0; i < field.len; i++) {
        struct str pair = str_sub(masked.ptr + at, MIN(masked.len - at, 2U));
        bool is_dot = field.ptr[i] == '.';

        if (is_dot &&
            (str_eq(pair, STR_LIT("->")) || str_eq(pair, STR_LIT("::")))) {
            at += 2;
        } else if (pair.len > 0 && (pair.ptr[0] == field.ptr[i] ||
                                    (is_dot && pair.ptr[0] == '/'))) {
            at++;
        } else {
            return false;
        }
    }
    return at == masked.len;
}

static struct str search_last_name(struct str path)
{
    const char *dot = path.len == 0 ? NULL : memrchr(path.ptr, '.', path.len);

    return dot == NULL
               ? path
               : str_sub(dot + 1, path.len - (size_t)(dot + 1 - path.ptr));
}

/* "E_Mail" as "email". */
static struct str search_fold(struct str name, char out[SEARCH_PATH_BYTES])
{
    size_t count = 0;

    for (size_t i = 0; i < name.len && count < SEARCH_PATH_BYTES; i++) {
        char c = name.ptr[i];

        if (c != '_' && c != '-' && c != ' ') {
            out[count++] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        }
    }
    return str_sub(out, count);
}

/* Whether only two neighbours have changed places. */
static bool search_is_swapped(struct str a, struct str b)
{
    size_t at = 0;

    while (at < MIN(a.len, b.len) && a.ptr[at] == b.ptr[at]) {
        at++;
    }
    return a.len == b.len && at + 2 <= a.len && a.ptr[at] == b.ptr[at + 1] &&
           a.ptr[at + 1] == b.ptr[at] &&
           memcmp(a.ptr + at + 2, b.ptr + at + 2, a.len - at - 2) == 0;
}

/* Stricter than a "did you mean": "name" is not near "date". */
static bool search_is_near(struct str masked, struct str field)
{
    char buffers[2][SEARCH_PATH_BYTES];
    struct str a = search_fold(search_last_name(masked), buffers[0]);
    struct str b = search_fold(search_last_name(field), buffers[1]);
    unsigned wrong_max = a.len >= SEARCH_LONG_NAME ? 2 : a.len > 2;

    return str_distance(a, b, wrong_max + 1) <= wrong_max ||
           search_is_swapped(a, b);
}

static bool search_is_hidden(const struct mask_search *search, struct str field)
{
    for (size_t i = 0; i < search->hidden_count; i++) {
        if (search_is_named(search->hidden[i], field)) {
            return true;
        }
    }
    return false;
}

/* Appends the name to the first `bytes` of the path. Null: it does not fit. */
static struct str search_descend(struct search_walk *walk, size_t bytes,
                                 struct str name)
{
    if (bytes + 1 + name.len > sizeof(walk->path)) {
        return STR_NULL;
    }
    if (bytes > 0) {
        walk->path[bytes++] = '.';
    }
    return str_sub(walk->path,
                   bytes + jsonscan_unescape(name, walk->path + bytes));
}

/* Reads the next value, whose path has `bytes`. jsonscan bounds the depth.
 * NOLINTNEXTLINE(misc-no-recursion) */
static bool search_below(struct search_walk *walk, struct jsonscan *scan,
                         size_t bytes, bool is_hidden)
{
    struct mask_search *search = walk->search;
    struct jsonscan_level level;
    struct jsonscan_value name;

    if (!jsonscan_enter(scan, &level)) {
        (void)jsonscan_read(scan, &name);
        return false;
    }
    while (jsonscan_member(scan, &level, &name)) {
        struct str field = level.is_object
                               ? search_descend(walk, bytes, name.text)
                               : str_sub(walk->path, bytes);
        bool hides = is_hidden;

        if (str_is_null(field)) {
            (void)jsonscan_read(scan, &name);
            continue;
        }
        if (level.is_object) {
            if (search_is_named(search->path, field) ||
                (search->is_at_any_depth &&
                 str_eq(search_last_name(search->path),
                        search_last_name(field)))) {
                return true;
            }
            hides = hides || search_is_hidden(search, field);
        }
        if (level.is_object && !hides && str_is_null(search->near) &&
            search_is_near(search->path, field)) {
            search->near = arena_str(walk->arena, field);
        }
        if (search_below(walk, scan, field.len, hides)) {
            return true;
        }
    }
    return false;
}

bool mask_search_value(struct mask_search *search, struct str json,
                       struct arena *arena)
{
    struct search_walk walk = {.search = search, .arena = arena};
    struct jsonscan scan = {.at = json.ptr};

    if (json.len == 0) {
        return false;
    }
    scan.end = json.ptr + json.len;
    return search_below(&walk, &scan, 0, false);
}
