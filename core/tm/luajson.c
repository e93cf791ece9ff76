/* luajson.c - JSON as Lua values. The way back is in luajson_encode.c. */
#include "tm/luajson.h"

#include "base/jsonscan.h"
#include "script/vm.h"
#include <lauxlib.h>

enum { NUMBER_BYTES_MAX = 200 };

void luajson_push_null(lua_State *lua)
{
    lua_pushlightuserdata(lua, NULL);
}

static void luajson_push_number(lua_State *lua,
                                const struct jsonscan_value *value,
                                bool is_big_text)
{
    char number[NUMBER_BYTES_MAX];

    if (!str_copy(value->text, number, sizeof(number)) ||
        lua_stringtonumber(lua, number) == 0) {
        luaL_error(lua, "a number with more than %d characters",
                   NUMBER_BYTES_MAX - 1);
    }
    if (is_big_text && value->is_integer && !lua_isinteger(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushlstring(lua, value->text.ptr, value->text.len);
    }
}

void luajson_push_text(lua_State *lua, const struct jsonscan_value *value)
{
    luaL_Buffer buffer;
    char *into;

    if (!value->is_escaped) {
        lua_pushlstring(lua, value->text.ptr, value->text.len);
        return;
    }
    into = luaL_buffinitsize(lua, &buffer, value->text.len);
    luaL_pushresultsize(&buffer, jsonscan_unescape(value->text, into));
}

static void luajson_push(lua_State *lua, const struct jsonscan_value *value,
                         bool is_big_text);

/* The text was read once as a whole: it is JSON, and not too deep. */
static void luajson_push_table(lua_State *lua,
                               const struct jsonscan_value *value,
                               bool is_big_text)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct jsonscan_value name;
    struct jsonscan_value inner;
    lua_Integer count = 0;

    luaL_checkstack(lua, 4, "JSON");
    lua_newtable(lua);
    while (jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        count++;
        if (is_object) {
            luajson_push_text(lua, &name);
            luajson_push(lua, &inner, is_big_text);
            lua_rawset(lua, -3);
        } else {
            luajson_push(lua, &inner, is_big_text);
            lua_rawseti(lua, -2, count);
        }
    }
    if (count == 0 && !is_object) {
        lua_pop(lua, 1);
        luajson_push_array(lua);
    }
}

static void luajson_push(lua_State *lua, const struct jsonscan_value *value,
                         bool is_big_text)
{
    switch (value->kind) {
    case JSONSCAN_NULL:
        luajson_push_null(lua);
        return;
    case JSONSCAN_FALSE:
    case JSONSCAN_TRUE:
        lua_pushboolean(lua, value->kind == JSONSCAN_TRUE);
        return;
    case JSONSCAN_NUMBER:
        luajson_push_number(lua, value, is_big_text);
        return;
    case JSONSCAN_TEXT:
        luajson_push_text(lua, value);
        return;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        luajson_push_table(lua, value, is_big_text);
        return;
    }
}

static int luajson_push_failed(lua_State *lua)
{
    lua_pushnil(lua);
    lua_pushliteral(lua, "not JSON");
    return 2;
}

int luajson_push_at(lua_State *lua, struct str text, struct str path)
{
    struct jsonscan_value value;
    bool failed = false;

    if (!str_is_null(text) && jsonscan_find(text, path, &value, &failed)) {
        luajson_push(lua, &value, false);
        return 1;
    }
    if (failed) {
        return luajson_push_failed(lua);
    }
    lua_pushnil(lua);
    return 1;
}

int luajson_decode(lua_State *lua, struct str text, bool is_big_text)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    if (!jsonscan_read(&scan, &value) || !jsonscan_ends(&scan)) {
        return luajson_push_failed(lua);
    }
    luajson_push(lua, &value, is_big_text);
    return 1;
}
