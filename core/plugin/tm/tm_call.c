/* tm_call.c - functions that tm.emit, tm.lookup and tm.state share. */
#include "plugin/tm/tm_call.h"

#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include <lauxlib.h>

/* A record gets as much time as this many bytes. */
enum { CALL_RECORD_BYTES = 100 };

struct tm_call *tm_call_of(lua_State *lua, const char *name)
{
    struct tm_call *call = tm_host_of(lua)->call;

    if (call == NULL) {
        luaL_error(lua, "tm.%s " TM_ONLY_PROCESSORS, name);
    }
    return call;
}

void tm_call_add_time(lua_State *lua, size_t bytes)
{
    vm_grow_input(vm_of(lua), CALL_RECORD_BYTES + bytes);
}

void tm_call_halt(lua_State *lua, struct tm_call *call)
{
    call->is_over_limit = true;
    vm_halt(lua);
}

void tm_call_refuse(lua_State *lua, int index, const char *field,
                    const char *expected)
{
    int type = lua_type(lua, index);
    const char *got;

    if (lua_isnoneornil(lua, index)) {
        got = "nil";
    } else if (type == LUA_TLIGHTUSERDATA) {
        got = "null";
    } else if (type == LUA_TNUMBER || type == LUA_TBOOLEAN) {
        got = luaL_tolstring(lua, index, NULL);
    } else if (type == LUA_TSTRING && lua_rawlen(lua, index) == 0) {
        got = "\"\"";
    } else {
        got = lua_pushfstring(lua, "a %s", lua_typename(lua, type));
    }
    luaL_error(lua, "%s: expected %s, got %s", field, expected, got);
}

struct str tm_call_read_key(lua_State *lua, int index, const char *field)
{
    if (lua_type(lua, index) == LUA_TSTRING || lua_isinteger(lua, index)) {
        return tm_check_str(lua, index);
    }
    if (!lua_isnoneornil(lua, index) && !lua_islightuserdata(lua, index)) {
        tm_call_refuse(lua, index, field, "a string");
    }
    return STR_NULL;
}

int64_t tm_call_read_time(lua_State *lua, int index, const char *field)
{
    int is_whole = 0;
    lua_Integer ms = lua_tointegerx(lua, index, &is_whole);

    /* A record without a timestamp has -1. */
    if (lua_type(lua, index) != LUA_TNUMBER || !is_whole || ms < -1) {
        tm_call_refuse(lua, index, field, "whole milliseconds since 1970");
    }
    return ms;
}

struct str tm_call_read_value(lua_State *lua, int index)
{
    struct tm_host *host = tm_host_of(lua);

    if (lua_type(lua, index) == LUA_TSTRING) {
        return tm_check_str(lua, index);
    }
    arena_reset(&host->scratch);
    tm_out_begin(lua);
    luajson_encode_field(lua, index, &(struct spelling_field){0});
    return str_sub(host->out.ptr, host->out.bytes);
}

void tm_call_push_value(lua_State *lua, const struct store_entry *entry)
{
    vm_grow_input(vm_of(lua), entry->value.len);
    if (!entry->is_json) {
        lua_pushlstring(lua, entry->value.ptr, entry->value.len);
    } else if (luajson_decode(lua, entry->value, false) != 1) {
        luaL_error(lua, "the stored value of \"%s\" is not JSON",
                   lua_pushlstring(lua, entry->key.ptr, entry->key.len));
    }
}
