/* validator.c - see validator.h.
 *
 * The libraries get their own copy of the globals. So no code of the plugin can
 * run while the encoder is at work. */
#include "plugin/host/validator.h"

#include "base/mem.h"
#include "metadata/model/registry_core.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_shipped_texts.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm_schema_encode.h"
#include <lauxlib.h>

enum { VALIDATOR_MS = 10000, VALIDATOR_BYTES = 256 << 20 };

#define VALIDATOR_LIBRARY "lib.schema_registered"

struct validator {
    struct vm vm;
    struct tm_host host;
    /* The current call. */
    const struct registry_schema *schema;
    struct str json;
    enum err err;
    struct why *why;
};

/* require(name). The upvalue has the globals, and keeps loaded libraries. */
static int validator_require(lua_State *lua)
{
    const char *name = luaL_checkstring(lua, 1);
    const char *const *file = plugin_shipped_texts;
    const char *chunk;

    if (lua_getfield(lua, lua_upvalueindex(1), name) != LUA_TNIL) {
        return 1;
    }
    chunk =
        lua_pushfstring(lua, "@plugins/%s.lua", luaL_gsub(lua, name, ".", "/"));
    while (file[0] != NULL && strcmp(file[0], chunk + 1) != 0) {
        file += 2;
    }
    luaL_argcheck(lua, file[0] != NULL, 1, "no such library");
    vm_mark_input_large(vm_of(lua));
    vm_load_text(lua, str_of(file[1]), chunk);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_setupvalue(lua, -2, 1);
    lua_call(lua, 0, 1);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, lua_upvalueindex(1), name);
    return 1;
}

static int validator_push_form(lua_State *lua)
{
    const struct registry_schema *schema = lua_touserdata(lua, 1);

    lua_pushlstring(lua, schema->form.ptr, schema->form.len);
    return 1;
}

/* TM_SCHEMA_VALIDATOR. The upvalue has the globals. */
static int validator_check(lua_State *lua)
{
    const struct registry_schema *schema = lua_touserdata(lua, 1);

    if (lua_getfield(lua, lua_upvalueindex(1), VALIDATOR_LIBRARY) == LUA_TNIL) {
        lua_getfield(lua, lua_upvalueindex(1), "require");
        lua_pushliteral(lua, VALIDATOR_LIBRARY);
        vm_call_setup(lua, 1);
    }
    lua_getfield(lua, -1, "check_text");
    lua_pushvalue(lua, 2);
    lua_pushlstring(lua, schema->fingerprint.ptr, schema->fingerprint.len);
    lua_pushcfunction(lua, validator_push_form);
    lua_pushvalue(lua, 1);
    lua_call(lua, 4, 1);
    return 1;
}

void validator_install(lua_State *lua)
{
    lua_newtable(lua);
    lua_pushglobaltable(lua);
    for (size_t i = 0; plugin_globals_names[i] != NULL; i++) {
        lua_pushstring(lua, plugin_globals_names[i]);
        lua_rawget(lua, -2);
        lua_setfield(lua, -3, plugin_globals_names[i]);
    }
    lua_copy(lua, -2, -1);
    lua_pushcclosure(lua, validator_require, 1);
    lua_setfield(lua, -2, "require");
    lua_pushcclosure(lua, validator_check, 1);
    lua_setfield(lua, LUA_REGISTRYINDEX, TM_SCHEMA_VALIDATOR);
}

/* --- in a state of its own --- */

static int validator_run(lua_State *lua)
{
    struct validator *validator = lua_touserdata(lua, 1);

    if (lua_getfield(lua, LUA_REGISTRYINDEX, TM_SCHEMA_VALIDATOR) == LUA_TNIL) {
        plugin_globals_open(lua);
        validator_install(lua);
    }
    validator->err = tm_schema_validate(lua, validator->schema, validator->json,
                                        validator->why);
    return 0;
}

enum err validator_prepare(void *arg, const struct registry *registry,
                           const struct registry_schema *schema,
                           struct encoder_value *value, struct why *why)
{
    const struct allowance time = {.base_ns = VALIDATOR_MS * INT64_C(1000000)};
    struct validator *validator = arg;
    enum err err;

    (void)registry;
    if (schema->type != REGISTRY_JSON) {
        return ERR_NONE;
    }
    if (validator->vm.lua == NULL &&
        vm_open(&validator->vm, VALIDATOR_BYTES, VALIDATOR_MS, why)) {
        return ERR_LIMIT;
    }
    validator->vm.host = &validator->host;
    validator->host.bytes_max = MAX(value->json.len, schema->form.len);
    validator->schema = schema;
    validator->json = value->json;
    validator->why = why;
    err = vm_run_watched(&validator->vm, validator_run, validator, time, why);
    tm_host_trim(&validator->host);
    return err ? why_wrap(why, err, "could not check the value")
               : validator->err;
}

struct validator *validator_open(void)
{
    struct validator *validator = MEM_NEW(struct validator);

    validator->host.plugin = "schema";
    validator->host.is_silent = true;
    return validator;
}

void validator_close(struct validator *validator)
{
    if (validator != NULL) {
        vm_close(&validator->vm);
        tm_host_fini(&validator->host);
        mem_free(validator);
    }
}
