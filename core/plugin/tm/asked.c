/* asked.c - see asked.h. */
#include "plugin/tm/asked.h"

#include "base/array.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include "plugin/tm/tm_shared.h"

enum {
    ASKED_PATHS_MAX = 256,
    ASKED_PATH_BYTES_MAX = 256,
    ASKED_NAMES_MAX = 65536,
};

void asked_fini(struct asked *asked)
{
    map_fini(&asked->names);
    arena_reset(&asked->arena);
}

bool asked_is_found(const struct asked *asked, const struct asked_path *path)
{
    return path->is_found ||
           (path->is_field && (map_count(&asked->names) == ASKED_NAMES_MAX ||
                               map_find(&asked->names, path->path) != NULL));
}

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
    if (path.len == 0 || path.len > ASKED_PATH_BYTES_MAX ||
        asked->count == ASKED_PATHS_MAX) {
        return NULL;
    }
    added = ARRAY_PUSH_LEAN(&asked->arena, asked->items, asked->count);
    *added = (struct asked_path){.path = arena_str(&asked->arena, path)};
    return added;
}

/* Whether the script is the caller, and not error() or a function of the host.
 * Those are C, which has no lines. */
static bool asked_is_by_script(lua_State *lua)
{
    lua_Debug at;

    return lua_getstack(lua, 1, &at) && lua_getinfo(lua, "l", &at) &&
           at.currentline > 0;
}

/* __index of a watched table */
static int asked_count_miss(lua_State *lua)
{
    struct asked_path *path =
        lua_type(lua, 2) == LUA_TSTRING && asked_is_by_script(lua)
            ? asked_find_or_add(tm_host_of(lua)->shared->asked,
                                tm_check_str(lua, 2))
            : NULL;

    if (path != NULL) {
        path->misses += path->misses < INT32_MAX;
        path->is_field = true;
    }
    return 0;
}

/* Watches all objects in the value at the top. Its decoder limits the depth. */
static void asked_watch(lua_State *lua, struct asked *asked)
{
    if (!lua_istable(lua, -1) || !lua_checkstack(lua, LUA_MINSTACK)) {
        return;
    }
    if (!lua_getmetatable(lua, -1)) {
        luajson_mark(lua, LUAJSON_WATCHED);
        lua_getmetatable(lua, -1);
        lua_pushcfunction(lua, asked_count_miss);
        lua_setfield(lua, -2, "__index");
    }
    lua_pop(lua, 1);
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        if (lua_type(lua, -2) == LUA_TSTRING &&
            lua_rawlen(lua, -2) <= ASKED_PATH_BYTES_MAX &&
            map_count(&asked->names) < ASKED_NAMES_MAX) {
            (void)map_put(&asked->names, tm_check_str(lua, -2), asked);
        }
        asked_watch(lua, asked);
    }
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
    if (results == 1) {
        asked_watch(lua, tm_host_of(lua)->shared->asked);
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

struct asked *asked_of_legacy(lua_State *lua)
{
    const struct tm_host *host = tm_host_of(lua);

    return host->has_legacy_fields ? host->shared->asked : NULL;
}

void asked_note_fault(lua_State *lua)
{
    struct asked *asked = tm_host_of(lua)->shared->asked;

    if (asked != NULL && str_is_null(asked->fault) &&
        lua_type(lua, -1) == LUA_TSTRING && asked_is_by_script(lua)) {
        asked->fault = arena_str(&asked->arena, tm_check_str(lua, -1));
    }
}
