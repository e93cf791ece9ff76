/* tables.c - Lua's library "table" with an end. */
#include "plugin/lua/tables.h"

#include "base/base.h"
#include "plugin/lua/readonly.h"
#include "plugin/lua/vm.h"
#include <lauxlib.h>

enum { TABLES_STEPS = 256 }; /* between two looks at the deadline */

static void tables_step(lua_State *lua, lua_Integer step)
{
    if (step % TABLES_STEPS == 0) {
        vm_check_deadline(lua);
    }
}

/* The first argument, which will be written to. MAY_LJMP. */
static lua_Integer tables_check(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    readonly_refuse(lua, 1);
    return (lua_Integer)lua_rawlen(lua, 1);
}

static int tables_insert(lua_State *lua)
{
    lua_Integer size = tables_check(lua);
    lua_Integer at;

    luaL_argcheck(lua, size < LUA_MAXINTEGER, 1, "the table is full");
    at = size + 1;
    if (lua_gettop(lua) == 3) {
        at = luaL_checkinteger(lua, 2);
        luaL_argcheck(lua, at >= 1 && at <= size + 1, 2,
                      "position out of bounds");
        for (lua_Integer i = size; i >= at; i--) {
            tables_step(lua, i);
            lua_rawgeti(lua, 1, i);
            lua_rawseti(lua, 1, i + 1);
        }
    } else if (lua_gettop(lua) != 2) {
        return luaL_error(lua, "wrong number of arguments to 'insert'");
    }
    lua_rawseti(lua, 1, at);
    return 0;
}

static int tables_remove(lua_State *lua)
{
    lua_Integer size = tables_check(lua);
    lua_Integer at = luaL_optinteger(lua, 2, size);

    if (lua_gettop(lua) > 1) {
        luaL_argcheck(lua,
                      (size == 0 && at == 0) || (at >= 1 && at - 1 <= size), 2,
                      "position out of bounds");
    }
    lua_rawgeti(lua, 1, at);
    for (; at < size; at++) {
        tables_step(lua, at);
        lua_rawgeti(lua, 1, at + 1);
        lua_rawseti(lua, 1, at);
    }
    lua_pushnil(lua);
    lua_rawseti(lua, 1, at);
    return 1;
}

/* table.move(from, first, last, at [, into]) */
static int tables_move(lua_State *lua)
{
    lua_Integer first = luaL_checkinteger(lua, 2);
    lua_Integer last = luaL_checkinteger(lua, 3);
    lua_Integer at = luaL_checkinteger(lua, 4);
    int into = lua_isnoneornil(lua, 5) ? 1 : 5;
    lua_Integer count;
    bool backwards;

    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checktype(lua, into, LUA_TTABLE);
    readonly_refuse(lua, into);
    if (last >= first) {
        luaL_argcheck(lua, first > 0 || last < LUA_MAXINTEGER + first, 3,
                      "too many elements to move");
        count = last - first + 1;
        luaL_argcheck(lua, at <= LUA_MAXINTEGER - count + 1, 4,
                      "destination wrap around");
        backwards = at > first && at <= last && into == 1;
        for (lua_Integer i = 0; i < count; i++) {
            lua_Integer next = backwards ? count - 1 - i : i;

            tables_step(lua, i);
            lua_rawgeti(lua, 1, first + next);
            lua_rawseti(lua, into, at + next);
        }
    }
    lua_pushvalue(lua, into);
    return 1;
}

static int tables_concat(lua_State *lua)
{
    size_t bytes;
    const char *separator = luaL_optlstring(lua, 2, "", &bytes);
    lua_Integer at = luaL_optinteger(lua, 3, 1);
    lua_Integer last;
    luaL_Buffer out;

    luaL_checktype(lua, 1, LUA_TTABLE);
    last = luaL_optinteger(lua, 4, (lua_Integer)lua_rawlen(lua, 1));
    luaL_buffinit(lua, &out);
    for (; at <= last; at++) {
        tables_step(lua, at);
        if (lua_rawgeti(lua, 1, at) != LUA_TSTRING &&
            lua_type(lua, -1) != LUA_TNUMBER) {
            return luaL_error(
                lua, "invalid value (at index %I) in table for 'concat'",
                (LUAI_UACINT)at);
        }
        luaL_addvalue(&out);
        if (at == last) { /* of which there may be no next */
            break;
        }
        luaL_addlstring(&out, separator, bytes);
    }
    luaL_pushresult(&out);
    return 1;
}

