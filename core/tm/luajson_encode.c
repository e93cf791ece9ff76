/* luajson_encode.c - Lua values as JSON.
 *
 * A table with the keys 1 to n is an array, one with names an object; anything
 * else is refused, as nobody could read it back. A table that holds itself ends
 * at TM_DEPTH_MAX. */
#include "tm/luajson.h"

#include "script/vm.h"
#include "tm/tm.h"
#include <lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_BYTES_MAX = 40 };

static const char luajson_array_name[] = "an empty JSON array";

void luajson_push_array(lua_State *lua)
{
    lua_newtable(lua);
    if (luaL_newmetatable(lua, luajson_array_name)) {
        lua_pushboolean(lua, 0);
        lua_setfield(lua, -2, "__metatable");
    }
    lua_setmetatable(lua, -2);
}

static void luajson_encode_escape(lua_State *lua, unsigned char c)
{
    static const char plain[] = "\b\f\n\r\t\"\\";
    static const char letters[] = "bfnrt\"\\";
    const char *known = c == '\0' ? NULL : strchr(plain, c);
    char escape[7] = "\\";

    if (known != NULL) {
        escape[1] = letters[known - plain];
    } else {
        snprintf(escape, sizeof(escape), "\\u%04x", c);
    }
    tm_out_add(lua, str_of(escape));
}

void luajson_encode_text(lua_State *lua, struct str text)
{
    size_t written = 0;

    tm_out_add(lua, STR_LIT("\""));
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (c < ' ' || c == '"' || c == '\\') {
            tm_out_add(lua, str_sub(text.ptr + written, i - written));
            luajson_encode_escape(lua, c);
            written = i + 1;
        }
    }
    tm_out_add(lua, str_sub(text.ptr + written, text.len - written));
    tm_out_add(lua, STR_LIT("\""));
}

/* The fewest digits that give the same number back; a whole one keeps its dot,
 * so that it stays a float. */
static void luajson_encode_float(lua_State *lua, double number)
{
    char text[NUMBER_BYTES_MAX];

    if (!isfinite(number)) {
        luaL_error(lua, "JSON has no %s", isnan(number) ? "NaN" : "infinity");
    }
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof(text), "%.*g", digits, number);
        if (strtod(text, NULL) == number) {
            break;
        }
    }
    tm_out_add(lua, str_of(text));
    if (strpbrk(text, ".e") == NULL) {
        tm_out_add(lua, STR_LIT(".0"));
    }
}

static int luajson_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

const struct str *luajson_names(lua_State *lua, int index, size_t *count)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct str *names;
    size_t at = 0;

    index = lua_absindex(lua, index);
    *count = 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        if (lua_type(lua, -2) != LUA_TSTRING) {
            luaL_error(lua,
                       "a table has names, or the numbers 1 to n; this "
                       "one has a key that is %s",
                       luaL_typename(lua, -2));
        }
        ++*count;
    }
    vm_check_deadline(lua);
    names = arena_array(scratch, *count, sizeof(names[0]));
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        names[at].ptr = lua_tolstring(lua, -2, &names[at].len);
        at++;
    }
    if (at > 0) {
        qsort(names, at, sizeof(names[0]), luajson_compare);
    }
    return names;
}

static void luajson_encode_value(lua_State *lua, int index, int depth);

static void luajson_encode_array(lua_State *lua, int index, lua_Integer count,
                                 int depth)
{
    tm_out_add(lua, STR_LIT("["));
    for (lua_Integer i = 1; i <= count; i++) {
        if (i > 1) {
            tm_out_add(lua, STR_LIT(","));
        }
        lua_rawgeti(lua, index, i);
        luajson_encode_value(lua, lua_gettop(lua), depth);
        lua_pop(lua, 1);
    }
    tm_out_add(lua, STR_LIT("]"));
}

static void luajson_encode_object(lua_State *lua, int index, int depth)
{
    size_t count;
    const struct str *names = luajson_names(lua, index, &count);

    tm_out_add(lua, STR_LIT("{"));
    for (size_t i = 0; i < count; i++) {
        if (i > 0) {
            tm_out_add(lua, STR_LIT(","));
        }
        luajson_encode_text(lua, names[i]);
        tm_out_add(lua, STR_LIT(":"));
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, index);
        luajson_encode_value(lua, lua_gettop(lua), depth);
        lua_pop(lua, 1);
    }
    tm_out_add(lua, STR_LIT("}"));
}

/* Whether an empty table is marked as an array. */
static bool luajson_is_marked(lua_State *lua, int index)
{
    bool is_marked;

    if (!lua_getmetatable(lua, index)) {
        return false;
    }
    luaL_getmetatable(lua, luajson_array_name);
    is_marked = lua_rawequal(lua, -1, -2);
    lua_pop(lua, 2);
    return is_marked;
}

bool luajson_is_array(lua_State *lua, int index, lua_Integer *size)
{
    lua_Integer count = 0;

    *size = (lua_Integer)lua_rawlen(lua, index);
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        count++;
    }
    /* With as many entries as the last index a gap is found as a nil. */
    return count == *size && (count > 0 || luajson_is_marked(lua, index));
}

static void luajson_encode_table(lua_State *lua, int index, int depth)
{
    lua_Integer size;

    if (depth >= TM_DEPTH_MAX) {
        luaL_error(lua, "tables in tables, more than %d deep", TM_DEPTH_MAX);
    }
    luaL_checkstack(lua, 8, "JSON");
    if (luajson_is_array(lua, index, &size)) {
        luajson_encode_array(lua, index, size, depth + 1);
    } else {
        luajson_encode_object(lua, index, depth + 1);
    }
}

static void luajson_encode_value(lua_State *lua, int index, int depth)
{
    struct str text;

    vm_check_deadline(lua);
    switch (lua_type(lua, index)) {
    case LUA_TBOOLEAN:
        tm_out_add(lua, lua_toboolean(lua, index) ? STR_LIT("true")
                                                  : STR_LIT("false"));
        return;
    case LUA_TNUMBER:
        if (!lua_isinteger(lua, index)) {
            luajson_encode_float(lua, lua_tonumber(lua, index));
            return;
        }
        lua_pushvalue(lua, index); /* which becomes a text itself */
        text.ptr = lua_tolstring(lua, -1, &text.len);
        tm_out_add(lua, text);
        lua_pop(lua, 1);
        return;
    case LUA_TSTRING:
        text.ptr = lua_tolstring(lua, index, &text.len);
        luajson_encode_text(lua, text);
        return;
    case LUA_TTABLE:
        luajson_encode_table(lua, index, depth);
        return;
    default:
        if (lua_islightuserdata(lua, index)) {
            tm_out_add(lua, STR_LIT("null"));
            return;
        }
        luaL_error(lua, "JSON has no %s", luaL_typename(lua, index));
    }
}

void luajson_encode(lua_State *lua, int index)
{
    luajson_encode_value(lua, lua_absindex(lua, index), 0);
}
