/* readonly.c - tables of the host that no script can change.
 *
 * A script holds an empty table; its metatable, which the script cannot get,
 * finds the real one by __index, as fast as a field of a field. */
#include "plugin/lua/readonly.h"

#include "base/mem.h"
#include "plugin/lua/complaint.h"
#include <lauxlib.h>

enum { READONLY_NAMES_MAX = 64 };

/* Its address is a key of the metatable that no script can name. */
static const char readonly_mark;

/* __newindex: upvalue 1 is the table's name. */
static int readonly_assign(lua_State *lua)
{
    return luaL_error(lua, "%s belongs to Tidemark and cannot be changed",
                      lua_tostring(lua, lua_upvalueindex(1)));
}

/* The replacement for a name that people know from elsewhere, or NULL. */
static const char *readonly_remedy(const char *table, const char *name)
{
    static const char random[] = "use tm.random, with needs = { \"random\" }";
    static const char hashes[] =
        "use tm.hash.sha256, or a faster hash such as tm.hash.xxh64";
    static const char *const known[][3] = {
        {"math", "random", random},
        {"math", "randomseed", random},
        {"math", "pow", "write x ^ y"},
        {"math", "round", "write math.floor(x + 0.5)"},
        {"table", "getn", "write #list"},
        {"tm.hash", "md5", hashes},
        {"tm.hash", "sha1", hashes},
    };

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        if (strcmp(table, known[i][0]) == 0 && strcmp(name, known[i][1]) == 0) {
            return known[i][2];
        }
    }
    return NULL;
}

/* __index of the real table, for a name that it does not have. */
static int readonly_unknown(lua_State *lua)
{
    const char *table = lua_tostring(lua, lua_upvalueindex(1));
    const char *names[READONLY_NAMES_MAX];
    size_t count = 0;
    size_t bytes;
    const char *name;
    const char *nearest;
    const char *remedy;

    if (lua_type(lua, 2) != LUA_TSTRING) {
        return luaL_error(lua, "%s has names, not numbers", table);
    }
    name = lua_tolstring(lua, 2, &bytes);
    remedy = readonly_remedy(table, name);
    if (remedy != NULL) {
        return luaL_error(lua, "%s has no \"%s\"; %s", table, name, remedy);
    }
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
        if (count < READONLY_NAMES_MAX) {
            names[count++] = lua_tostring(lua, -2); /* the table keeps it */
        }
    }
    nearest = complaint_nearest(str_sub(name, bytes), names, count);
    if (nearest == NULL) {
        return luaL_error(lua, "%s has no \"%s\"", table, name);
    }
    return luaL_error(lua, "%s has no \"%s\"; did you mean \"%s\"?", table,
                      name, nearest);
}

/* Sets a function with the table's name in the table at the top. */
static void readonly_set(lua_State *lua, const char *event,
                         lua_CFunction function, const char *name)
{
    lua_pushstring(lua, name);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, event);
}

void readonly_wrap(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 1);
    readonly_set(lua, "__index", readonly_unknown, name);
    lua_setmetatable(lua, -2);

    lua_newtable(lua);
    lua_createtable(lua, 0, 4);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    readonly_set(lua, "__newindex", readonly_assign, name);
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_pushboolean(lua, 1);
    lua_rawsetp(lua, -2, &readonly_mark);
    lua_setmetatable(lua, -2);
    lua_remove(lua, -2);
}

void readonly_refuse(lua_State *lua, int index)
{
    if (lua_getmetatable(lua, index)) {
        if (lua_rawgetp(lua, -1, &readonly_mark) != LUA_TNIL) {
            luaL_error(lua, "a table of Tidemark cannot be changed");
        }
        lua_pop(lua, 2);
    }
}
