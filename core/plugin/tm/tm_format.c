/* tm_format.c - functions that tm.protobuf and tm.avro share.
 *
 * A schema's user value is a list of the userdata that hold its parts. So they
 * count towards the plugin's memory, and need no finalizer. */
#include "plugin/tm/tm_format.h"

#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include <inttypes.h>
#include <lauxlib.h>
#include <stdio.h>

void tm_format_keep(lua_State *lua)
{
    lua_getiuservalue(lua, -2, 1);
    lua_insert(lua, -2);
    lua_rawseti(lua, -2, (lua_Integer)lua_rawlen(lua, -2) + 1);
    lua_pop(lua, 1);
}

static void *tm_format_take(void *arg, size_t bytes)
{
    lua_State *lua = arg;
    void *part;

    vm_check_deadline(lua);
    part = memset(lua_newuserdatauv(lua, bytes, 0), 0, bytes);
    tm_format_keep(lua);
    return part;
}

void *tm_format_new(lua_State *lua, size_t bytes, const char *type,
                    struct format_memory *memory)
{
    void *schema = memset(lua_newuserdatauv(lua, bytes, 1), 0, bytes);

    tm_host_of(lua)->schemas.has_own = true;
    lua_newtable(lua);
    lua_setiuservalue(lua, -2, 1);
    if (luaL_newmetatable(lua, type)) {
        lua_pushboolean(lua, 0);
        lua_setfield(lua, -2, "__metatable");
    }
    lua_setmetatable(lua, -2);
    *memory = (struct format_memory){.take = tm_format_take, .arg = lua};
    return schema;
}

struct str tm_format_optional(lua_State *lua, int index)
{
    return lua_isnoneornil(lua, index) ? STR_NULL : tm_check_str(lua, index);
}

void tm_format_push(lua_State *lua, struct format_scalar scalar)
{
    char digits[sizeof("18446744073709551615")];

    switch (scalar.kind) {
    case FORMAT_NULL:
        luajson_push_null(lua);
        return;
    case FORMAT_BOOL:
        lua_pushboolean(lua, scalar.bits != 0);
        return;
    case FORMAT_INTEGER:
    case FORMAT_UNSIGNED:
        if (scalar.kind == FORMAT_INTEGER || scalar.bits <= INT64_MAX) {
            lua_pushinteger(lua, (lua_Integer)scalar.bits);
            return;
        }
        snprintf(digits, sizeof(digits), "%" PRIu64, scalar.bits);
        lua_pushstring(lua, digits);
        return;
    case FORMAT_FLOAT:
        lua_pushnumber(lua, scalar.number);
        return;
    case FORMAT_BYTES:
        lua_pushlstring(lua, scalar.bytes.ptr, scalar.bytes.len);
        return;
    }
}

int tm_format_fail(lua_State *lua, const struct why *why)
{
    lua_pushnil(lua);
    lua_pushstring(lua, why->text);
    return 2;
}

int tm_format_refuse_path(lua_State *lua, struct str path,
                          const struct why *why)
{
    return luaL_error(lua, "path \"%s\": %s", path.ptr, why->text);
}
