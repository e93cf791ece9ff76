/* asked.c - see asked.h. */
#include "plugin/tm/asked.h"

#include "base/array.h"
#include "plugin/tm/json_path.h"
#include "plugin/tm/tm.h"
#include "plugin/tm/tm_shared.h"

enum { ASKED_PATHS_MAX = 256 };

/* NULL: the path is not counted. */
static struct asked_path *asked_find_or_add(struct asked *asked,
                                            struct str path)
{
    struct asked_path *added;

    for (size_t i = 0; i < asked->count; i++) {
        if (str_eq(asked->items[i].path, path)) {
            return &asked->items[i];
        }
    }
    if (path.len == 0 || path.len > JSON_PATH_BYTES_MAX ||
        asked->count == ASKED_PATHS_MAX) {
        return NULL;
    }
    added = ARRAY_PUSH_LEAN(&asked->arena, asked->items, asked->count);
    *added = (struct asked_path){.path = arena_str(&asked->arena, path)};
    return added;
}

/* Upvalue 1 is the function, and 2 the place of its path. */
static int asked_call(lua_State *lua)
{
    int place = (int)lua_tointeger(lua, lua_upvalueindex(2));
    struct asked_path *path =
        lua_type(lua, place) == LUA_TSTRING
            ? asked_find_or_add(tm_host_of(lua)->shared->asked,
                                tm_check_str(lua, place))
            : NULL;
    int results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);

    /* A second result says why the value cannot be read. */
    if (path != NULL && results == 1) {
        path->misses += lua_isnil(lua, -1);
        path->is_found |= !lua_isnil(lua, -1);
    }
    return results;
}

/* The place of the argument `path` of a function that reads a value; or 0. */
static int asked_place_of_path(const char *signature)
{
    const char *path = strstr(signature, ", path");
    int place = 2;

    if (path == NULL || strstr(path, "): any") == NULL) {
        return 0;
    }
    for (const char *at = signature; at < path; at++) {
        place += *at == ',';
    }
    return place;
}

void asked_push_function(lua_State *lua, const struct tm_function *function)
{
    const struct tm_host *host = tm_host_of(lua);
    int place = host == NULL || host->shared == NULL || !host->shared->asked
                    ? 0
                    : asked_place_of_path(function->signature);

    lua_pushcfunction(lua, function->call);
    if (place > 0) {
        lua_pushinteger(lua, place);
        lua_pushcclosure(lua, asked_call, 2);
    }
}

void asked_note_fault(lua_State *lua)
{
    struct asked *asked = tm_host_of(lua)->shared->asked;
    lua_Debug at;

    /* error() and the functions of the host are C, which has no lines. */
    if (asked != NULL && str_is_null(asked->fault) &&
        lua_type(lua, -1) == LUA_TSTRING && lua_getstack(lua, 1, &at) &&
        lua_getinfo(lua, "l", &at) && at.currentline > 0) {
        asked->fault = arena_str(&asked->arena, tm_check_str(lua, -1));
    }
}
