/* tm_modules.c - lists the modules of "tm" and builds its Lua table. */
#include "plugin/tm/tm_modules.h"

#include "plugin/lua/readonly.h"
#include "plugin/tm/asked.h"
#include "plugin/tm/luajson.h"
#include <lauxlib.h>

const struct tm_module *const tm_modules[] = {
    &tm_own,   &tm_verdict,  &tm_hash,   &tm_json,   &tm_msgpack, &tm_protobuf,
    &tm_avro,  &tm_schema,   &tm_base64, &tm_hex,    &tm_gzip,    &tm_re,
    &tm_log,   &tm_metric,   &tm_time,   &tm_random, &tm_kv,      &tm_assign,
    &tm_setup, &tm_pipeline, &tm_state,  NULL};

/* A function of a module that the plugin must ask for: upvalue 1 is the
 * function, 2 the need, 3 its name. */
static int tm_call_needed(lua_State *lua)
{
    unsigned need = (unsigned)lua_tointeger(lua, lua_upvalueindex(2));
    const char *name = lua_tostring(lua, lua_upvalueindex(3));

    if ((tm_host_of(lua)->needs & need) == 0) {
        return luaL_error(
            lua, "tm.%s can be used in %s that say needs = { \"%s\" }", name,
            need == TM_NEEDS_STATE ? "on_record and on_due by processors"
                                   : "init() and later by plugins",
            name);
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Sets the module's functions in the table at the top. */
static void tm_set_functions(lua_State *lua, const struct tm_module *module)
{
    for (size_t i = 0; i < module->count; i++) {
        asked_push_function(lua, &module->functions[i]);
        if (module->need != TM_NEEDS_NOTHING) {
            lua_pushinteger(lua, module->need);
            lua_pushstring(lua, module->name);
            lua_pushcclosure(lua, tm_call_needed, 3);
        }
        lua_setfield(lua, -2, module->functions[i].name);
    }
}

void tm_open(lua_State *lua)
{
    lua_newtable(lua);
    for (size_t i = 0; tm_modules[i] != NULL; i++) {
        const struct tm_module *module = tm_modules[i];

        if (module->name[0] == '\0') {
            tm_set_functions(lua, module);
            continue;
        }
        lua_createtable(lua, 0, (int)module->count);
        tm_set_functions(lua, module);
        lua_pushfstring(lua, "tm.%s", module->name);
        lua_insert(lua, -2);
        readonly_wrap(lua, lua_tostring(lua, -2));
        lua_setfield(lua, -3, module->name);
        lua_pop(lua, 1);
    }
    luajson_push_null(lua);
    lua_setfield(lua, -2, "NULL");
    readonly_wrap(lua, "tm");
}
