/* tm.c - functions that the modules of the Lua library "tm" share. */
#include "plugin/tm/tm.h"

#include "base/mem.h"
#include "plugin/format/masker.h"
#include "plugin/lua/vm.h"
#include <lauxlib.h>

enum { TM_KEPT_BYTES = 64 << 10 };

struct tm_host *tm_host_of(lua_State *lua)
{
    return vm_of(lua)->host;
}

size_t tm_bytes_max(lua_State *lua)
{
    return MAX(tm_host_of(lua)->bytes_max, (size_t)TM_BYTES_MAX);
}

void tm_push_weak_table(lua_State *lua, const void *key)
{
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, key) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_createtable(lua, 0, 1);
        lua_pushliteral(lua, "k");
        lua_setfield(lua, -2, "__mode");
        lua_setmetatable(lua, -2);
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, key);
    }
}

void tm_host_trim(struct tm_host *host)
{
    spelling_end_call(&host->spellings);
    host->schemas.number_input = 0;
    host->schemas.decoder = (struct decoder){0};
    arena_reset(&host->schemas.framed);
    if (!str_is_null(host->schemas.bytes)) {
        host->schemas.bytes = STR_NULL;
        arena_reset(&host->schemas.arena);
    }
    if (arena_used_bytes(&host->schemas.encoding) > TM_KEPT_BYTES) {
        arena_reset(&host->schemas.encoding);
    }
    if (host->out.capacity > TM_KEPT_BYTES) {
        mem_free(host->out.ptr);
        host->out = (struct tm_out){0};
    }
    if (arena_used_bytes(&host->scratch) > TM_KEPT_BYTES) {
        arena_reset(&host->scratch);
    }
}

void tm_host_fini(struct tm_host *host)
{
    mem_free(host->out.ptr);
    arena_reset(&host->scratch);
    arena_reset(&host->schemas.arena);
    arena_reset(&host->schemas.encoding);
    arena_reset(&host->schemas.framed);
    if (host->masker != NULL) {
        masker_fini(host->masker);
        mem_free(host->masker);
    }
    spelling_fini(&host->spellings);
    *host = (struct tm_host){0};
}

struct str tm_check_str(lua_State *lua, int index)
{
    size_t bytes;
    const char *text = luaL_checklstring(lua, index, &bytes);

    return str_sub(text, bytes);
}

void tm_out_begin(lua_State *lua)
{
    tm_host_of(lua)->out.bytes = 0;
}

char *tm_out_room(lua_State *lua, size_t bytes)
{
    struct tm_out *out = &tm_host_of(lua)->out;
    size_t limit = tm_bytes_max(lua);

    if (bytes > limit - out->bytes) {
        luaL_error(lua, "the result has more than %d bytes", (int)limit);
    }
    if (out->bytes + bytes > out->capacity) {
        out->capacity = MAX(out->bytes + bytes, out->capacity * 2);
        out->ptr = mem_realloc(out->ptr, out->capacity);
    }
    out->bytes += bytes;
    return out->ptr + (out->bytes - bytes);
}

void tm_out_add(lua_State *lua, struct str text)
{
    if (text.len > 0) {
        memcpy(tm_out_room(lua, text.len), text.ptr, text.len);
    }
}

void tm_out_push(lua_State *lua)
{
    struct tm_out *out = &tm_host_of(lua)->out;

    lua_pushlstring(lua, out->ptr == NULL ? "" : out->ptr, out->bytes);
}
