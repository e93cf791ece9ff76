/* tm_kv.c - tm.kv: a little memory that all threads of a plugin share, on this
 * node. For limits and samples; a restart forgets it. */
#include "plugin/tm/tm.h"

#include "base/must.h"
#include "base/units.h"
#include "plugin/tm/tm_shared.h"
#include <lauxlib.h>

/* The optional time to live at index, as a time. MAY_LJMP. */
static int64_t tm_kv_until(lua_State *lua, int index, int64_t now_ms)
{
    int64_t ttl_ms;

    if (lua_isnoneornil(lua, index)) {
        return INT64_MAX;
    }
    if (lua_type(lua, index) == LUA_TSTRING) {
        luaL_argcheck(lua, units_duration(tm_check_str(lua, index), &ttl_ms),
                      index, "expected a duration such as \"10s\"");
    } else {
        ttl_ms = luaL_checkinteger(lua, index);
    }
    luaL_argcheck(lua, ttl_ms > 0, index, "a time to live is above 0");
    return ttl_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + ttl_ms;
}

static int tm_kv_get(lua_State *lua)
{
    struct tm_shared *shared = tm_host_of(lua)->shared;
    struct str key = tm_check_str(lua, 1);
    const struct tm_entry *entry;
    int64_t number = 0;
    bool is_text = false;

    tm_out_begin(lua);
    must(pthread_mutex_lock(&shared->lock) == 0);
    entry = tm_shared_find(shared, key, tm_now_ms());
    if (entry != NULL) {
        is_text = !str_is_null(entry->text);
        number = entry->number;
        tm_out_add(lua, entry->text); /* fits, so nothing is raised */
    }
    must(pthread_mutex_unlock(&shared->lock) == 0);
    if (entry == NULL) {
        lua_pushnil(lua);
    } else if (is_text) {
        tm_out_push(lua);
    } else {
        lua_pushinteger(lua, number);
    }
    return 1;
}

static int tm_kv_set(lua_State *lua)
{
    struct tm_shared *shared = tm_host_of(lua)->shared;
    struct str key = tm_check_str(lua, 1);
    int64_t until_ms = tm_kv_until(lua, 3, tm_now_ms());
    struct str text = STR_NULL;
    int64_t number = 0;
    bool is_kept = true;

    if (lua_isinteger(lua, 2)) {
        number = lua_tointeger(lua, 2);
    } else if (!lua_isnoneornil(lua, 2)) {
        luaL_argexpected(lua, lua_type(lua, 2) == LUA_TSTRING, 2,
                         "string, integer or nil");
        text = tm_check_str(lua, 2);
    }
    must(pthread_mutex_lock(&shared->lock) == 0);
    if (lua_isnoneornil(lua, 2)) {
        tm_shared_remove(shared, key);
    } else {
        is_kept = tm_shared_put(shared, key, text, number, until_ms);
    }
    must(pthread_mutex_unlock(&shared->lock) == 0);
    return is_kept ? 0 : luaL_error(lua, "tm.kv holds 1 MiB at most");
}

static int tm_kv_incr(lua_State *lua)
{
    struct tm_shared *shared = tm_host_of(lua)->shared;
    struct str key = tm_check_str(lua, 1);
    int64_t by = luaL_optinteger(lua, 2, 1);
    int64_t now_ms = tm_now_ms();
    int64_t until_ms = tm_kv_until(lua, 3, now_ms);
    struct tm_entry *entry;
    bool is_kept = true;

    must(pthread_mutex_lock(&shared->lock) == 0);
    entry = tm_shared_find(shared, key, now_ms);
    if (entry == NULL) {
        is_kept = tm_shared_put(shared, key, STR_NULL, by, until_ms);
    } else if (str_is_null(entry->text)) {
        by = (int64_t)((uint64_t)entry->number + (uint64_t)by);
        entry->number = by;
    } else {
        is_kept = false;
    }
    must(pthread_mutex_unlock(&shared->lock) == 0);
    if (!is_kept) {
        return luaL_error(lua, "the value is a text, or the key too long");
    }
    lua_pushinteger(lua, by);
    return 1;
}

static const struct tm_function kv_functions[] = {
    {"get", tm_kv_get, "(key: string): string|integer|nil",
     "The value of a key, or nil."},
    {"set", tm_kv_set,
     "(key: string, value: string|integer|nil, ttl?: string|integer)",
     "Keeps a value, for \"10s\" or as many milliseconds; nil removes it."},
    {"incr", tm_kv_incr,
     "(key: string, by?: integer, ttl?: string|integer): integer",
     "Adds to a number, which begins at 0, and gives it; the time to live "
     "counts from the first."},
};

const struct tm_module tm_kv = {
    .name = "kv",
    .sentence = "1 MiB that the plugin's threads share on one node, until a "
                "restart; the oldest entries leave. For limits and samples, "
                "never for what must be right.",
    .need = TM_NEEDS_KV,
    .functions = kv_functions,
    .count = ARRAY_COUNT(kv_functions),
};
