/* trial_expect.c - what a test file expects. */
#include "plugin/host/trial_expect.h"

#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>

static int trial_encode(lua_State *lua)
{
    tm_out_begin(lua);
    luajson_encode(lua, 1);
    tm_out_push(lua);
    return 1;
}

/* Pushes the value at index as a message shows it: as JSON where it can be. */
static const char *trial_show(lua_State *lua, int index)
{
    index = lua_absindex(lua, index);
    if (lua_isnoneornil(lua, index)) {
        return lua_pushliteral(lua, "nil");
    }
    lua_pushcfunction(lua, trial_encode);
    lua_pushvalue(lua, index);
    if (lua_pcall(lua, 1, 1, 0) != LUA_OK) {
        lua_pop(lua, 1);
        luaL_tolstring(lua, index, NULL);
    }
    return lua_tostring(lua, -1);
}

/* Raises "[message: ]expected WANTED, got GOT", with the line of the test. */
static int trial_fail(lua_State *lua, const char *wanted)
{
    const char *message = lua_isnoneornil(lua, 3) ? "" : lua_tostring(lua, 3);

    return luaL_error(lua, "%s%sexpected %s, got %s",
                      message == NULL ? "" : message,
                      message == NULL || message[0] == '\0' ? "" : ": ", wanted,
                      trial_show(lua, 1));
}

int trial_expect_ok(lua_State *lua)
{
    luaL_checkany(lua, 1);
    if (!lua_toboolean(lua, 1)) {
        lua_settop(lua, 2);
        lua_pushvalue(lua, 2); /* the message, where the others have it */
        return trial_fail(lua, "a value");
    }
    lua_settop(lua, 1);
    return 1;
}

static bool trial_equal(lua_State *lua, int a, int b, int depth);

/* Whether all that is in the table a is in b, too. */
static bool trial_holds(lua_State *lua, int a, int b, int depth)
{
    for (lua_pushnil(lua); lua_next(lua, a) != 0; lua_pop(lua, 1)) {
        bool is_equal;

        lua_pushvalue(lua, -2);
        lua_rawget(lua, b);
        is_equal =
            trial_equal(lua, lua_gettop(lua) - 1, lua_gettop(lua), depth);
        lua_pop(lua, 1);
        if (!is_equal) {
            lua_pop(lua, 2);
            return false;
        }
    }
    return true;
}

static bool trial_equal(lua_State *lua, int a, int b, int depth)
{
    vm_check_deadline(lua);
    if (lua_compare(lua, a, b, LUA_OPEQ)) {
        return true;
    }
    if (!lua_istable(lua, a) || !lua_istable(lua, b)) {
        return false;
    }
    if (depth >= TM_DEPTH_MAX) {
        luaL_error(lua, "tables in tables, more than %d deep", TM_DEPTH_MAX);
    }
    luaL_checkstack(lua, 8, "tables");
    return trial_holds(lua, a, b, depth + 1) &&
           trial_holds(lua, b, a, depth + 1);
}

int trial_expect_eq(lua_State *lua)
{
    lua_settop(lua, 3);
    return trial_equal(lua, 1, 2, 0) ? 0 : trial_fail(lua, trial_show(lua, 2));
}

int trial_expect_one_of(lua_State *lua)
{
    lua_Integer count;

    luaL_checktype(lua, 2, LUA_TTABLE);
    lua_settop(lua, 3);
    count = (lua_Integer)lua_rawlen(lua, 2);
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(lua, 2, i);
        if (trial_equal(lua, 1, 4, 0)) {
            return 0;
        }
        lua_pop(lua, 1);
    }
    lua_pushfstring(lua, "one of %s", trial_show(lua, 2));
    return trial_fail(lua, lua_tostring(lua, -1));
}