static int tables_pack(lua_State *lua)
{
    int count = lua_gettop(lua);

    lua_createtable(lua, count, 1);
    lua_insert(lua, 1);
    for (int i = count; i >= 1; i--) {
        lua_rawseti(lua, 1, i);
    }
    lua_pushinteger(lua, count);
    lua_setfield(lua, 1, "n");
    return 1;
}

static int tables_unpack(lua_State *lua)
{
    lua_Integer first = luaL_optinteger(lua, 2, 1);
    lua_Integer last;
    lua_Unsigned more;

    luaL_checktype(lua, 1, LUA_TTABLE);
    last = luaL_optinteger(lua, 3, (lua_Integer)lua_rawlen(lua, 1));
    if (first > last) {
        return 0;
    }
    more = (lua_Unsigned)last - (lua_Unsigned)first;
    if (more >= INT32_MAX || !lua_checkstack(lua, (int)more + 1)) {
        return luaL_error(lua, "too many results to unpack");
    }
    for (lua_Unsigned i = 0; i <= more; i++) {
        lua_rawgeti(lua, 1, (lua_Integer)((lua_Unsigned)first + i));
    }
    return (int)more + 1;
}

/* --- sort --- */

/* What tables_sort() has on its stack. */
enum { SORT_TABLE = 1, SORT_LESS, SORT_FROM, SORT_TO };

/* Whether the value at the top comes before the one below it; pops both. */
static bool tables_less(lua_State *lua)
{
    bool is_less;

    if (lua_isnil(lua, SORT_LESS)) {
        is_less = lua_compare(lua, -1, -2, LUA_OPLT);
        lua_pop(lua, 2);
        return is_less;
    }
    lua_pushvalue(lua, SORT_LESS);
    lua_insert(lua, -3);
    lua_insert(lua, -2);
    lua_call(lua, 2, 1);
    is_less = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is_less;
}

/* Merges the sorted runs from begin and from middle on, up to end. */
static void tables_merge(lua_State *lua, lua_Integer begin, lua_Integer middle,
                         lua_Integer end)
{
    lua_Integer left = begin;
    lua_Integer right = middle;

    for (lua_Integer at = begin; at < end; at++) {
        bool is_right = left == middle;

        tables_step(lua, at);
        if (left < middle && right < end) {
            lua_rawgeti(lua, SORT_FROM, left);
            lua_rawgeti(lua, SORT_FROM, right);
            is_right = tables_less(lua);
        }
        lua_rawgeti(lua, SORT_FROM, is_right ? right++ : left++);
        lua_rawseti(lua, SORT_TO, at);
    }
}

static void tables_copy(lua_State *lua, int from, int to, lua_Integer count)
{
    for (lua_Integer i = 1; i <= count; i++) {
        tables_step(lua, i);
        lua_rawgeti(lua, from, i);
        lua_rawseti(lua, to, i);
    }
}

static int tables_sort(lua_State *lua)
{
    lua_Integer count = tables_check(lua);

    luaL_argcheck(lua, count < INT32_MAX, 1, "array too big");
    if (!lua_isnoneornil(lua, 2)) {
        luaL_checktype(lua, 2, LUA_TFUNCTION);
    }
    lua_settop(lua, SORT_LESS);
    lua_newtable(lua);
    lua_newtable(lua);
    tables_copy(lua, SORT_TABLE, SORT_FROM, count);
    for (lua_Integer run = 1; run < count; run *= 2) {
        for (lua_Integer at = 1; at <= count; at += 2 * run) {
            tables_merge(lua, at, MIN(at + run, count + 1),
                         MIN(at + 2 * run, count + 1));
        }
        lua_pushvalue(lua, SORT_FROM);
        lua_copy(lua, SORT_TO, SORT_FROM);
        lua_replace(lua, SORT_TO);
    }
    tables_copy(lua, SORT_FROM, SORT_TABLE, count);
    return 0;
}

void tables_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"concat", tables_concat}, {"insert", tables_insert},
        {"move", tables_move},     {"pack", tables_pack},
        {"remove", tables_remove}, {"sort", tables_sort},
        {"unpack", tables_unpack}, {NULL, NULL},
    };

    luaL_newlib(lua, functions);
}
