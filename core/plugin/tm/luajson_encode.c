/* luajson_encode.c - Lua values as JSON.
 *
 * A table with the keys 1 to n is an array, one with names an object; anything
 * else is refused, as nobody could read it back. A table that holds itself ends
 * at TM_DEPTH_MAX. */
#include "plugin/tm/luajson.h"

#include "base/text.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm.h"
#include <lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_BYTES_MAX = 40 };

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
static void luajson_encode_float(lua_State *lua, double number,
                                 const struct spelling_field *field)
{
    char text[NUMBER_BYTES_MAX];

    if (!isfinite(number)) {
        spelling_refuse(lua, field, "JSON has no %s",
                        isnan(number) ? "NaN" : "infinity");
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

static int luajson_compare_keys(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

const struct str *luajson_names(lua_State *lua, int index, size_t *count)
{
    return luajson_field_names(lua, index, NULL, count);
}

const struct str *luajson_field_names(lua_State *lua, int index,
                                      const struct spelling_field *field,
                                      size_t *count)
{
    struct arena *scratch = &tm_host_of(lua)->scratch;
    struct str *names;
    size_t at = 0;

    index = lua_absindex(lua, index);
    *count = 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        if (lua_type(lua, -2) != LUA_TSTRING) {
            spelling_refuse(lua, field,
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
        qsort(names, at, sizeof(names[0]), luajson_compare_keys);
    }
    return names;
}

bool luajson_is_array(lua_State *lua, int index, lua_Integer *size)
{
    lua_Integer count = 0;

    *size = (lua_Integer)lua_rawlen(lua, index);
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        count++;
    }
    /* With as many entries as the last index a gap is found as a nil. */
    return count == *size &&
           (count > 0 || luajson_has_mark(lua, index, LUAJSON_EMPTY_ARRAY) ||
            luajson_has_mark(lua, index, LUAJSON_ARRAY));
}

void luajson_check_utf8(lua_State *lua, struct str text, const char *what,
                        const struct spelling_field *field)
{
    size_t good = text_utf8(text);

    if (good < text.len) {
        spelling_refuse(lua, field,
                        "the %s is not UTF-8 at byte %I; convert it to UTF-8, "
                        "or pass raw bytes through tm.hex.encode",
                        what, (lua_Integer)good + 1);
    }
}

void luajson_encode_plain(lua_State *lua, int index,
                          const struct spelling_field *field)
{
    struct str text;

    switch (lua_type(lua, index)) {
    case LUA_TBOOLEAN:
        tm_out_add(lua, lua_toboolean(lua, index) ? STR_LIT("true")
                                                  : STR_LIT("false"));
        return;
    case LUA_TNUMBER:
        if (!lua_isinteger(lua, index)) {
            luajson_encode_float(lua, lua_tonumber(lua, index), field);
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
    default:
        if (lua_islightuserdata(lua, index)) {
            tm_out_add(lua, STR_LIT("null"));
            return;
        }
        spelling_refuse(lua, field, "JSON has no %s",
                        luaL_typename(lua, index));
    }
}

/* Adds a string as the input wrote it, or else with the fewest escapes. */
static void luajson_encode_string(lua_State *lua, struct str text,
                                  struct spelling spelling)
{
    if (spelling.form != NOTE_JSON) {
        luajson_encode_text(lua, text);
        return;
    }
    tm_out_add(lua, STR_LIT("\""));
    tm_out_add(lua, spelling.text);
    tm_out_add(lua, STR_LIT("\""));
}

static void luajson_encode_value(lua_State *lua, int index,
                                 const struct spelling_field *field,
                                 bool checks_utf8);

static void luajson_encode_array(lua_State *lua, int index, lua_Integer count,
                                 struct spelling_field *item, bool checks_utf8)
{
    tm_out_add(lua, STR_LIT("["));
    for (item->index = 1; item->index <= count; item->index++) {
        if (item->index > 1) {
            tm_out_add(lua, STR_LIT(","));
        }
        lua_rawgeti(lua, index, item->index);
        luajson_encode_value(lua, lua_gettop(lua), item, checks_utf8);
        lua_pop(lua, 1);
    }
    tm_out_add(lua, STR_LIT("]"));
}

static void luajson_encode_object(lua_State *lua, int index,
                                  struct spelling_field *member,
                                  bool checks_utf8)
{
    size_t count;
    const struct str *names =
        luajson_field_names(lua, index, member->parent, &count);

    tm_out_add(lua, STR_LIT("{"));
    for (size_t i = 0; i < count; i++) {
        member->name = names[i];
        if (i > 0) {
            tm_out_add(lua, STR_LIT(","));
        }
        if (checks_utf8) {
            luajson_check_utf8(lua, names[i], "name", member);
        }
        luajson_encode_string(lua, names[i], spelling_find_name(lua, member));
        tm_out_add(lua, STR_LIT(":"));
        lua_pushlstring(lua, names[i].ptr, names[i].len);
        lua_rawget(lua, index);
        luajson_encode_value(lua, lua_gettop(lua), member, checks_utf8);
        lua_pop(lua, 1);
    }
    tm_out_add(lua, STR_LIT("}"));
}

static void luajson_encode_value(lua_State *lua, int index,
                                 const struct spelling_field *field,
                                 bool checks_utf8)
{
    struct spelling spelling = spelling_find(lua, index, field);
    int type = lua_type(lua, index);

    vm_check_deadline(lua);
    if (type == LUA_TTABLE) {
        struct spelling_field member = spelling_enter(lua, index, field);
        lua_Integer size;

        if (luajson_is_array(lua, index, &size)) {
            luajson_encode_array(lua, index, size, &member, checks_utf8);
        } else {
            luajson_encode_object(lua, index, &member, checks_utf8);
        }
    } else if (type == LUA_TSTRING) {
        struct str text = tm_check_str(lua, index);

        if (checks_utf8) {
            luajson_check_utf8(lua, text, "string", field);
        }
        luajson_encode_string(lua, text, spelling);
    } else if (spelling.form == NOTE_JSON) {
        tm_out_add(lua, spelling.text);
    } else {
        luajson_encode_plain(lua, index, field);
    }
}

void luajson_encode_field(lua_State *lua, int index,
                          const struct spelling_field *field)
{
    luajson_encode_value(lua, lua_absindex(lua, index), field, true);
}

void luajson_encode(lua_State *lua, int index)
{
    luajson_encode_value(lua, lua_absindex(lua, index),
                         &(struct spelling_field){0}, false);
}
