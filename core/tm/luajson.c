/* luajson.c - JSON as Lua values. The way back is in luajson_encode.c. */
#include "tm/luajson.h"

#include "base/jsonscan.h"
#include "script/vm.h"
#include "tm/decimal.h"
#include <lauxlib.h>

struct luajson_decoder {
    bool is_big_text;
    /* Half a surrogate pair becomes U+FFFD, so its string needs a note. Then
     * strings that had this character all along need notes too. */
    bool has_half_pair;
    bool notes_replacements;
};

/* Their addresses are the registry's keys for the marks. */
static const char luajson_marks[LUAJSON_MARKS] = {0};

void luajson_push_null(lua_State *lua)
{
    lua_pushlightuserdata(lua, NULL);
}

void luajson_mark(lua_State *lua, enum luajson_mark mark)
{
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        if (mark == LUAJSON_EMPTY_ARRAY) {
            lua_pushboolean(lua, 0);
            lua_setfield(lua, -2, "__metatable");
        }
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]);
    }
    lua_setmetatable(lua, -2);
}

static bool luajson_is_mark(lua_State *lua, int index, enum luajson_mark mark)
{
    const void *table = lua_topointer(lua, index);
    bool is_mark;

    lua_rawgetp(lua, LUA_REGISTRYINDEX, &luajson_marks[mark]);
    is_mark = lua_topointer(lua, -1) == table;
    lua_pop(lua, 1);
    return is_mark;
}

bool luajson_has_mark(lua_State *lua, int index, enum luajson_mark mark)
{
    bool has_mark;

    if (!lua_getmetatable(lua, index)) {
        return false;
    }
    has_mark = luajson_is_mark(lua, -1, mark);
    lua_pop(lua, 1);
    return has_mark;
}

bool luajson_is_hidden_mark(lua_State *lua, int index)
{
    return luajson_is_mark(lua, index, LUAJSON_ARRAY) ||
           luajson_is_mark(lua, index, LUAJSON_MAP);
}

void luajson_push_array(lua_State *lua)
{
    lua_newtable(lua);
    luajson_mark(lua, LUAJSON_EMPTY_ARRAY);
}

static void luajson_push_number(lua_State *lua,
                                const struct jsonscan_value *value,
                                bool is_big_text)
{
    char number[DECIMAL_BYTES_MAX];
    int64_t whole;

    if (value->is_integer && str_to_i64(value->text, &whole)) {
        lua_pushinteger(lua, whole);
        return;
    }
    if (!str_copy(value->text, number, sizeof(number)) ||
        lua_stringtonumber(lua, number) == 0) {
        luaL_error(lua, "a number with more than %d characters",
                   DECIMAL_BYTES_MAX - 1);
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

/* Notes the string at the top if it had half a surrogate pair, or could be
 * mistaken for such a string. */
static void luajson_note_text(lua_State *lua, struct luajson_decoder *decoder,
                              const struct jsonscan_value *value,
                              struct spelling_source *in, lua_Integer index)
{
    const struct str replacement = STR_LIT("\xef\xbf\xbd");

    if (value->is_escaped && jsonscan_has_half_pair(value->text)) {
        decoder->has_half_pair = true;
        spelling_note(lua, in, index, NOTE_JSON, value->text);
    } else if (decoder->notes_replacements &&
               memmem(lua_tostring(lua, -1), lua_rawlen(lua, -1),
                      replacement.ptr, replacement.len) != NULL) {
        spelling_note(lua, in, index, NOTE_PLAIN, STR_NULL);
    }
}

/* Notes the spelling of the value at the top if it needs that. in and index: as
 * for spelling_note(). */
static void luajson_note(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value,
                         struct spelling_source *in, lua_Integer index)
{
    if (value->kind == JSONSCAN_TEXT) {
        luajson_note_text(lua, decoder, value, in, index);
    } else if (value->kind != JSONSCAN_NUMBER) {
        return;
    } else if (!value->is_integer && !decimal_is_unusual(value->text)) {
        spelling_note(lua, in, index, NOTE_PLAIN, STR_NULL);
    } else if (lua_isinteger(lua, -1) ? str_eq(value->text, STR_LIT("-0"))
                                      : lua_type(lua, -1) == LUA_TNUMBER) {
        spelling_note(lua, in, index, NOTE_JSON, value->text);
    }
}

static void luajson_push(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value);

/* Compares the values of repeated names in the object at the top. */
static void luajson_compare(lua_State *lua, struct str object,
                            struct spelling_source *source)
{
    struct jsonscan scan = {.at = object.ptr, .end = object.ptr + object.len};
    struct jsonscan_value name;
    struct jsonscan_value inner;

    lua_newtable(lua);
    while (jsonscan_next(&scan, &name, &inner)) {
        size_t quote = inner.kind == JSONSCAN_TEXT;

        vm_check_deadline(lua);
        luajson_push_text(lua, &name);
        spelling_compare(
            lua, source,
            str_sub(inner.text.ptr - quote, inner.text.len + 2 * quote));
    }
    lua_pop(lua, 1);
}

/* The text was read once as a whole: it is JSON, and not too deep. */
static void luajson_push_table(lua_State *lua, struct luajson_decoder *decoder,
                               const struct jsonscan_value *value)
{
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct spelling_source source;
    struct jsonscan_value name;
    struct jsonscan_value inner;
    lua_Integer count = 0;

    luaL_checkstack(lua, 8, "JSON");
    lua_newtable(lua);
    source = spelling_begin(lua);
    while (jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
        vm_check_deadline(lua);
        if (is_object) {
            luajson_push_text(lua, &name);
            luajson_note_text(lua, decoder, &name, NULL, 0);
            luajson_push(lua, decoder, &inner);
            luajson_note(lua, decoder, &inner, &source, 0);
            spelling_set(lua, &source);
        } else {
            luajson_push(lua, decoder, &inner);
            luajson_note(lua, decoder, &inner, &source, ++count);
            lua_rawseti(lua, -2, count);
        }
    }
    if (source.must_compare) {
        luajson_compare(lua, value->text, &source);
    }
    if (!is_object) {
        luajson_mark(lua, count == 0 ? LUAJSON_EMPTY_ARRAY : LUAJSON_ARRAY);
    }
    spelling_end(lua, &source, !is_object);
}

static void luajson_push(lua_State *lua, struct luajson_decoder *decoder,
                         const struct jsonscan_value *value)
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
        luajson_push_number(lua, value, decoder->is_big_text);
        return;
    case JSONSCAN_TEXT:
        luajson_push_text(lua, value);
        return;
    case JSONSCAN_OBJECT:
    case JSONSCAN_ARRAY:
        luajson_push_table(lua, decoder, value);
        return;
    }
}

/* Pushes a value that is decoded alone. */
static void luajson_push_root(lua_State *lua,
                              const struct jsonscan_value *value,
                              bool is_big_text)
{
    struct luajson_decoder decoder = {.is_big_text = is_big_text};

    luajson_push(lua, &decoder, value);
    if (decoder.has_half_pair) {
        lua_pop(lua, 1);
        decoder.notes_replacements = true;
        luajson_push(lua, &decoder, value);
    }
    luajson_note(lua, &decoder, value, NULL, 0);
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
        luajson_push_root(lua, &value, false);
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
    luajson_push_root(lua, &value, is_big_text);
    return 1;
}
