/* json_path.c - reads paths in the notation of SQL and JSONPath. */
#include "plugin/tm/json_path.h"

#include "base/jsonscan.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>

bool json_path_has_root(struct str text, struct str path)
{
    struct jsonscan_value value;
    bool failed;

    return path.len > 0 && path.ptr[0] == '$' &&
           (path.len == 1 || path.ptr[1] == '.' || path.ptr[1] == '[') &&
           !jsonscan_find(text, STR_LIT("$"), &value, &failed);
}

/* Takes the bytes before the first of the signs. */
static struct str json_path_take(struct str *rest, const char *signs)
{
    struct str taken = str_sub(rest->ptr, 0);

    while (taken.len < rest->len &&
           strchr(signs, rest->ptr[taken.len]) == NULL) {
        taken.len++;
    }
    *rest = str_sub(rest->ptr + taken.len, rest->len - taken.len);
    return taken;
}

static bool json_path_skip(struct str *rest, char sign)
{
    if (rest->len == 0 || rest->ptr[0] != sign) {
        return false;
    }
    *rest = str_sub(rest->ptr + 1, rest->len - 1);
    return true;
}

/* Takes one of .name ."name" [0] ['name']. Returns false for anything else, and
 * for a name with a dot. */
static bool json_path_step(struct str *rest, struct str *name)
{
    bool is_bracketed = json_path_skip(rest, '[');
    bool is_good;
    int64_t index;

    if (!is_bracketed) {
        (void)json_path_skip(rest, '.');
    }
    if (json_path_skip(rest, '"')) {
        *name = json_path_take(rest, "\".");
        is_good = json_path_skip(rest, '"');
    } else if (json_path_skip(rest, '\'')) {
        *name = json_path_take(rest, "'.");
        is_good = json_path_skip(rest, '\'');
    } else if (is_bracketed) {
        *name = json_path_take(rest, "]");
        is_good = str_to_i64(*name, &index) && index >= 0;
    } else {
        *name = json_path_take(rest, ".[");
        is_good = !str_eq(*name, STR_LIT("*"));
    }
    return is_good && name->len > 0 &&
           (!is_bracketed || json_path_skip(rest, ']'));
}

/* Null: the steps have no plain form, or it does not fit. */
static struct str json_path_join(struct str rest, char *room)
{
    size_t bytes = 0;
    struct str name;

    while (rest.len > 0) {
        if (!json_path_step(&rest, &name) ||
            bytes + name.len + 2 > JSON_PATH_BYTES_MAX) {
            return STR_NULL;
        }
        if (bytes > 0) {
            room[bytes++] = '.';
        }
        memcpy(room + bytes, name.ptr, name.len);
        bytes += name.len;
    }
    room[bytes] = '\0';
    return str_sub(room, bytes);
}

struct str json_path_plain(lua_State *lua, struct str text, struct str path,
                           char room[JSON_PATH_BYTES_MAX])
{
    bool has_root = json_path_has_root(text, path);
    struct str plain;

    if (!has_root && memchr(path.ptr, '[', path.len) == NULL) {
        return path;
    }
    plain =
        json_path_join(str_sub(path.ptr + has_root, path.len - has_root), room);
    if (str_is_null(plain) && has_root) {
        luaL_where(lua, 1);
        tm_log_pitfall(lua,
                       "%sthe path \"%.*s\" finds nothing: wildcards, filters "
                       "and names with dots are not supported; write a path "
                       "such as \"items.0.id\"",
                       lua_tostring(lua, -1), STR_ARG(path));
        lua_pop(lua, 1);
    }
    return str_is_null(plain) ? path : plain;
}
