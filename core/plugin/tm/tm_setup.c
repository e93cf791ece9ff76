/* tm_setup.c - tm.setup: work that a plugin postpones until a record needs it.
 */
#include "plugin/tm/tm.h"

#include "plugin/lua/vm.h"
#include <lauxlib.h>

static int tm_setup_call(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    vm_call_setup(lua, lua_gettop(lua) - 1);
    return lua_gettop(lua);
}

static const struct tm_function setup_functions[] = {
    {"setup", tm_setup_call, "(work: function, ...: any): any",
     "Calls work(...) with a separate budget of time, for one-time setup."},
};

const struct tm_module tm_setup = {
    .name = "",
    .sentence = "Setup on demand.",
    .functions = setup_functions,
    .count = ARRAY_COUNT(setup_functions),
};
