/* plugin_globals.c - what a plugin can reach, beyond sandbox.c.
 *
 *   setmetatable     without __gc, __close and __mode: finalizers run with
 * hooks off, and weak tables cost the collector time that nobody interrupts
 *   rawget rawset rawequal rawlen getmetatable, utf8, string.pack
 *                    harmless once metatables of the host are locked
 *   table            our own (tables.c): __len lets Lua's loop in C
 *   type, utf8.len   faster than Lua's, with the same results
 *   tm, require, print
 *
 * All libraries are read-only. */
#include "plugin/host/plugin_globals.h"

#include "base/base.h"
#include "base/text.h"
#include "plugin/lua/readonly.h"
#include "plugin/lua/tables.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include "plugin/tm/tm_modules.h"
#include <lauxlib.h>
#include <lualib.h>

const char *const plugin_globals_names[] = {
    "assert", "error",    "getmetatable", "ipairs",       "math",   "next",
    "pairs",  "pcall",    "print",        "rawequal",     "rawget", "rawlen",
    "rawset", "require",  "select",       "setmetatable", "string", "table",
    "tm",     "tonumber", "tostring",     "type",         "utf8",   NULL,
};

static int globals_rawequal(lua_State *lua)
{
    luaL_checkany(lua, 2);
    lua_pushboolean(lua, lua_rawequal(lua, 1, 2));
    return 1;
}

static int globals_rawlen(lua_State *lua)
{
    luaL_argexpected(lua,
                     lua_istable(lua, 1) || lua_type(lua, 1) == LUA_TSTRING, 1,
                     "table or string");
    lua_pushinteger(lua, (lua_Integer)lua_rawlen(lua, 1));
    return 1;
}

static int globals_rawget(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    lua_rawget(lua, 1);
    return 1;
}

static int globals_rawset(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 3);
    readonly_refuse(lua, 1);
    lua_settop(lua, 3);
    lua_rawset(lua, 1);
    return 1;
}

static int globals_getmetatable(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (!lua_getmetatable(lua, 1) || luajson_is_hidden_mark(lua, -1)) {
        lua_pushnil(lua);
    } else {
        luaL_getmetafield(lua, 1, "__metatable"); /* else the table itself */
    }
    return 1;
}

static int globals_setmetatable(lua_State *lua)
{
    static const char *const refused[] = {"__gc", "__close", "__mode"};

    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_argexpected(lua, lua_isnil(lua, 2) || lua_istable(lua, 2), 2,
                     "nil or table");
    lua_settop(lua, 2);
    if (luaL_getmetafield(lua, 1, "__metatable") != LUA_TNIL) {
        return luaL_error(lua, "cannot change a protected metatable");
    }
    for (size_t i = 0; lua_istable(lua, 2) && i < ARRAY_COUNT(refused); i++) {
        lua_pushstring(lua, refused[i]);
        if (lua_rawget(lua, 2) != LUA_TNIL) {
            return luaL_error(lua, "plugins have no %s", refused[i]);
        }
        lua_pop(lua, 1);
    }
    lua_setmetatable(lua, 1);
    return 1;
}

/* Takes three functions of Lua's string library, which also makes a new
 * metatable for all strings: that one finds our library, and is locked. The
 * globals are at the top. */
static void globals_open_string(lua_State *lua)
{
    static const char *const more[] = {"pack", "packsize", "unpack"};
    int globals = lua_gettop(lua);

    lua_getfield(lua, globals, "string");
    lua_pushcfunction(lua, luaopen_string);
    lua_call(lua, 0, 1);
    for (size_t i = 0; i < ARRAY_COUNT(more); i++) {
        lua_getfield(lua, -1, more[i]);
        lua_setfield(lua, -3, more[i]);
    }
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    lua_pushvalue(lua, globals + 1);
    lua_setfield(lua, -2, "__index");
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_settop(lua, globals);
}

/* type(), with the names as upvalues. Lua's own looks them up at each call. */
static int globals_type(lua_State *lua)
{
    int type = lua_type(lua, 1);

    luaL_argcheck(lua, type != LUA_TNONE, 1, "value expected");
    lua_pushvalue(lua, lua_upvalueindex(type + 1));
    return 1;
}

/* Replaces type() in the globals at the top. */
static void globals_open_type(lua_State *lua)
{
    luaL_checkstack(lua, LUA_NUMTYPES, NULL);
    for (int type = 0; type < LUA_NUMTYPES; type++) {
        lua_pushstring(lua, lua_typename(lua, type));
    }
    lua_pushcclosure(lua, globals_type, LUA_NUMTYPES);
    lua_setfield(lua, -2, "type");
}

/* utf8.len(), faster for a whole text that is valid. Lua's own function, the
 * upvalue, handles all other calls. */
static int globals_utf8_len(lua_State *lua)
{
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) {
        size_t count;

        if (text_count(tm_check_str(lua, 1), &count)) {
            lua_pushinteger(lua, (lua_Integer)count);
            return 1;
        }
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Pushes the library utf8. */
static void globals_open_utf8(lua_State *lua)
{
    lua_pushcfunction(lua, luaopen_utf8);
    lua_call(lua, 0, 1);
    lua_getfield(lua, -1, "len");
    lua_pushcclosure(lua, globals_utf8_len, 1);
    lua_setfield(lua, -2, "len");
}

void plugin_globals_open(lua_State *lua)
{
    static const luaL_Reg own[] = {
        {"rawequal", globals_rawequal},
        {"rawget", globals_rawget},
        {"rawlen", globals_rawlen},
        {"rawset", globals_rawset},
        {"getmetatable", globals_getmetatable},
        {"setmetatable", globals_setmetatable},
        {"print", tm_log_print},
        {NULL, NULL},
    };
    static const char *const libraries[] = {"string", "table", "math", "utf8"};

    lua_pushglobaltable(lua);
    luaL_setfuncs(lua, own, 0);
    globals_open_type(lua);
    globals_open_string(lua);
    tables_open(lua);
    lua_setfield(lua, -2, "table");
    globals_open_utf8(lua);
    lua_setfield(lua, -2, "utf8");
    for (size_t i = 0; i < ARRAY_COUNT(libraries); i++) {
        lua_getfield(lua, -1, libraries[i]);
        readonly_wrap(lua, libraries[i]);
        lua_setfield(lua, -2, libraries[i]);
    }
    tm_open(lua);
    lua_setfield(lua, -2, "tm");
    lua_pop(lua, 1);
}
