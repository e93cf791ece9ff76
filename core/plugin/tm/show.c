/* show.c - a Lua value as text for the log.
 *
 * Unlike tm.json.encode(), it accepts every value and takes a bounded time: a
 * line for the log must not make a record fail. */
#include "plugin/tm/show.h"

#include "plugin/tm/luajson.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>
#include <stdlib.h>

enum { SHOW_BYTES_MAX = 1100, SHOW_DEPTH_MAX = 8, SHOW_NAMES_MAX = 64 };

struct show {
    lua_State *lua;
    char text[SHOW_BYTES_MAX];
    size_t bytes;
};

static void show_value(struct show *show, int depth);

static void show_add(struct show *show, struct str text)
{
    size_t bytes = MIN(text.len, sizeof(show->text) - show->bytes);

    memcpy(show->text + show->bytes, text.ptr, bytes);
    show->bytes += bytes;
}

static bool show_is_full(const struct show *show)
{
    return show->bytes == sizeof(show->text);
}

static void show_string(struct show *show, struct str text)
{
    show_add(show, STR_LIT("\""));
    for (size_t i = 0; i < text.len && !show_is_full(show); i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\') {
            show_add(show, STR_LIT("\\"));
        }
        show_add(show, str_sub(text.ptr + i, 1));
    }
    show_add(show, STR_LIT("\""));
}

/* Shows the key and the value at the top, and pops the value. */
static void show_member(struct show *show, size_t place, int depth)
{
    show_add(show, place == 0 ? STR_LIT("") : STR_LIT(","));
    lua_pushvalue(show->lua, -2);
    show_value(show, depth);
    show_add(show, STR_LIT(":"));
    show_value(show, depth);
}

static int show_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* Sorts the names of the table at the top. Returns 0 if it has too many, or
 * keys that are not strings. */
static size_t show_sort_names(lua_State *lua, struct str *names)
{
    size_t count = 0;

    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        if (count == SHOW_NAMES_MAX || lua_type(lua, -2) != LUA_TSTRING) {
            lua_pop(lua, 2);
            return 0;
        }
        names[count++] = tm_check_str(lua, -2);
    }
    qsort(names, count, sizeof(*names), show_compare);
    return count;
}

static void show_object(struct show *show, int depth)
{
    lua_State *lua = show->lua;
    int table = lua_gettop(lua);
    struct str names[SHOW_NAMES_MAX];
    size_t count = show_sort_names(lua, names);

    show_add(show, STR_LIT("{"));
    for (size_t i = 0; i < count && !show_is_full(show); i++) {
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_pushvalue(lua, -1);
        lua_rawget(lua, table);
        show_member(show, i, depth);
        lua_pop(lua, 1);
    }
    lua_pushnil(lua);
    for (size_t i = 0;
         count == 0 && !show_is_full(show) && lua_next(lua, table) != 0; i++) {
        show_member(show, i, depth);
    }
    lua_settop(lua, table);
    show_add(show, STR_LIT("}"));
}

/* Whether the part of the table at the top that fits has the keys 1, 2, ... */
static bool show_is_list(lua_State *lua)
{
    lua_Integer size = (lua_Integer)lua_rawlen(lua, -1);
    int table = lua_gettop(lua);
    bool is_list = size > 0 || luajson_has_mark(lua, table, LUAJSON_ARRAY) ||
                   luajson_has_mark(lua, table, LUAJSON_EMPTY_ARRAY);

    lua_pushnil(lua);
    for (int i = 0; is_list && i < SHOW_BYTES_MAX && lua_next(lua, table) != 0;
         i++) {
        is_list = lua_isinteger(lua, -2) && lua_tointeger(lua, -2) >= 1 &&
                  lua_tointeger(lua, -2) <= size;
        lua_pop(lua, 1);
    }
    lua_settop(lua, table);
    return is_list;
}

static void show_list(struct show *show, int depth)
{
    lua_Integer size = (lua_Integer)lua_rawlen(show->lua, -1);

    show_add(show, STR_LIT("["));
    for (lua_Integer i = 1; i <= size && !show_is_full(show); i++) {
        show_add(show, i == 1 ? STR_LIT("") : STR_LIT(","));
        lua_rawgeti(show->lua, -1, i);
        show_value(show, depth);
    }
    show_add(show, STR_LIT("]"));
}

/* Shows the value at the top, and pops it. Calls no function of the script,
 * which could change the tables that are being read. */
static void show_value(struct show *show, int depth)
{
    lua_State *lua = show->lua;

    luaL_checkstack(lua, 8, "print");
    if (lua_type(lua, -1) == LUA_TSTRING) {
        show_string(show, tm_check_str(lua, -1));
    } else if (lua_islightuserdata(lua, -1)) {
        show_add(show, STR_LIT("null"));
    } else if (!lua_istable(lua, -1)) {
        show_add(show, str_of(luaL_tolstring(lua, -1, NULL)));
        lua_pop(lua, 1);
    } else if (depth == SHOW_DEPTH_MAX) {
        show_add(show, STR_LIT("..."));
    } else if (show_is_list(lua)) {
        show_list(show, depth + 1);
    } else {
        show_object(show, depth + 1);
    }
    lua_pop(lua, 1);
}

void show_push(lua_State *lua, int index)
{
    struct show show = {.lua = lua};
    bool is_plain = lua_istable(lua, index) || lua_islightuserdata(lua, index);

    if (is_plain && luaL_getmetafield(lua, index, "__tostring") != LUA_TNIL) {
        lua_pop(lua, 1);
        is_plain = false;
    }
    if (!is_plain) {
        luaL_tolstring(lua, index, NULL);
        return;
    }
    lua_pushvalue(lua, index);
    show_value(&show, 0);
    lua_pushlstring(lua, show.text, show.bytes);
}
